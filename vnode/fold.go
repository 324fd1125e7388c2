package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// The removal of tombstones also *folds* old exactly-once increments: it adds them to their
// counter's sum, and removes them once every owner has that sum. An increment is old once this
// vnode has merged every attempt of its request (see once.go). The tombstones of removed increments
// are folded too. This has nothing to do with causal.Fold, which decides what a read shows.
//
// Only one vnode computes the sum of a counter's old increments: the first owner at the site that
// is configured as the bucket type's home. Anti-entropy brings the sum to the other owners. If two
// vnodes do compute a sum, the two sums are merged (see crdt.Folding).

// awaitsFolding reports whether o, the object of k, is an exactly-once increment or a counter's
// tombstone that records a removed amount. Such an object is removed by adding it to the counter's
// sum ("folding"), not like an ordinary tombstone.
func (p *partition) awaitsFolding(k replica.Key, o causal.Object) bool {
	if !p.view.Types[k.Type].IsCounter {
		return false
	}
	return crdt.HasRemoval(o) || (o.Live() && p.view.IsIncrement(k))
}

// reapFolded takes the next step toward removing s: it first adds s to the counter's sum of old
// increments, and in a later call removes s, once all owners have that sum. Call it only if
// awaitsFolding is true for s.
func (p *partition) reapFolded(class int, s records.StoredObject, page *tombstoneGCProgress) (isRemoved bool, _ error) {
	if p.ownership.slot.isCopy {
		// Only owners add up increments. This member is no owner, and just holds a bucket type that is
		// replicated to every member.
		return false, nil
	}
	if s.Key == foldedKey(s.Key) {
		if s.Object.Live() {
			return false, p.fold(class, s.Key, page)
		}
		return p.reapRemovedSum(class, s)
	}
	_, name, err := crdt.CutObject(s.Key.Key)
	if err != nil || crdt.DrawnAt(name).After(p.closedByAll(class)) {
		return false, err
	}
	switch here, atAll, err := p.isFolded(s); {
	case err != nil:
		return false, err
	case !here:
		return false, p.fold(class, s.Key, page)
	case !atAll:
		return false, nil
	}
	return p.removeIfSeen(class, s)
}

// isFolded reports whether the increment s is included in its counter's sum. It returns two
// answers: "here" for the sum at this vnode, and "atAll" for the sums at all owners, as far as this
// vnode knows.
func (p *partition) isFolded(s records.StoredObject) (here, atAll bool, _ error) {
	_, name, err := crdt.CutObject(s.Key.Key)
	if err != nil {
		return false, false, err
	}
	record, err := p.batch.WithValues(s.Key, s.Object)
	if err != nil {
		return false, false, err
	}
	sum, err := p.loadWhole(foldedKey(s.Key))
	if err != nil {
		return false, false, err
	}
	var dots causal.Vector
	for _, sibling := range sum.Siblings {
		dots = dots.With(sibling.Dot)
	}
	here, err = crdt.IsFolded(sum.Siblings, name, record.Siblings)
	return here, here && p.history.HaveAllSeen(p.view.Types[s.Key.Type].Class, s.Key, dots), err
}

// reapRemovedSum removes the tombstone of a counter's sum of old increments, once no increment
// needs it. If the bucket type is shared with other sites, the tombstone stays, because
// one of them may send the deleted increments again at any time.
func (p *partition) reapRemovedSum(class int, s records.StoredObject) (isRemoved bool, _ error) {
	if p.view.Types[s.Key.Type].IsShared || p.ownership.isIncomplete {
		return false, nil
	}
	if isNeeded, err := p.hasIncrementBefore(s); isNeeded || err != nil {
		return false, err
	}
	return p.removeIfSeen(class, s)
}

// hasIncrementBefore reports whether a counter still has an increment from before its removal.
// The argument removedSum is the tombstone of the counter's sum, which such an increment needs.
// Increments sort by request time, so it is enough to check the first.
//
// A later increment is no reason to keep the tombstone. Another owner may have removed the tombstone
// before that increment arrived. If this vnode kept it, that owner would seem to have lost a record.
func (p *partition) hasIncrementBefore(removedSum records.StoredObject) (has bool, _ error) {
	tombstones := removedSum.Object.Siblings
	p.batch.Expect(1, p.batch.BytesMax)
	err := p.counters.scanIncrements(counterOf(removedSum.Key), func(oldest string, o causal.Object) (bool, error) {
		isLater := func(s causal.Sibling) bool { return !s.Time.Time().Before(crdt.DrawnAt(oldest)) }
		isFolded, err := crdt.IsFolded(tombstones, oldest, o.Siblings) // in case a clock is wrong
		has = isFolded || slices.ContainsFunc(tombstones, isLater)
		return false, err
	})
	return has, err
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
	if err := p.beginRemoval(class, s); err != nil {
		return false, err
	}
	p.remove(s)
	return true, nil
}

