package batch

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/ringd/ringd/storage"
)

// A value that grows with every batch need not be written whole each time. The engine keeps an earlier, shorter value, and
// each entry of the journal has only the *suffixes* that its batch has added. The whole value is written before the entry
// with its oldest suffix is overwritten.
//
// A suffix is stored with the checksum of the value that it extends, and counts for no other value. So whatever overwrites or
// deletes the key wins over the journal.

// suffixMark precedes the key of a suffix in an entry. No key of the engine begins with it, so earlier releases ignore suffixes.
const suffixMark = 0

// Extend does what Set does, and is cheaper for a value that grows all the time. The key must have value[:from] so far, and
// must not be passed to SetOften. Extend copies key and value.
//
// If the key is set to a value that it had before, a crash can bring back the suffixes of that value.
//
// While the journal is open, only this Batcher reads the whole value. If the journal is damaged, the key keeps a shorter one.
func (b *Writer) Extend(key, value []byte, from int) {
	j := &b.journal
	if j.size == 0 {
		b.Set(b.Copy(key), b.Copy(value))
		return
	}
	r := j.records[string(key)]
	if r == nil {
		r = &record{key: string(key), entry: j.next, isExtended: true}
		r.value = append(make([]byte, 0, cap(value)), value[:from]...)
		r.checksum = crc32.Checksum(r.value, castagnoli)
		r.place = j.extended.PushBack(r)
		j.records[r.key] = r
	}
	suffix := value[from:]
	j.suffixes = appendSuffix(j.suffixes, r, suffix)
	r.value = append(r.value, suffix...)
	r.checksum = crc32.Update(r.checksum, castagnoli, suffix)
	b.openBatch()
	b.noteSet(r.key, r.value)
}

// appendSuffix encodes a suffix of r as a key and a value of an entry.
func appendSuffix(dst []byte, r *record, suffix []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(1+len(r.key)))
	dst = append(dst, suffixMark)
	dst = append(dst, r.key...)
	dst = binary.AppendUvarint(dst, uint64(crc32.Size+len(suffix)))
	dst = binary.BigEndian.AppendUint32(dst, r.checksum)
	return append(dst, suffix...)
}

// flushExtended writes the values whose oldest suffix the next entry overwrites.
func (j *journal) flushExtended(batch *storage.Batch) {
	for j.extended.Len() > 0 {
		r := recordAt(j.extended.Front())
		if j.next-r.entry < uint64(j.size) {
			return
		}
		batch.Set([]byte(r.key), r.value)
		j.remove(r)
	}
}

// foundSuffix is a suffix that Recover has found.
type foundSuffix struct {
	entry    uint64
	checksum uint32 // of the value that it extends
	bytes    []byte
}

// addSuffix notes a key and a value of an entry, and reports whether they are a suffix.
func (rec *recovery) addSuffix(entry uint64, v keyValue) bool {
	if len(v.key) == 0 || v.key[0] != suffixMark || len(v.value) < crc32.Size {
		return false
	}
	key := string(v.key[1:])
	s := foundSuffix{entry: entry, checksum: binary.BigEndian.Uint32(v.value), bytes: slices.Clone(v.value[crc32.Size:])}
	rec.suffixes[key] = append(rec.suffixes[key], s)
	return true
}

// applySuffixes adds changes to b that give each extended key its whole value.
func (rec *recovery) applySuffixes(b *storage.Batch, engine storage.Reader) error {
	for _, key := range slices.Sorted(maps.Keys(rec.suffixes)) {
		value, err := engine.Get([]byte(key))
		if errors.Is(err, storage.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		suffixes := rec.suffixes[key]
		slices.SortStableFunc(suffixes, func(x, y foundSuffix) int { return cmp.Compare(x.entry, y.entry) })
		checksum := crc32.Checksum(value, castagnoli)
		for _, s := range suffixes {
			if s.checksum == checksum {
				value = append(value, s.bytes...)
				checksum = crc32.Update(checksum, castagnoli, s.bytes)
			}
		}
		b.Set([]byte(key), value)
	}
	return nil
}
