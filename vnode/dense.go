package vnode

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/batch"
)

// A dense hash tree stores an entry for every key; a sparse one scans the objects instead. A member of an earlier release
// can't wait for such a scan, because it gives up an exchange when told to ask again. So when such a member joins the cluster,
// Installed.SparseTrees is cleared, and each vnode begins to make its trees dense at its next request. The executor converts
// one page whenever a batch has become durable. Each page makes a new batch, so the conversion keeps itself going.

// queueForDense queues a vnode whose hash trees need an entry for every key, unless it is queued already.
func (x *Executor) queueForDense(p *partition) {
	if !slices.Contains(x.toDense, p) {
		x.toDense = append(x.toDense, p)
		x.isDenseDue = x.isDenseDue || len(x.toDense) == 1
	}
}

// continueDense writes the next page of missing hash tree entries for the queued vnodes, if x.isDenseDue is set.
func (x *Executor) continueDense() {
	if x.view.SparseTrees || x.stopped || x.hasFailed() || x.view.RefusesWrites {
		x.toDense = nil
	}
	for ; x.isDenseDue && len(x.toDense) > 0; x.toDense = x.toDense[1:] {
		p := x.toDense[0]
		if isDone, err := p.makeDense(1); err != nil {
			p.notice(NoticeReadFailed, err.Error())
		} else if !isDone {
			p.trees.TouchRoots() // write something, because only the sync of a batch triggers the next page
			break
		}
	}
	x.isDenseDue = false
}

// MakeTreesDense gives every key in engine its entry in the hash trees. Releases without Installed.SparseTrees need these
// entries. No executor may run on engine meanwhile. If MakeTreesDense is interrupted, it can be called again. Notify receives
// the notices of the vnodes, for example about lost records.
func MakeTreesDense(now time.Time, config Config, engine storage.Engine, notify func(Notice)) error {
	if err := batch.Recover(engine); err != nil {
		return err
	}
	config.Index, config.Of, config.JournalEntries, config.SparseTrees = 0, 1, 0, false
	x := NewExecutor(config)
	for id := range x.ids() {
		for page := (&densePage{partition: id}); !page.isLast; {
			if err := x.stepDurably(now, page, engine, notify); err != nil || page.err != nil {
				return fmt.Errorf("the hash trees of partition %d: %w", id, cmp.Or(err, page.err))
			}
		}
	}
	return nil
}

// stepDurably handles one event, and waits until its batch is durable.
func (x *Executor) stepDurably(now time.Time, e Event, engine storage.Engine, notify func(Notice)) error {
	fx := x.Step(now, []Event{e}, engine)
	for _, n := range fx.Notices {
		notify(n)
	}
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

// densePage is the event with which MakeTreesDense asks for the next tree entries of a partition to be written.
// Executor.Step reports the result in isLast and err.
type densePage struct {
	partition ring.PartitionID
	isLast    bool
	err       error
}

func (*densePage) event() {}

// pagesPerSync is how many pages of keys MakeTreesDense converts between two syncs of the disk.
const pagesPerSync = 8

func (x *Executor) takeDensePage(e *densePage) {
	var p *partition
	if p, e.err = x.partition(e.partition); e.err == nil {
		e.isLast, e.err = p.makeDense(pagesPerSync)
	}
}

// makeDense writes the missing entries for up to the given number of pages. It reports whether the trees are dense now.
func (p *partition) makeDense(pages int) (isDone bool, err error) {
	for ; pages > 0 && !isDone && err == nil; pages-- {
		isDone, err = p.trees.MakeDense()
		err = p.actOnLoss(err)
	}
	return isDone, err
}
