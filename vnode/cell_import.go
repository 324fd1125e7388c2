package vnode

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// importPage merges objects that another site has sent. It leaves the vnode's version vectors as
// they are: they would also cover the earlier writes of the same actors, which may not have arrived
// yet. The method adopt updates them later.
func (p *partition) importPage(m replica.Import) error {
	c, err := p.openCell(m.Cell, m.Incarnation)
	if err != nil {
		return err
	}
	if err := c.checkVectors(m.Known); err != nil {
		return err
	}
	progress := progressOf[importProgress](p)
	if progress.next == 0 {
		for _, item := range m.Items {
			p.objects.prefetchMerge(item.Key)
		}
		if err := p.batch.Reads.Check(); err != nil {
			return err
		}
	}
	for ; progress.next < len(m.Items); progress.next++ {
		if err := p.yieldIfFull(); err != nil {
			return err
		}
		item := m.Items[progress.next]
		p.batch.Reads.BeginReads()
		incoming, err := c.decodeItem(item)
		if err != nil {
			return err
		}
		isChanged, err := p.importObject(item, incoming, c.vectorOf(m.Known, item.Key))
		if r, ok := errors.AsType[importItemError](err); ok {
			progress.refusal = r.error
		} else if err != nil {
			return err
		}
		if isChanged {
			progress.answer.Changed++
		}
	}
	return p.respond(progress.answer, progress.refusal)
}

// importProgress records how much of an Import has been handled, so that it can resume after a disk
// read or a full batch.
type importProgress struct {
	next    int // index in Import.Items
	answer  replica.TransferAnswer
	refusal error
}

// importItemError is the error for one object of an imported page. The page fails only after its
// other objects have been merged, because those may be deletions that free space on a full disk.
type importItemError struct{ error }

// importObject merges the object of an item. It also drops the local siblings that the sending site
// once merged (sourceKnown) but no longer has. In this way a site learns of a deletion whose
// tombstone is long gone.
func (p *partition) importObject(
	item replica.Item, incoming causal.Object, sourceKnown causal.Vector,
) (isChanged bool, _ error) {
	s, err := p.batch.Load(item.Key)
	if err != nil {
		return false, err
	}
	if s.Object.Live() && p.view.IsIncrement(item.Key) {
		if _, atAll, err := p.counters.IsFolded(s); err != nil {
			return false, err
		} else if !atAll {
			// Keep the increment even if the other site has removed it, because an owner at this
			// site may not have added it to the counter's sum yet.
			sourceKnown = nil
		}
	}
	isStaleHere := refutes(sourceKnown, incoming, s.Object)
	isStaleThere := refutes(p.history.Known(item.Key), s.Object, incoming)
	if vouched := incoming.Vouch(sourceKnown, s.Object); !vouched.Context.Equal(incoming.Context) {
		incoming, item.Object = vouched, nil
	}
	merged, outcome := causal.MergeOutcome(s.Object, incoming)
	if outcome == causal.Unchanged {
		return false, nil // skip p.merge, which might shorten the causal context of an otherwise unchanged object
	}
	if err := cmp.Or(p.view.CheckSpace(!incoming.Live()), p.x.checkSweep(s, incoming)); err != nil {
		return false, importItemError{err}
	}
	if isStaleThere && len(s.Encoded) == 0 {
		if err := p.trees.CheckNoneLost(); err != nil {
			return false, err
		}
	}
	isOverruled := p.x.isOverruledLate(item.Key, merged)
	p.objects.prefetchMerge(item.Key)
	if isStaleHere || isStaleThere || isOverruled {
		p.objects.prefetchRepublish(item.Key)
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return false, err
	}
	if isStaleHere {
		// The merge removes a value without leaving a tombstone, as the drop of a bucket does.
		// Record that only the version vector can now show other owners that the value is deleted.
		p.history.MarkDrop(p.view.Types[item.Key.Type].Class)
	}
	if isOverruled {
		incoming, item.Object = merged.Without(func(v causal.Sibling) bool { return !v.Tombstone }), nil
	}
	isChanged, err = p.merge(s, incoming, item.Object)
	if err == nil && (isStaleHere || isStaleThere || isOverruled) {
		err = p.objects.republish(item.Key)
	}
	return isChanged, err
}

