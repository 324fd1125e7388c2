package restoring

import (
	"crypto/sha256"
	"encoding/binary"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// movedKeyFilter removes spurious deletions from a chain of incremental backups. If a key moves to
// another partition between backups, as when its bucket type is recreated with a separator, it
// appears as deleted in the old partition. Its value may be read before or after that deletion, and
// the backup headers don't reveal every move.
//
// The filter therefore buffers deletions until all records of their bucket type have been read. It
// sorts them by key hash, together with a marker for each key that has a value.
type movedKeyFilter struct {
	to     recordSink
	sorter extsort.Sorter
	// marked is the key and partition of the last value seen.
	marked keyLocation
}

// mayHaveMovedKeys reports whether keys may have changed partitions between the backups in chain.
// If the backups are stored by partition, their headers give a reliable answer, because such a
// backup fails if keys move while it runs. For other backups, it returns true for any chain of two
// or more.
func mayHaveMovedKeys(chain backupfile.Chain) bool {
	if chain.HasSections() {
		return len(chain.MovedTypes(chain.Last().Header)) > 0
	}
	return len(chain) > 1
}

// markBytes is the approximate sort space that movedKeyFilter needs for each key that has a value.
const markBytes = 32

// checkSpaceForMarks returns an error if movedKeyFilter may need a temporary file, and none can be
// made. The restore would otherwise fail after it has begun to write.
func (r *restorer) checkSpaceForMarks(chain backupfile.Chain) error {
	needsFile := r.backup.Totals.Records*markBytes > extsort.RunBytes && r.Key == ""
	if r.Overwrite && mayHaveMovedKeys(chain) && needsFile {
		return extsort.CheckTempDir()
	}
	return nil
}

type keyLocation struct {
	key       keyHash
	partition uint32
}

// Suffixes that movedKeyFilter appends to a key's hash before sorting, so that the markers for a
// key's values sort before its deletions.
const (
	markSuffix = iota
	deletionSuffix
)

type keyHash [16]byte

func hashOf(k *ringdv1.Key) keyHash {
	text := make([]byte, 0, 256)
	for _, name := range [...][]byte{[]byte(k.BucketType), k.Bucket, k.Key} {
		text = binary.AppendUvarint(text, uint64(len(name)))
		text = append(text, name...)
	}
	sum := sha256.Sum256(text)
	return keyHash(sum[:])
}

func (m *movedKeyFilter) add(r *ringdv1.Record) error {
	at := keyLocation{hashOf(r.Key), r.Partition}
	switch {
	case r.Deleted && (at != m.marked || redisrecord.IsPart(r)):
		return m.keep(at.key, deletionSuffix, r)
	case at != m.marked:
		m.marked = at
		if err := m.keep(at.key, markSuffix, &ringdv1.Record{Partition: r.Partition}); err != nil {
			return err
		}
	}
	return m.to(r)
}

func (m *movedKeyFilter) keep(key keyHash, suffix byte, r *ringdv1.Record) error {
	encoded, err := proto.Marshal(r)
	if err != nil {
		return err
	}
	return m.sorter.Add(append(key[:], suffix), encoded)
}

// flush forwards the buffered deletions, except those that only reflect a key's move to another
// partition. It drops a deletion if the key has a value in another partition. If the key has no
// value, only the deletions from one partition (the first seen) are forwarded.
func (m *movedKeyFilter) flush() error {
	var first keyLocation
	var marks int
	return m.sorter.Drain(func(key, encoded []byte) error {
		r := new(ringdv1.Record)
		if err := proto.Unmarshal(encoded, r); err != nil {
			return err
		}
		if keyHash(key) != first.key {
			first = keyLocation{keyHash(key), r.Partition}
			marks = 0
		}
		switch {
		case !r.Deleted:
			marks++
			return nil
		case r.Partition != first.partition || marks > 1:
			return nil
		case marks == 1 && !redisrecord.IsPart(r):
			return nil // redundant: restoring a set or map already removes the entries that it no longer has
		}
		return m.to(r)
	})
}
