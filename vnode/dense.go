package vnode

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/batch"
)

// MakeTreesDense gives every key in engine its entry in the hash trees, as releases without Installed.SparseTrees need
// it. No executor may run on engine meanwhile. If it is interrupted, it can be called again.
func MakeTreesDense(now time.Time, config Config, engine storage.Engine) error {
	if err := batch.Recover(engine); err != nil {
		return err
	}
	config.Index, config.Of, config.JournalEntries = 0, 1, 0
	x := NewExecutor(config)
	for id := range x.ids() {
		for page := (&densePage{partition: id}); !page.isLast; {
			if err := x.stepDurably(now, page, engine); err != nil || page.err != nil {
				return fmt.Errorf("the hash trees of partition %d: %w", id, cmp.Or(err, page.err))
			}
		}
	}
	return nil
}

// stepDurably handles one event, and waits until its batch is durable.
func (x *Executor) stepDurably(now time.Time, e Event, engine storage.Engine) error {
	fx := x.Step(now, []Event{e}, engine)
	if fx.Batch == nil {
		return nil
	}
	commit, err := x.Apply(engine, fx.Batch)
	if err == nil {
		err = commit.Wait()
	}
	x.Step(now, []Event{Synced{Batch: fx.ID, Err: err}}, engine)
	return err
}

// densePage is the event with which MakeTreesDense has a part of a partition indexed. The step sets isLast and err.
type densePage struct {
	partition ring.PartitionID
	isLast    bool
	err       error
}

func (*densePage) event() {}

// pagesPerSync is how many pages of a scan share a batch of MakeTreesDense.
const pagesPerSync = 8

// makeDense indexes the next records of a partition. After the last, it marks the trees as dense.
func (x *Executor) makeDense(id ring.PartitionID) (isDone bool, err error) {
	p, err := x.partition(id)
	if err != nil || p.sparse == nil {
		return true, err
	}
	t := p.sparse
	if t.scan == nil {
		p.beginScan(nil).indexesAll = true
	}
	for i := 0; i < pagesPerSync && t.scan != nil; i++ {
		if err := p.scanPage(); err != nil {
			return false, err
		}
	}
	if t.scan != nil || t.roots.isDoubted {
		return false, nil
	}
	p.removeRoots()
	p.sparse = nil
	return true, nil
}
