package vnode

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/counters"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/tree"
	"github.com/ringd/ringd/vnode/internal/view"
)

// counterFolder stores the sums of counters' old exactly-once increments, and removes the increments
// that the sums include. Package counters computes the sums, and explains folding.
//
// Invariant: an increment is removed only after every owner has merged a sum that includes it.
type counterFolder struct {
	view      *view.View
	batch     *records.Batch
	ownership *ownership       // read-only
	history   *history.History // read-only
	trees     *tree.Trees      // read-only
	counters  *counters.Counters
	objects   *objectStore
	once      *onceGuard
	planner   *writePlanner
	// settings is the executor's current cluster state, and is read-only. perStep is Config.FoldedPerStep.
	settings *Installed
	perStep  int

	// nothingToFold is the last counter that had no increment ready to be added to its total. The
	// folder skips it for the rest of the current page of tombstones.
	nothingToFold replica.Key
}

// beginPage makes the folder look at every counter again. Call it before each page of tombstones.
func (f *counterFolder) beginPage() { f.nothingToFold = replica.Key{} }

// reapFolded takes the next step toward removing s: it first adds s to the counter's sum of old
// increments, and in a later call removes s, once all owners have that sum. Call it only if
// AwaitsFolding is true for s.
func (f *counterFolder) reapFolded(
	class int, s records.StoredObject, page *tombstoneGCProgress,
) (isRemoved bool, _ error) {
	if f.ownership.slot.isCopy {
		// Only owners add up increments. This member is no owner, and just holds a bucket type that is
		// replicated to every member.
		return false, nil
	}
	if s.Key == counters.SumKey(s.Key) {
		if s.Object.Live() {
			return false, f.fold(class, s.Key, page)
		}
		return f.reapRemovedSum(class, s)
	}
	_, name, err := crdt.CutObject(s.Key.Key)
	if err != nil || crdt.DrawnAt(name).After(f.once.closedByAll(class)) {
		return false, err
	}
	switch here, atAll, err := f.counters.IsFolded(s); {
	case err != nil:
		return false, err
	case !here:
		return false, f.fold(class, s.Key, page)
	case !atAll:
		return false, nil
	}
	return f.removeIfSeen(class, s)
}

// reapRemovedSum removes the tombstone of a counter's sum of old increments, once no increment
// needs it. If the bucket type is shared with other sites, the tombstone stays, because
// one of them may send the deleted increments again at any time.
func (f *counterFolder) reapRemovedSum(class int, s records.StoredObject) (isRemoved bool, _ error) {
	if f.view.Types[s.Key.Type].IsShared || f.ownership.isIncomplete {
		return false, nil
	}
	if isNeeded, err := f.counters.HasIncrementBefore(s); isNeeded || err != nil {
		return false, err
	}
	return f.removeIfSeen(class, s)
}

// removeIfSeen removes s on two conditions: no change feed needs s, and every owner has merged the
// writes in s, and so would reject them if they were resent.
func (f *counterFolder) removeIfSeen(class int, s records.StoredObject) (isRemoved bool, _ error) {
	switch o := s.Object; {
	case !f.history.Known(s.Key).Dominates(o.Context) || !f.history.HaveAllSeen(class, s.Key, o.Context):
		return false, nil
	case !o.Live() && f.view.HasRecentTombstone(s.Key, o):
		return false, nil
	}
	if err := f.objects.beginRemoval(class, s); err != nil {
		return false, err
	}
	f.objects.remove(s)
	return true, nil
}

// awaitsComparison reports whether folding has to wait until k's counter has been compared with the
// other owners. The sum would otherwise replace increments that this vnode has silently lost. A vnode
// that has verified its records (see verify.go) has lost none.
func (f *counterFolder) awaitsComparison(k replica.Key) (bool, error) {
	if f.trees.IsVerified() {
		return false, nil
	}
	return f.counters.MayPostponeFold(k, f.settings.OnceRecordsMax)
}

// fold stores the next sum of k's counter, or lists the counter in page if it has to be compared first.
func (f *counterFolder) fold(class int, k replica.Key, page *tombstoneGCProgress) error {
	counter := counters.Of(k)
	if f.nothingToFold == counter {
		return nil
	}
	closed := f.once.closedByAll(class)
	sum, isNew, err := f.nextSum(k, closed)
	if err != nil {
		return err
	}
	if !isNew {
		f.nothingToFold = counter
		return nil
	}
	switch waits, err := f.awaitsComparison(k); {
	case err != nil:
		return err
	case waits:
		f.nothingToFold = counter
		page.uncompared = append(page.uncompared, counter)
		if closed.After(page.foldableUpTo) {
			page.foldableUpTo = closed
		}
		return nil
	}
	return f.saveSum(class, k, sum)
}

// foldCompared stores the next sum of a counter that the sender has compared with the other owners.
func (f *counterFolder) foldCompared(m replica.FoldCounter) (replica.ReapAnswer, error) {
	if err := f.view.CheckType(m.Counter.Type); err != nil {
		return replica.ReapAnswer{}, err
	}
	class := f.view.Types[m.Counter.Type].Class
	closed := f.once.closedByAll(class)
	if !m.UpTo.IsZero() && m.UpTo.Before(closed) {
		closed = m.UpTo
	}
	sum, isNew, err := f.nextSum(m.Counter, closed)
	if err == nil && isNew {
		err = f.saveSum(class, m.Counter, sum)
	}
	return replica.ReapAnswer{Done: !isNew}, err
}

// nextSum is like counters.Counters.NextSum, but finds nothing to add while the vnode lacks data.
func (f *counterFolder) nextSum(k replica.Key, closed time.Time) (sum causal.Sibling, isNew bool, _ error) {
	if f.ownership.isIncomplete {
		return sum, false, nil
	}
	limits := counters.Limits{PerStep: f.perStep, RecordsMax: f.settings.OnceRecordsMax}
	return f.counters.NextSum(k, closed, limits)
}

// saveSum stores the sum of k's counter under a new dot, like any other write.
func (f *counterFolder) saveSum(class int, k replica.Key, sum causal.Sibling) error {
	before, err := f.batch.Load(counters.SumKey(k))
	if err != nil {
		return err
	}
	w := replica.Write{Key: before.Key, Change: crdt.Assign, Value: sum.Value, Meta: sum.Meta, Delete: sum.Tombstone}
	ctx := causal.Context{Seen: before.Object.Context}
	sibling, _, err := f.planner.newSibling(history.Owner, class, before.Object, ctx, &replica.Coordinate{Write: w})
	if err != nil {
		return err
	}
	after := causal.Write(before.Object, ctx, sibling)
	return f.objects.save(before, after, causal.AppendObject(nil, after))
}
