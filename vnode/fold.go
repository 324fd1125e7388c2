package vnode

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/counters"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// This file stores the sums of counters' old exactly-once increments, and removes the increments
// that the sums include. Package counters computes the sums, and explains folding.

// reapFolded takes the next step toward removing s: it first adds s to the counter's sum of old
// increments, and in a later call removes s, once all owners have that sum. Call it only if
// AwaitsFolding is true for s.
func (p *partition) reapFolded(class int, s records.StoredObject, page *tombstoneGCProgress) (isRemoved bool, _ error) {
	if p.ownership.slot.isCopy {
		// Only owners add up increments. This member is no owner, and just holds a bucket type that is
		// replicated to every member.
		return false, nil
	}
	if s.Key == counters.SumKey(s.Key) {
		if s.Object.Live() {
			return false, p.fold(class, s.Key, page)
		}
		return p.reapRemovedSum(class, s)
	}
	_, name, err := crdt.CutObject(s.Key.Key)
	if err != nil || crdt.DrawnAt(name).After(p.once.closedByAll(class)) {
		return false, err
	}
	switch here, atAll, err := p.counters.IsFolded(s); {
	case err != nil:
		return false, err
	case !here:
		return false, p.fold(class, s.Key, page)
	case !atAll:
		return false, nil
	}
	return p.removeIfSeen(class, s)
}

// reapRemovedSum removes the tombstone of a counter's sum of old increments, once no increment
// needs it. If the bucket type is shared with other sites, the tombstone stays, because
// one of them may send the deleted increments again at any time.
func (p *partition) reapRemovedSum(class int, s records.StoredObject) (isRemoved bool, _ error) {
	if p.view.Types[s.Key.Type].IsShared || p.ownership.isIncomplete {
		return false, nil
	}
	if isNeeded, err := p.counters.HasIncrementBefore(s); isNeeded || err != nil {
		return false, err
	}
	return p.removeIfSeen(class, s)
}

// removeIfSeen removes s on two conditions: no change feed needs s, and every owner has merged the
// writes in s, and so would reject them if they were resent.
func (p *partition) removeIfSeen(class int, s records.StoredObject) (isRemoved bool, _ error) {
	switch o := s.Object; {
	case !p.history.Known(s.Key).Dominates(o.Context) || !p.history.HaveAllSeen(class, s.Key, o.Context):
		return false, nil
	case !o.Live() && p.view.HasRecentTombstone(s.Key, o):
		return false, nil
	}
	if err := p.objects.beginRemoval(class, s); err != nil {
		return false, err
	}
	p.objects.remove(s)
	return true, nil
}

// awaitsComparison reports whether folding has to wait until k's counter has been compared with the
// other owners. The sum would otherwise replace increments that this vnode has silently lost. A vnode
// that has verified its records (see verify.go) has lost none.
func (p *partition) awaitsComparison(k replica.Key) (bool, error) {
	if p.trees.IsVerified() {
		return false, nil
	}
	return p.counters.MayPostponeFold(k, p.x.config.OnceRecordsMax)
}

// fold stores the next sum of k's counter, or lists the counter in page if it has to be compared first.
func (p *partition) fold(class int, k replica.Key, page *tombstoneGCProgress) error {
	counter := counters.Of(k)
	if p.nothingToFold == counter {
		return nil
	}
	closed := p.once.closedByAll(class)
	sum, isNew, err := p.nextSum(k, closed)
	if err != nil {
		return err
	}
	if !isNew {
		p.nothingToFold = counter
		return nil
	}
	switch waits, err := p.awaitsComparison(k); {
	case err != nil:
		return err
	case waits:
		p.nothingToFold = counter
		page.uncompared = append(page.uncompared, counter)
		if closed.After(page.foldableUpTo) {
			page.foldableUpTo = closed
		}
		return nil
	}
	return p.saveSum(class, k, sum)
}

// foldCompared stores the next sum of a counter that the sender has compared with the other owners.
func (p *partition) foldCompared(m replica.FoldCounter) error {
	if err := p.view.CheckType(m.Counter.Type); err != nil {
		return err
	}
	class := p.view.Types[m.Counter.Type].Class
	closed := p.once.closedByAll(class)
	if !m.UpTo.IsZero() && m.UpTo.Before(closed) {
		closed = m.UpTo
	}
	sum, isNew, err := p.nextSum(m.Counter, closed)
	if err == nil && isNew {
		err = p.saveSum(class, m.Counter, sum)
	}
	return p.respond(replica.ReapAnswer{Done: !isNew}, err)
}

// nextSum is like counters.Counters.NextSum, but finds nothing to add while the vnode lacks data.
func (p *partition) nextSum(k replica.Key, closed time.Time) (sum causal.Sibling, isNew bool, _ error) {
	if p.ownership.isIncomplete {
		return sum, false, nil
	}
	limits := counters.Limits{PerStep: p.x.config.FoldedPerStep, RecordsMax: p.x.config.OnceRecordsMax}
	return p.counters.NextSum(k, closed, limits)
}

// saveSum stores the sum of k's counter under a new dot, like any other write.
func (p *partition) saveSum(class int, k replica.Key, sum causal.Sibling) error {
	before, err := p.batch.Load(counters.SumKey(k))
	if err != nil {
		return err
	}
	w := replica.Write{Key: before.Key, Change: crdt.Assign, Value: sum.Value, Meta: sum.Meta, Delete: sum.Tombstone}
	ctx := causal.Context{Seen: before.Object.Context}
	sibling, _, err := p.planner.newSibling(history.Owner, class, before.Object, ctx, &replica.Coordinate{Write: w})
	if err != nil {
		return err
	}
	after := causal.Write(before.Object, ctx, sibling)
	return p.objects.save(before, after, causal.AppendObject(nil, after))
}
