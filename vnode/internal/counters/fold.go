package counters

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/records"
)

// The removal of tombstones also *folds* old exactly-once increments: it adds them to their
// counter's sum, and removes them once every owner has that sum. An increment is old once this
// vnode has merged every attempt of its request (see vnode/once.go). The tombstones of removed increments
// are folded too. This has nothing to do with causal.Fold, which decides what a read shows.
//
// Only one vnode computes the sum of a counter's old increments: the first owner at the site that
// is configured as the bucket type's home. Anti-entropy brings the sum to the other owners. If two
// vnodes do compute a sum, the two sums are merged (see crdt.Folding).

// AwaitsFolding reports whether o, the object of k, is an exactly-once increment or a counter's
// tombstone that records a removed amount. Such an object is removed by adding it to the counter's
// sum ("folding"), not like an ordinary tombstone.
func (cs *Counters) AwaitsFolding(k replica.Key, o causal.Object) bool {
	if !cs.view.Types[k.Type].IsCounter {
		return false
	}
	return crdt.HasRemoval(o) || (o.Live() && cs.view.IsIncrement(k))
}

// IsFolded reports whether the increment s is included in its counter's sum. It returns two
// answers: "here" for the sum at this vnode, and "atAll" for the sums at all owners, as far as this
// vnode knows.
func (cs *Counters) IsFolded(s records.StoredObject) (here, atAll bool, _ error) {
	_, name, err := crdt.CutObject(s.Key.Key)
	if err != nil {
		return false, false, err
	}
	record, err := cs.batch.WithValues(s.Key, s.Object)
	if err != nil {
		return false, false, err
	}
	sum, err := cs.batch.LoadWhole(SumKey(s.Key))
	if err != nil {
		return false, false, err
	}
	var dots causal.Vector
	for _, sibling := range sum.Siblings {
		dots = dots.With(sibling.Dot)
	}
	here, err = crdt.IsFolded(sum.Siblings, name, record.Siblings)
	return here, here && cs.history.HaveAllSeen(cs.view.Types[s.Key.Type].Class, s.Key, dots), err
}

// HasIncrementBefore reports whether a counter still has an increment from before its removal.
// The argument removedSum is the tombstone of the counter's sum, which such an increment needs.
// Increments sort by request time, so it is enough to check the first.
//
// A later increment is no reason to keep the tombstone. Another owner may have removed the tombstone
// before that increment arrived. If this vnode kept it, that owner would seem to have lost a record.
func (cs *Counters) HasIncrementBefore(removedSum records.StoredObject) (has bool, _ error) {
	tombstones := removedSum.Object.Siblings
	cs.batch.Expect(1, cs.batch.BytesMax)
	err := cs.scanIncrements(Of(removedSum.Key), func(oldest string, o causal.Object) (bool, error) {
		isLater := func(s causal.Sibling) bool { return !s.Time.Time().Before(crdt.DrawnAt(oldest)) }
		isFolded, err := crdt.IsFolded(tombstones, oldest, o.Siblings) // in case a clock is wrong
		has = isFolded || slices.ContainsFunc(tombstones, isLater)
		return false, err
	})
	return has, err
}

// awaitsOtherSites reports whether compacting the increments of k's counter into one sum has to
// wait until this member has heard from the other sites since its start. The member may have been
// restored from old disks, and another site may then hold a retry of an increment. Once the
// increment is compacted, that retry can't be recognized as a duplicate.
//
// A counter with many increments does not wait, so that a site which is down can't make the counter
// slow or full.
func (cs *Counters) awaitsOtherSites(k replica.Key, recordsMax int) (bool, error) {
	if heard, isLinked := cs.view.HeardUpTo[k.Type]; !isLinked || heard.After(cs.view.Started) {
		return false, nil
	}
	return cs.MayPostponeFold(k, recordsMax)
}

// MayPostponeFold reports whether k's counter is far from its limit of increments (recordsMax).
func (cs *Counters) MayPostponeFold(k replica.Key, recordsMax int) (bool, error) {
	c, err := cs.summary(k)
	return c.increments < recordsMax/10, err
}

// Limits has the settings that NextSum needs.
type Limits struct {
	// PerStep is about how many increments one call adds to a sum.
	PerStep int
	// RecordsMax is how many increments of one counter may have their own records.
	RecordsMax int
}

// NextSum returns the sum of k's counter with about limits.PerStep more exactly-once increments,
// whose request times are not after closed. The result isNew is false if there are none, or if this vnode is
// not the one to add them now. The caller stores the sum. It must not call NextSum while the vnode
// lacks data.
func (cs *Counters) NextSum(k replica.Key, closed time.Time, limits Limits) (sum causal.Sibling, isNew bool, _ error) {
	slot, isOwner := cs.view.Ring.SlotOf(cs.batch.ID, cs.view.Self)
	if !isOwner || slot != 0 || cs.view.Types[k.Type].HomeElsewhere {
		return sum, false, nil
	}
	if waits, err := cs.awaitsOtherSites(k, limits.RecordsMax); waits || err != nil {
		return sum, false, err
	}
	before, err := cs.batch.LoadWhole(SumKey(k))
	if err != nil {
		return sum, false, err
	}
	folding, err := crdt.NewFolding(before.Siblings, cs.history.Known(k), closed, limits.PerStep)
	if err != nil {
		return sum, false, err
	}
	cs.batch.Expect(limits.PerStep, cs.batch.BytesMax)
	add := func(name string, o causal.Object) (bool, error) { return folding.Add(name, o.Siblings) }
	if err := cs.scanIncrements(Of(k), add); err != nil {
		return sum, false, err
	}
	sum, isNew = folding.Result()
	return sum, isNew, nil
}
