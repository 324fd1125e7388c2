package indexes

import (
	"bytes"
	"maps"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// WrongEntries compares the entries in engine with those that its objects need, and returns the keys of the entries that
// are missing or surplus. It returns none if a record can't be read. It is meant for tests.
func (ix *Indexes) WrongEntries(engine storage.Reader) (wrong []string) {
	isNeeded, ok := make(map[string]bool), true // false marks an entry that is allowed, but that the build has not reached yet
	for _, s := range ix.statuses {
		lower, upper := storage.TypeRange(uint32(ix.batch.ID), []byte(s.bucketType))
		err := records.ScanObjects(engine.Scan, lower, upper, func(k replica.Key, record []byte) bool {
			o, err := causal.DecodeObject(record)
			if err == nil {
				o, err = records.ReadValues(engine, ix.batch.ID, k, o)
			}
			head, _ := storage.TermsRange(uint32(ix.batch.ID), k.Type, s.name, k.Bucket)
			for _, code := range term.Codes(term.ValuesOf(o.Siblings).Terms(s.name)) {
				isNeeded[string(head)+code.Entry(k.Key)] = !s.isBuilding() || bytes.Compare(records.DataKey(ix.batch.ID, k), s.next) < 0
			}
			ok = err == nil
			return ok
		})
		if err != nil || !ok {
			return nil
		}
	}
	lower, upper := storage.TermsRange(uint32(ix.batch.ID))
	if engine.Scan(lower, upper, func(key, _ []byte) bool {
		if _, isRight := isNeeded[string(key)]; !isRight {
			wrong = append(wrong, string(key))
		}
		delete(isNeeded, string(key))
		return true
	}) != nil {
		return nil
	}
	maps.DeleteFunc(isNeeded, func(_ string, needed bool) bool { return !needed })
	return append(wrong, slices.Sorted(maps.Keys(isNeeded))...)
}