// awaitsOtherSites reports whether compacting the increments of k's counter into one sum has to
// wait until this member has heard from the other sites since its start. The member may have been
// restored from old disks, and another site may then hold a retry of an increment. Once the
// increment is compacted, that retry can't be recognized as a duplicate.
//
// A counter with many increments does not wait, so that a site which is down can't make the counter
// slow or full.
func (p *partition) awaitsOtherSites(k replica.Key) (bool, error) {
	if heard, isLinked := p.view.HeardUpTo[k.Type]; !isLinked || heard.After(p.view.Started) {
		return false, nil
	}
	return p.mayPostponeFold(k)
}

// awaitsComparison reports whether folding has to wait until k's counter has been compared with the
// other owners. The sum would otherwise replace increments that this vnode has silently lost. A vnode
// that has verified its records (see verify.go) has lost none.
func (p *partition) awaitsComparison(k replica.Key) (bool, error) {
	if p.trees.IsVerified() {
		return false, nil
	}
	return p.mayPostponeFold(k)
}

// mayPostponeFold reports whether k's counter is far from its limit of increments.
func (p *partition) mayPostponeFold(k replica.Key) (bool, error) {
	c, err := p.counters.summary(k)
	return c.increments < p.x.config.OnceRecordsMax/10, err
}

// fold stores the next sum of k's counter, or lists the counter in page if it has to be compared first.
func (p *partition) fold(class int, k replica.Key, page *tombstoneGCProgress) error {
	counter := counterOf(k)
	if p.nothingToFold == counter {
		return nil
	}
	closed := p.closedByAll(class)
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
	closed := p.closedByAll(class)
	if !m.UpTo.IsZero() && m.UpTo.Before(closed) {
		closed = m.UpTo
	}
	sum, isNew, err := p.nextSum(m.Counter, closed)
	if err == nil && isNew {
		err = p.saveSum(class, m.Counter, sum)
	}
	return p.respond(replica.ReapAnswer{Done: !isNew}, err)
}

// nextSum returns the sum of k's counter with about Config.FoldedPerStep more exactly-once increments,
// whose request times are not after closed. The result isNew is false if there are none, or if this vnode is
// not the one to add them now.
func (p *partition) nextSum(k replica.Key, closed time.Time) (sum causal.Sibling, isNew bool, _ error) {
	slot, isOwner := p.view.Ring.SlotOf(p.id, p.view.Self)
	if !isOwner || slot != 0 || p.ownership.isIncomplete || p.view.Types[k.Type].HomeElsewhere {
		return sum, false, nil
	}
	if waits, err := p.awaitsOtherSites(k); waits || err != nil {
		return sum, false, err
	}
	before, err := p.loadWhole(foldedKey(k))
	if err != nil {
		return sum, false, err
	}
	folding, err := crdt.NewFolding(before.Siblings, p.history.Known(k), closed, p.x.config.FoldedPerStep)
	if err != nil {
		return sum, false, err
	}
	p.batch.Expect(p.x.config.FoldedPerStep, p.batch.BytesMax)
	add := func(name string, o causal.Object) (bool, error) { return folding.Add(name, o.Siblings) }
	if err := p.counters.scanIncrements(counterOf(k), add); err != nil {
		return sum, false, err
	}
	sum, isNew = folding.Result()
	return sum, isNew, nil
}

// saveSum stores the sum of k's counter under a new dot, like any other write.
func (p *partition) saveSum(class int, k replica.Key, sum causal.Sibling) error {
	before, err := p.load(foldedKey(k))
	if err != nil {
		return err
	}
	w := replica.Write{Key: before.Key, Change: crdt.Assign, Value: sum.Value, Meta: sum.Meta, Delete: sum.Tombstone}
	ctx := causal.Context{Seen: before.Object.Context}
	sibling, _, err := p.newSibling(history.Owner, class, before.Object, ctx, &replica.Coordinate{Write: w})
	if err != nil {
		return err
	}
	after := causal.Write(before.Object, ctx, sibling)
	return p.save(before, after, causal.AppendObject(nil, after))
}
