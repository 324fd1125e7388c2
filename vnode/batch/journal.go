package batch

import (
	"bytes"
	"container/list"

	"github.com/ringd/ringd/storage"
)

// An engine's work depends more on the number of records than on their size. So the values that one
// batch sets with SetOften go into a single record, an entry of the journal. The entries are
// numbered, and stored in a ring buffer of keys.
//
// While the journal has a key's value, the engine has a placeholder under the key itself. An entry
// applies only to keys that still have their placeholder. So a plain overwrite or deletion wins
// over the journal, even if the writer is unaware of the journal. If the journal is lost, the key
// is neither stale nor missing: readers find the placeholder, and treat it as a corrupt record.

// journal packs frequently overwritten values into one engine record per batch. The engine stores
// only placeholders under their keys, so reads must go through Get or valueOr.
type journal struct {
	engine storage.Reader

	id, size uint32 // size is the number of keys in the ring, and 0 if the journal is closed
	next     uint64 // the number of the next entry
	// records holds the journaled values by key, and byAge lists the same records from oldest to
	// newest. Invariant: between steps, every record was written in one of the last j.size entries, so
	// the ring buffer on disk holds every value.
	records map[string]*journalRecord
	byAge   list.List
	encoded []byte // memory for the next entry

	// extended lists, oldest first, the Growing records with appended bytes that are stored only in the
	// journal. The field suffixes holds the encoded appends of the open batch.
	extended list.List
	suffixes []byte
}

// journalRecord is the newest value of a key in the journal.
type journalRecord struct {
	key   string
	value []byte
	entry uint64 // the last entry with the value, or journal.next if the value is in the open batch
	isNew bool   // the engine has no placeholder for the key yet
	place *list.Element
}

// OpenJournal makes SetOften use a journal with the given id and number of entries. It does nothing
// if a journal is open, or if size is 0. Batchers that share an engine need different ids, and must
// not write each other's keys.
//
// After opening an engine on which a journal may have been left open, call [Recover] first.
func (b *Batcher[Answer]) OpenJournal(id, size int) {
	if j := &b.journal; j.size == 0 && size > 0 {
		j.id = uint32(id)
		j.size = uint32(size)
		j.next = 0
		j.records = make(map[string]*journalRecord)
	}
}

// CloseJournal writes each journaled value under its own key, and deletes the journal. Both changes
// go into the open batch.
func (b *Batcher[Answer]) CloseJournal() {
	j := &b.journal
	for j.byAge.Len() > 0 {
		r := recordAt(j.byAge.Front())
		b.Set([]byte(r.key), r.value)
	}
	for j.extended.Len() > 0 {
		b.SetGrowing(j.oldestExtended())
	}
	j.suffixes = nil
	for position := range uint32(min(j.next, uint64(j.size))) {
		b.Delete(storage.AppendJournalKey(nil, j.id, position))
	}
	j.size = 0
}

// SetOften is like Set, but is cheaper for a small record that is overwritten all the time. It
// copies key and value, and keeps them in memory until the key is set with Set or deleted.
//
// While the journal is open, only this Batcher can read the key. The engine itself has a
// placeholder there, whose first byte is 0. The placeholder stays if the journal is corrupt, so
// values need a checksum or a version.
func (b *Writer) SetOften(key, value []byte) {
	j := &b.journal
	if j.size == 0 {
		b.Set(key, b.Copy(value))
		return
	}
	r := j.records[string(key)]
	if r == nil {
		r = &journalRecord{key: string(key), isNew: true}
		r.place, j.records[r.key] = j.byAge.PushBack(r), r
	}
	r.value = append(r.value[:0], value...)
	j.addToNext(r)
	b.openBatch()
	b.recordSet(r.key, b.Copy(value))
}

func recordAt(e *list.Element) *journalRecord {
	if e == nil {
		return nil
	}
	return e.Value.(*journalRecord)
}

func (j *journal) addToNext(r *journalRecord) {
	r.entry = j.next
	j.byAge.MoveToBack(r.place)
}

// isInNext reports whether r, which may be nil, goes into the next entry.
func (j *journal) isInNext(r *journalRecord) bool { return r != nil && r.entry == j.next }

// write adds this step's journal entry to batch: the values passed to SetOften, and the suffixes
// from Extend.
func (j *journal) write(batch *storage.Batch) {
	last := recordAt(j.byAge.Back())
	hasSuffixes := len(j.suffixes) > 0
	if !hasSuffixes && !j.isInNext(last) {
		return
	}
	if !hasSuffixes && last.isNew && !j.isInNext(recordAt(last.place.Prev())) {
		batch.Set([]byte(last.key), last.value) // a lone new key is cheaper to store directly than in the journal
		j.remove(last)
		return
	}
	// The new entry overwrites the oldest one in the ring buffer, so copy over the values that are
	// stored only there.
	for r := recordAt(j.byAge.Front()); r != nil && r.entry+uint64(j.size) == j.next; r = recordAt(j.byAge.Front()) {
		j.addToNext(r)
	}
	j.encoded = appendEntryHead(j.encoded[:0], journalEntryHeader{
		journal: uint64(j.id),
		size:    uint64(j.size),
		number:  j.next,
	})
	for r := recordAt(j.byAge.Back()); j.isInNext(r); r = recordAt(r.place.Prev()) {
		j.encoded = appendEntryValue(j.encoded, r.key, r.value)
		if r.isNew {
			batch.Set([]byte(r.key), placeholder(j.next))
			r.isNew = false
		}
	}
	j.flushExtended(batch)
	j.encoded = append(j.encoded, j.suffixes...)
	j.suffixes = j.suffixes[:0]
	j.encoded = sealEntry(j.encoded)
	var space [16]byte
	batch.Set(storage.AppendJournalKey(space[:0], j.id, uint32(j.next%uint64(j.size))), j.encoded)
	j.next++
}

// forget takes a key out of the journal, because the open batch overwrites or deletes it.
func (j *journal) forget(key []byte) {
	if r := j.records[string(key)]; r != nil {
		j.remove(r)
	}
}

// forgetRange is forget for the keys in [lower, upper).
func (j *journal) forgetRange(lower, upper []byte) {
	for key, r := range j.records {
		if key >= string(lower) && key < string(upper) {
			j.remove(r)
		}
	}
}

func (j *journal) remove(r *journalRecord) {
	delete(j.records, r.key)
	j.byAge.Remove(r.place)
}

// Get is storage.Reader.Get.
func (j *journal) Get(key []byte) ([]byte, error) {
	if r := j.records[string(key)]; r != nil {
		return bytes.Clone(r.value), nil
	}
	return j.engine.Get(key)
}

// valueOr returns the journal's value for key. If there is none, it returns its second argument,
// the value read from the engine.
func (j *journal) valueOr(key, stored []byte) []byte {
	if r := j.records[string(key)]; r != nil {
		return r.value
	}
	return stored
}
