package pass

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// compare starts a comparison of all keys in the cell (subset of the keys). The objects that
// differ are sent to the receiver. The initial copy also works this way. New writes continue to be
// sent meanwhile, if the change log reaches back far enough.
func (f *cellSender) compare() {
	c := &comparison{cell: f.cell, readerIncarnation: f.incarnation, isWanted: func() bool { return !f.hasEnded() }}
	c.differs = func(_, theirs replica.ListCellAnswer) { f.copyRange(c, c.from, theirs) }
	c.ended = func(err *replica.Error) {
		if err != nil {
			f.fail(err)
			return
		}
		f.adoptCompared(c.goal)
	}
	f.isComparing = true
	if f.lacksLog {
		// Put this comparison first in the queue, because new writes can't be sent until it ends.
		f.s.toCompare = slices.Insert(f.s.toCompare, 0, c)
	} else {
		f.s.toCompare = append(f.s.toCompare, c)
	}
}

// copyRange sends the objects that differ, from the given key to the end of the page that the
// receiver has listed. If the receiver has no keys, that page spans the rest of the cell (subset of
// the keys).
func (f *cellSender) copyRange(c *comparison, from replica.Key, theirs replica.ListCellAnswer) {
	if c.giveUp() {
		return
	}
	config := &f.s.config
	ask := replica.ExportRange{
		Cell:        f.id,
		Incarnation: c.sourceIncarnation,
		From:        from,
		To:          theirs.Next,
		Theirs:      theirs.Entries,
		BytesMax:    config.PageBytes,
	}
	f.p.askAnchor(ask, expect(c.end, func(a replica.ExportAnswer) {
		var wait time.Duration
		if config.Throttle != nil {
			wait = config.Throttle(f.s.now, sizeOf(a.Items))
		}
		f.s.after(wait, func() {
			f.sendPage(a, expect(c.endThere, func(replica.TransferAnswer) {
				if a.Done {
					c.continueAt(theirs.Next)
				} else {
					f.copyRange(c, a.Next, theirs)
				}
			}))
		})
	}))
}

// adoptCompared completes a full comparison by telling the receiver that it now has all writes
// covered by goal.
//
// If the comparison was needed because the change log was too short, a second one follows, to catch
// resurrected values. Until the receiver has recorded goal, it may accept from a third site a value
// that this site has deleted and whose tombstone it has purged. The first comparison misses such a
// value if it has already passed that key.
func (f *cellSender) adoptCompared(goal replica.CellVectors) {
	s, isLast := f.s, !f.lacksLog
	ask := replica.AdoptGoal{Cell: f.id, Incarnation: f.incarnation, Goal: goal}
	if isLast {
		ask.Compared = s.withAnswer(causal.Vector{{Actor: s.site, Counter: uint64(max(1, s.now.Unix()))}})
	}
	s.send(ask, expect(f.failThere, func(a replica.AdoptGoalAnswer) {
		s.totals.Comparisons++
		f.isComparing = false
		f.lacksLog = false
		f.compareAt = s.now
		if isLast {
			f.comparedAt = s.now
			f.compareAt = s.now.Add(s.config.CompareEvery)
		}
		f.confirm(a)
		f.makeDue(s.now)
	}))
}
