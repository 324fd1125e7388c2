package vnode

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// CheckIndexes is CheckTrees for secondary indexes: it compares them with indexes that are built anew.
func (x *Executor) CheckIndexes(engine storage.Reader, partitions ...uint32) error {
	for id := range x.ids() {
		p := x.partitions[id]
		if p == nil || x.hasFailed() || len(partitions) > 0 && !slices.Contains(partitions, uint32(id)) {
			continue
		}
		if wrong := p.wrongTerms(engine); len(wrong) > 0 {
			return fmt.Errorf("the secondary indexes of partition %d differ from those built anew in the entries %q", id, wrong)
		}
	}
	return nil
}

// wrongTerms returns the keys of the entries that are missing or surplus. It returns none if a record can't be read.
func (p *partition) wrongTerms(engine storage.Reader) (wrong []string) {
	isNeeded, ok := make(map[string]bool), true // false for an entry that the build has not reached yet
	for _, s := range p.indexes {
		lower, upper := storage.TypeRange(uint32(p.id), []byte(s.bucketType))
		err := records.ScanObjects(engine.Scan, lower, upper, func(k replica.Key, record []byte) bool {
			o, err := causal.DecodeObject(record)
			if err == nil {
				o, err = records.ReadValues(engine, p.id, k, o)
			}
			head, _ := storage.TermsRange(uint32(p.id), k.Type, s.name, k.Bucket)
			for _, code := range term.Codes(term.ValuesOf(o.Siblings).Terms(s.name)) {
				isNeeded[string(head)+code.Entry(k.Key)] = !s.isBuilding() || bytes.Compare(records.DataKey(p.id, k), s.next) < 0
			}
			ok = err == nil
			return ok
		})
		if err != nil || !ok {
			return nil
		}
	}
	lower, upper := storage.TermsRange(uint32(p.id))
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
