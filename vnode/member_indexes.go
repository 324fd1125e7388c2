package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/records"
)

// LoseIndexes adds to b the removal of all member-wide indexes, if the store has lost changes in a
// part of them. Any vnode may have had entries there. The vnodes then build their indexes anew. Call
// it before they start.
func LoseIndexes(b *storage.Batch, lost []storage.Range) {
	if all := storage.MemberIndexRange(); all.Overlaps(lost) {
		b.DeleteRange(all.Lower, all.Upper)
	}
}

// sweepIndexes deletes one page of the unused entries of the member-wide indexes, in all partitions.
func (x *Executor) sweepIndexes() (replica.WorkAnswer, error) {
	if err := x.view.CheckSpace(true); err != nil {
		return replica.WorkAnswer{}, err
	}
	t, err := awaitAs(x, Fetch{IsBackground: true}, func() *sweepTask {
		return &sweepTask{from: x.sweep, limit: min(records.ShortPage, x.config.AnswerEntries)}
	})
	if err != nil {
		return replica.WorkAnswer{}, err
	}
	if t.err != nil {
		// This is not a failure of the vnode that happens to get the request.
		return replica.WorkAnswer{}, replica.Errorf(replica.KindUnavailable, "sweeping the indexes: %v", t.err)
	}
	for _, key := range t.page.Unused {
		x.batch.Delete(key)
	}
	x.sweep = t.page.Next
	if t.page.IsLast && len(t.page.Unused) > 0 {
		x.notice(NoticeUnindexed, x.current.Envelope.Partition, "") // another index may need a pass
	}
	if t.page.EmptiedType != "" {
		x.notices = append(x.notices, Notice{Kind: NoticeEmptied, Key: replica.Key{Type: t.page.EmptiedType}})
	}
	return replica.WorkAnswer{Done: t.page.IsLast, Bytes: t.page.Bytes}, nil
}

// HasUnusedIndexEntries reports whether replica.SweepIndexes has work to do in a member's store.
func HasUnusedIndexEntries(engine storage.Reader) (bool, error) {
	return memberindex.NeedsSweep(engine)
}

// sweepTask is the task that reads a page for sweepIndexes.
type sweepTask struct {
	from  memberindex.Sweep
	limit int

	page memberindex.SweepPage
	err  error
}

func (t *sweepTask) run(engine storage.Reader) []storage.Table {
	t.page, t.err = t.from.Read(engine, t.limit)
	return nil
}
