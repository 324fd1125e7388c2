package indexes

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Check is the result of looking up the entries of some objects in the indexes.
type Check struct {
	// Lookups counts the entries.
	Lookups int
	// Wrong has the keys of which an entry is missing, or is stored with another value.
	Wrong []replica.Key
}

// Check looks up the entries of o, the object of k, and adds the result to c. It changes nothing. If
// it needs the disk, it prefetches and returns nil, so call Reads.EndReads before using c.
func (ix *Indexes) Check(c *Check, k replica.Key, o causal.Object) error {
	var readErr error
	isWrong := false
	err := ix.diff(ix.byType[k.Type], k, causal.Object{}, o, func(s *index, key, value []byte) {
		if s.isBuilding() {
			return
		}
		c.Lookups++
		stored, found, err := ix.batch.Lookup(key)
		readErr = cmp.Or(readErr, err)
		if err == nil && (!found || !bytes.Equal(stored, value)) {
			isWrong = true
		}
	})
	if isWrong {
		c.Wrong = append(c.Wrong, k)
	}
	err = cmp.Or(err, readErr)
	if records.IsFetching(err) || records.IsCorrupt(err) { // a corrupt value has been reported, and will be restored
		return nil
	}
	return err
}

// WrongEntries checks the index entries in the storage engine against the stored objects. It
// returns the keys of the entries that are missing, surplus or wrong, or nil if a record can't be
// read. It is meant for tests.
func (ix *Indexes) WrongEntries(engine storage.Reader) (wrong []string) {
	unexplained := make(map[string]string)
	collect := func(key, value []byte) bool {
		unexplained[string(key)] = string(value)
		return true
	}
	lower, upper := storage.TermsRange(uint32(ix.batch.ID))
	if engine.Scan(lower, upper, collect) != nil {
		return nil
	}
	for _, s := range ix.all {
		if !s.isLocal && ix.share(s).Scan(engine, collect) != nil {
			return nil
		}
		err := ix.derive(engine, s, func(k replica.Key, key, value []byte) {
			stored, found := unexplained[string(key)]
			delete(unexplained, string(key))
			isDue := s.isBuilt() || bytes.Compare(records.DataKey(ix.batch.ID, k), s.next) < 0
			if (found && stored != string(value)) || (!found && isDue) {
				wrong = append(wrong, string(key))
			}
		})
		if err != nil {
			return nil
		}
	}
	for _, t := range ix.catalog.types {
		lower, upper := ix.objectsRange(t.name)
		if hasObjects, _ := records.HasAny(engine.Scan, lower, upper); hasObjects && ix.isUnused(t.name) {
			wrong = append(wrong, "all entries of "+t.name)
		}
	}
	return append(wrong, slices.Sorted(maps.Keys(unexplained))...)
}

// derive calls yield for the entries that follow from the objects in engine.
func (ix *Indexes) derive(engine storage.Reader, s *index, yield func(k replica.Key, key, value []byte)) error {
	lower, upper := ix.objectsRange(s.bucketType)
	var unreadable error
	err := records.ScanObjects(engine.Scan, lower, upper, func(k replica.Key, record []byte) bool {
		o, err := causal.DecodeObject(record)
		if err == nil {
			o, err = records.ReadValues(engine, ix.batch.ID, k, o)
		}
		if err == nil {
			err = ix.diff([]*index{s}, k, causal.Object{}, o, func(_ *index, key, value []byte) { yield(k, key, value) })
		}
		unreadable = err
		return err == nil
	})
	return cmp.Or(err, unreadable)
}