// isOverruledLate reports whether the values of o lose, by last-write-wins, against a tombstone
// that is so old that a third site may have forgotten it. The vnode must not pass such values on:
// that site would accept them, undoing the deletion.
func (x *Executor) isOverruledLate(k replica.Key, o causal.Object) bool {
	if !x.view.Types[k.Type].LastWriteWins || len(o.Siblings) < 2 || !o.Live() {
		return false
	}
	winner := o.Winner()
	// Assume the shortest feed retention that a site may have. Only simulations configure less than
	// FeedRetentionMin.
	shortest := min(replica.FeedRetentionMin, x.view.Types[k.Type].Feed.Retention)
	return winner.Tombstone && x.view.TimeReached.Sub(winner.Time.Time()) > shortest
}

// decodeItem decodes an object that another site has sent. It returns an error if the object is
// invalid, or if its key is not in the cell c.
func (c replicationCell) decodeItem(item replica.Item) (o causal.Object, err error) {
	if k := item.Key; k.Type != c.Type || k.Bucket == "" || !c.Has(c.p.view.Hash(k)) {
		return o, replica.Invalid("items", "the other site has sent a key that is not in cell %d of bucket type %q",
			c.Index, c.Type)
	}
	if len(item.Object) == 0 {
		return o, nil
	}
	o, err = decodeSent(item.Object)
	if err == nil && (records.HasApart(o) || slices.ContainsFunc(o.Context, history.IsReserved)) {
		err = replica.Invalid("items",
			"can't import an object from the other site: it lacks its values, or belongs to a strict key")
	}
	return o, err
}

// checkVectors returns an error if the version vectors that another site has sent can't be valid
// for the cell c.
func (c replicationCell) checkVectors(vectors replica.CellVectors) error {
	hasReserved := func(v causal.Vector) bool { return slices.ContainsFunc(v, history.IsReserved) }
	if !vectors.FitsInto(c.Count) || slices.ContainsFunc(vectors, hasReserved) {
		return replica.Invalid("known", "the other site has sent invalid version vectors for replication cell %d of %d",
			c.Index, c.Count)
	}
	return nil
}

// adopt runs after another site has sent all its changes to m.Cell, a subset of the partition's
// keys. It records that, for those keys only, the vnode has now merged all writes that the version
// vectors in m.Goal cover.
func (p *partition) adopt(m replica.AdoptGoal) error {
	c, err := p.openCell(m.Cell, m.Incarnation)
	if err != nil {
		return err
	}
	if err := c.checkVectors(m.Goal); err != nil {
		return err
	}
	if m.Incarnation != 0 {
		for _, goal := range m.Goal {
			p.history.CheckDots(goal)
		}
		var none replica.CellVectors
		p.addImported(replica.Imported{
			Type: c.Type, Class: p.view.Types[c.Type].Class,
			Writes:   none.JoinPart(c.part, c.parts, m.Goal),
			Compared: none.JoinPart(c.part, c.parts, replica.CellVectors{m.Compared}),
		})
	}
	compared := p.history.Imported().Of(c.Type).Compared.Part(c.part, c.parts).Common()
	p.answerAfterAll(replica.AdoptGoalAnswer{Known: c.known(), Incarnation: p.ownership.incarnation, Compared: compared})
	return nil
}

// siteSkewMax is how far another site's clock may be ahead before this site refuses its deletions of expired values.
const siteSkewMax = 5 * time.Minute

// checkSweep returns an error if another site's object (incoming) deletes a stored value as
// expired, although that value has not expired here. That happens if the other site's clock is far
// ahead.
func (x *Executor) checkSweep(s records.StoredObject, incoming causal.Object) error {
	soon := x.view.TimeOfDay.Add(siteSkewMax)
	isReplacedEarly := func(v causal.Sibling) bool {
		return !v.Tombstone && v.Expiry > soon.UnixMilli() && incoming.Context.Covers(v.Dot)
	}
	for _, d := range incoming.Siblings {
		// Recognize the tombstone of an expired value: its expiry lies before its timestamp. That
		// is never so for a client's deletion.
		at := d.Time.Time()
		if d.Tombstone && d.Expiry != 0 && d.Expiry < at.UnixMilli() && at.After(soon) && !incoming.Live() &&
			slices.ContainsFunc(s.Object.Siblings, isReplacedEarly) {
			return replica.Errorf(replica.KindPrecondition,
				"another site deleted values as expired when its clock showed %s, which is in the future here: see \"A wrong clock\" in docs/sites.md",
				at.Format(time.RFC3339))
		}
	}
	return nil
}
