package vnode

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/storage"
)

// CheckTrees returns an error if sparse hash trees contradict the records in engine, which must have all batches. It
// reads every record of the given partitions, or of all if none is given. It skips a partition with a record that
// can't be read. It is meant for tests.
func (x *Executor) CheckTrees(engine storage.Reader, partitions ...uint32) error {
	for _, p := range x.toCheck(partitions) {
		if err := p.trees.Check(engine); err != nil {
			return fmt.Errorf("the hash tree of partition %d %w", p.id, err)
		}
	}
	return nil
}

// CheckIndexes is like CheckTrees for secondary indexes: it compares them with indexes that are built anew.
func (x *Executor) CheckIndexes(engine storage.Reader, partitions ...uint32) error {
	for _, p := range x.toCheck(partitions) {
		if wrong := p.indexes.WrongEntries(engine); len(wrong) > 0 {
			return fmt.Errorf("the secondary indexes of partition %d differ from those built anew in the entries %q", p.id, wrong)
		}
	}
	return nil
}

// toCheck returns the loaded vnodes of the given partitions, or all loaded vnodes if no partition is given. It returns none
// after a batch has failed, because their state is never used again.
func (x *Executor) toCheck(partitions []uint32) (loaded []*partition) {
	for id := range x.ids() {
		if p := x.partitions[id]; p != nil && !x.hasFailed() && (len(partitions) == 0 || slices.Contains(partitions, uint32(id))) {
			loaded = append(loaded, p)
		}
	}
	return loaded
}
