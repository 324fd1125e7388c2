package batch

import (
	"cmp"
	"container/list"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/ringd/ringd/storage"
)

// A value that grows with every batch need not be written whole each time. The engine keeps an
// earlier, shorter value, and each entry of the journal has only the *suffixes* that its batch has
// added. The whole value is written before the entry with its oldest suffix is overwritten.
//
// A suffix is stored with the checksum of the value that it extends, and applies to no other value.
// So a crash does not undo a later overwrite or deletion of the key.

// suffixMark is the first byte of a journal key whose value is to be appended to a record. No
// engine key begins with this byte, so older releases skip such keys.
const suffixMark = 0

// Growing is a record whose value is frequently appended to. The caller changes Value, and then
// calls Extend or SetGrowing. Reads of the key may return an earlier value while the journal is
// open, and afterwards if the journal was corrupt.
type Growing struct {
	Key, Value []byte

	// stored is the number of bytes of Value that have been written to a batch, and checksum is their
	// CRC.
	stored   int
	checksum uint32
	// place is the record's element in the list journal.extended, or nil. If place is set, the field
	// entry is the number of the oldest journal entry that holds bytes appended to this record.
	place *list.Element
	entry uint64
}

// SetGrowing stores the whole value of g. An empty value deletes the key.
//
// A return to an earlier value may not survive a crash. If Extend has turned "a" into "ab", and
// SetGrowing then stores "a", recovery may append the "b" again.
func (b *Writer) SetGrowing(g *Growing) {
	b.journal.forgetExtended(g)
	g.stored = len(g.Value)
	g.checksum = crc32.Checksum(g.Value, castagnoli)
	if len(g.Value) == 0 {
		b.Delete(g.Key)
	} else {
		b.Set(g.Key, b.Copy(g.Value))
	}
}

// Extend is like SetGrowing, but cheaper. Since g was last stored, its value must only have been appended to.
func (b *Writer) Extend(g *Growing) {
	j := &b.journal
	if j.size == 0 || g.stored == 0 {
		b.SetGrowing(g)
		return
	}
	if g.place == nil {
		g.place = j.extended.PushBack(g)
		g.entry = j.next
	}
	suffix := g.Value[g.stored:]
	j.suffixes = appendSuffix(j.suffixes, g, suffix)
	g.stored = len(g.Value)
	g.checksum = crc32.Update(g.checksum, castagnoli, suffix)
	b.openBatch()
}

// appendSuffix appends to dst a journal key and value, which record that suffix was appended to g.
//
//	+-----------------+-----------------+-------+-----------------+----------+--------+
//	| length (varint) | suffixMark (1B) | g.Key | length (varint) | CRC (4B) | suffix |
//	+-----------------+-----------------+-------+-----------------+----------+--------+
//
// Each length covers the two fields after it. The CRC is that of g's value without the suffix.
func appendSuffix(dst []byte, g *Growing, suffix []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(1+len(g.Key)))
	dst = append(dst, suffixMark)
	dst = append(dst, g.Key...)
	dst = binary.AppendUvarint(dst, uint64(crc32.Size+len(suffix)))
	dst = binary.BigEndian.AppendUint32(dst, g.checksum)
	return append(dst, suffix...)
}

func (j *journal) oldestExtended() *Growing { return j.extended.Front().Value.(*Growing) }

func (j *journal) forgetExtended(g *Growing) {
	if g.place != nil {
		j.extended.Remove(g.place)
		g.place = nil
	}
}

// flushExtended writes a Growing record to batch in full if some of its appended bytes are stored
// only in the journal entry that is about to be overwritten.
func (j *journal) flushExtended(batch *storage.Batch) {
	for j.extended.Len() > 0 {
		g := j.oldestExtended()
		if j.next-g.entry < uint64(j.size) {
			return
		}
		batch.Set(g.Key, g.Value)
		j.forgetExtended(g)
	}
}

// recoveredAppend holds bytes that were appended to a record, and that Recover has found in the
// journal.
type recoveredAppend struct {
	entry    uint64
	checksum uint32 // CRC of the record's value before the append
	bytes    []byte
}

// addSuffix reports whether v holds bytes that Extend appended to a record. If so, it saves them
// for applySuffixes.
func (rec *journalRecovery) addSuffix(entry uint64, v keyValue) bool {
	if len(v.key) == 0 || v.key[0] != suffixMark || len(v.value) < crc32.Size {
		return false
	}
	key := string(v.key[1:])
	s := recoveredAppend{
		entry:    entry,
		checksum: binary.BigEndian.Uint32(v.value),
		bytes:    slices.Clone(v.value[crc32.Size:]),
	}
	rec.suffixes[key] = append(rec.suffixes[key], s)
	return true
}

// applySuffixes appends the suffixes found in the journal to the values stored in engine, and
// writes the complete values to b.
func (rec *journalRecovery) applySuffixes(b *storage.Batch, engine storage.Reader) error {
	for _, key := range slices.Sorted(maps.Keys(rec.suffixes)) {
		value, err := engine.Get([]byte(key))
		if errors.Is(err, storage.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		suffixes := rec.suffixes[key]
		slices.SortStableFunc(suffixes, func(x, y recoveredAppend) int { return cmp.Compare(x.entry, y.entry) })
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
