package restoring

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/backup/backupfile"
	"github.com/ringd/ringd/internal/bulk/records"
)

// windowKeysMax is how many deleted keys are looked up together. They take about 25 MB. Only tests change it.
var windowKeysMax = 800_000

// movedKeys finds the deletions that only say that a key has moved to another partition, as when its bucket type was created
// again with a separator. The chain may have the key's value before or after such a deletion.
//
// The headers don't show each move, so movedKeys looks at the records. It reads the chain twice for each window of deleted keys.
type movedKeys struct {
	chain  backupfile.Chain
	choice Choice
	// unchecked is the result of uncheckedTypes.
	unchecked []string
	// window has, for some deleted keys, the one partition whose records count: that of the key's value, or else the first.
	window map[keyHash]uint32
}

// noPartition stands in the window until a record of the key has been seen.
const noPartition = ^uint32(0)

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

// uncheckedTypes returns the bucket types whose keys may have moved in a chain that can be read only once. None of their
// deletions is restored.
func uncheckedTypes(chain backupfile.Chain) []string {
	if !chain.IsStreamed() {
		return nil
	}
	return chain[:len(chain)-1].MovedTypes(chain.Last().Header)
}

// leavesOut reports whether r is a deletion that must not be restored. The caller passes records in the order of the chain.
func (m *movedKeys) leavesOut(r *ringdv1.Record) (bool, error) {
	if !m.wouldDelete(r) {
		return false, nil
	}
	if m.chain.IsStreamed() {
		return slices.Contains(m.unchecked, r.Key.BucketType), nil
	}
	key := hashOf(r.Key)
	if _, ok := m.window[key]; !ok {
		if err := m.fillWindow(r); err != nil {
			return false, err
		}
	}
	return m.window[key] != r.Partition, nil
}

func (m *movedKeys) wouldDelete(r *ringdv1.Record) bool {
	return r.Deleted && m.choice.Overwrite && m.choice.hasBucketOf(r.Key)
}

// fillWindow replaces the window by the one that begins with a deletion.
func (m *movedKeys) fillWindow(first *ringdv1.Record) error {
	m.window = make(map[keyHash]uint32)
	err := m.readWhile(func(r *ringdv1.Record) bool {
		if m.wouldDelete(r) && records.Compare(r, first) >= 0 {
			m.window[hashOf(r.Key)] = noPartition
		}
		return len(m.window) < windowKeysMax
	})
	if err != nil {
		return err
	}
	return m.readWhile(func(r *ringdv1.Record) bool {
		key := hashOf(r.Key)
		if partition, ok := m.window[key]; ok && (partition == noPartition || !r.Deleted) {
			m.window[key] = r.Partition
		}
		return true
	})
}

// readWhile passes the records of the chain to visit, until that returns false.
func (m *movedKeys) readWhile(visit func(*ringdv1.Record) bool) error {
	merged, err := m.chain.Merge()
	if err != nil {
		return err
	}
	for {
		r, err := merged.Next()
		if r == nil || !visit(r) {
			return err
		}
	}
}
