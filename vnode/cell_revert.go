package vnode

import (
	"cmp"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/records"
)

// revert undoes this site's writes that another site (the source) lacks, by replacing the objects
// of the affected keys with the source's.
//
// A merge can't do that, because it never brings back a value that was replaced here. For the same
// reason, merging with an owner that still has the local write would undo the revert, so the
// request must go to all owners.
func (p *partition) revert(m replica.Revert) error {
	c, err := p.openCell(m.Cell, 0)
	if err != nil {
		return err
	}
	if err := cmp.Or(c.checkVectors(m.Known), c.checkVectors(m.Held)); err != nil {
		return err
	}
	if t := p.view.Types[c.Type]; !m.DryRun && t.IsCounter && !t.HomeElsewhere {
		// This site is the counters' home: it compacts the source site's increments into totals, and then
		// removes the increments. Reverting the totals would lose those increments.
		return replica.Errorf(replica.KindPrecondition,
			"reverting would lose increments, because the receiving site is the home of the counters of bucket type %q: link the type both ways instead", c.Type)
	}
	listed := make(map[replica.Entry]bool, len(m.Listed))
	for _, e := range m.Listed {
		listed[e] = true
	}
	progress := progressOf[revertProgress](p)
	for _, item := range m.Items[progress.next:] {
		p.objects.prefetchMerge(item.Key)
		p.objects.prefetchRepublish(item.Key)
	}
	if err := p.batch.Reads.EndReads(); err != nil {
		return err
	}
	answer := &progress.answer
	if progress.next == 0 {
		answer.Known = c.known()
	}
	for ; progress.next < len(m.Items); progress.next++ {
		if err := p.yieldIfFull(); err != nil {
			return err
		}
		item := m.Items[progress.next]
		theirs, err := c.decodeItem(item)
		if err != nil {
			return err
		}
		s, err := p.batch.Load(item.Key)
		if err != nil {
			return err
		}
		wasListed := listed[replica.Entry{Key: s.Key, Version: siblingsVersion(s.Object)}]
		d, diverges := p.divergence(s, theirs, c.vectorOf(m.Known, item.Key), c.vectorOf(m.Held, item.Key), wasListed)
		if !diverges {
			continue
		}
		answer.Keys = append(answer.Keys, d)
		if !m.DryRun && !d.IsForeign {
			if err := p.replaceWith(s, theirs); err != nil {
				return err
			}
		}
	}
	p.answerAfterAll(*answer)
	return nil
}

// revertProgress records how much of a Revert earlier steps have handled.
type revertProgress struct {
	next   int // index in Revert.Items
	answer replica.RevertAnswer
}

// divergence reports whether a revert has anything to undo in the local object s: that is, whether
// merging s would change the source site's object (theirs). It ignores expired values, and writes
// that may have come from the source after the source read its object. The flag wasListed is true
// if this site had s before that read.
func (p *partition) divergence(
	s records.StoredObject, theirs causal.Object, sourceKnown, held causal.Vector, wasListed bool,
) (_ replica.Divergence, diverges bool) {
	d := replica.Divergence{Key: s.Key, Effect: replica.EffectChanges}
	imported := p.history.ImportedOf(s.Key)
	if p.view.IsIncrement(s.Key) && len(s.Encoded) == 0 {
		return d, false // the increment has not arrived yet, or was folded into the counter's sum
	}
	// Replacing the local object also undoes the writes that its siblings overwrote, so check its whole
	// causal context.
	undone := s.Object.Context
	if refutes(p.history.Known(s.Key), s.Object, theirs) {
		undone = undone.Join(imported) // a deletion left no tombstone here, and may be any write from another site
	}
	for _, last := range undone {
		switch dot := causal.Dot(last); {
		case sourceKnown.Covers(dot) || theirs.Context.Covers(dot):
		case !held.Covers(dot) && wasListed && !p.history.Seen().Covers(dot):
			// The write came from another site. Don't wait for the source to confirm it: a source
			// that has lost the write never will.
			d.IsForeign = true
		case !held.Covers(dot):
			return d, false
		case imported.Covers(dot) && !p.history.Seen().Covers(dot): // imported may cover local writes too
			d.IsForeign = true
		}
	}
	merged, _ := causal.ReceiveWhole(theirs, sourceKnown, s.Object.Vouch(p.history.Known(s.Key), theirs))
	t, now := p.view.BucketTypes[s.Key.Type], p.view.TimeOfDay.UnixMilli()
	switch was, is := t.Shown(theirs, now).Live(), t.Shown(merged, now).Live(); {
	case t.LastWriteWins && !was && !is:
		return d, false // the key reads as deleted either way, and a site may drop the losing values
	case !is:
		d.Effect = replica.EffectDeletes
	case !was:
		d.Effect = replica.EffectAdds
	}
	return d, !slices.Equal(effectiveDots(theirs, now), effectiveDots(merged, now))
}

// effectiveDots returns the dots (write ids) of o's unexpired siblings. It returns nil if they are
// all tombstones without a counter amount, because each site purges such tombstones on its own
// schedule.
func effectiveDots(o causal.Object, now int64) (dots []causal.Dot) {
	hasValue := crdt.HasRemoval(o)
	for _, s := range o.Siblings {
		if !s.Expired(now) {
			dots, hasValue = append(dots, s.Dot), hasValue || !s.Tombstone || s.ValueSize > 0
		}
	}
	if !hasValue {
		return nil
	}
	return dots
}

// replaceWith replaces s with an object from another site, and publishes the change to feeds and
// linked sites.
func (p *partition) replaceWith(s records.StoredObject, theirs causal.Object) error {
	if err := p.view.CheckSpace(!theirs.Live()); err != nil {
		return err
	}
	p.history.CheckDots(theirs.Context)
	p.history.MarkDrop(p.view.Types[s.Key.Type].Class)
	if err := p.objects.save(s, theirs, nil); err != nil {
		return err
	}
	return p.objects.republish(s.Key)
}
