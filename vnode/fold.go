package vnode

import (
	"math/big"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
)

// foldIncrement adds an old exactly-once increment to its counter's sum, or removes the increment. Increments are
// ordered by the time at which their request ids were drawn. An increment is added, with all earlier ones, once this
// vnode has merged every attempt of all requests up to that time. The increment is removed once every owner has the
// sum. This has nothing to do with causal.Fold, which decides what a read shows.
//
// The sum carries a time, and replaces all increments up to that time, wherever they are still stored. By the time of
// the folding, all owners have the same increments, and would compute the same sum. Only the owner of slot 0 computes
// the sum, and comparisons bring it to the others.
func (p *partition) foldIncrement(class int, s stored) error {
	_, name, err := crdt.CutObject(s.key.Key)
	if err != nil {
		return err
	}
	drawn, closed := crdt.DrawnAt(name), p.closedByAll(class)
	if p.slot.isCopy || drawn.After(closed) {
		return nil // the owners remove increments from copies, too
	}
	folded, err := p.load(foldedKey(s.key))
	if err != nil {
		return err
	}
	whole, err := p.withValues(folded.key, folded.object)
	if err != nil {
		return err
	}
	sum, err := crdt.FoldedSum(whole.Siblings)
	if err != nil {
		return err
	}
	if !drawn.After(sum.UpTo) {
		both := folded.object.Context.Join(s.object.Context)
		if !p.known(s.key).Dominates(s.object.Context) || !p.haveAllSeen(class, s.key, both) {
			return nil
		}
		p.changeEntry(class, s.key, liveEntry(s.object.Digest()), entryState{})
		p.remove(s)
		return nil
	}
	if p.x.types[s.key.Type].homeElsewhere {
		return nil // this site may still lack increments, and a sum without them would replace them
	}
	if slot, isOwner := p.x.ring.SlotOf(p.id, p.x.config.Self); !isOwner || slot != 0 {
		return nil
	}
	next, err := p.foldUpTo(closed, sum, s.key)
	if err != nil || !next.UpTo.After(sum.UpTo) {
		return err
	}
	return p.saveFolded(class, folded, next)
}

// isFoldedAtAll reports whether all owners are known to have a sum that includes the increment k.
func (p *partition) isFoldedAtAll(k replica.Key) bool {
	_, name, err := crdt.CutObject(k.Key)
	if err != nil {
		return false
	}
	folded, err := p.load(foldedKey(k))
	if err != nil {
		return false
	}
	whole, err := p.withValues(folded.key, folded.object)
	if err != nil {
		return false
	}
	sum, err := crdt.FoldedSum(whole.Siblings)
	var dots causal.Vector
	for _, s := range whole.Siblings {
		dots = dots.With(s.Dot)
	}
	return err == nil && !crdt.DrawnAt(name).After(sum.UpTo) && p.haveAllSeen(p.x.types[k.Type].class, k, dots)
}

// foldUpTo adds to sum the increments whose ids were drawn after sum.UpTo, up to the closed time (see once.go). It
// stops early after about Config.FoldedPerStep increments. The result has all increments up to its UpTo, and no later
// ones. Among the times reached, UpTo is the latest at which the sum fits into an int64. The counter is the one that k
// is a part of.
func (p *partition) foldUpTo(closed time.Time, sum crdt.FoldedUp, k replica.Key) (crdt.FoldedUp, error) {
	furthest, total, last := sum, big.NewInt(sum.Sum), sum.UpTo
	reach := func(upTo time.Time) {
		if total.IsInt64() {
			furthest = crdt.FoldedUp{UpTo: upTo, Sum: total.Int64()}
		}
	}
	n, isLast := 0, true
	err := p.scanIncrements(counterOf(k), func(name string, o causal.Object) (bool, error) {
		drawn := crdt.DrawnAt(name)
		switch {
		case !drawn.After(sum.UpTo):
			return true, nil // folded before, and not removed yet
		case drawn.After(closed):
			return false, nil
		case drawn.After(last):
			reach(last)
			if n >= p.x.config.FoldedPerStep {
				isLast = false
				return false, nil
			}
		}
		delta, err := crdt.RecordValue(o.Siblings)
		if err != nil {
			return false, err
		}
		n++
		total.Add(total, big.NewInt(delta))
		last = drawn
		return true, nil
	})
	if isLast {
		reach(closed)
	}
	return furthest, err
}

// saveFolded stores the sum of the folded increments with a dot of its own, as a coordinator would.
func (p *partition) saveFolded(class int, before stored, sum crdt.FoldedUp) error {
	w := replica.Write{Key: before.key, Change: crdt.Assign, Value: sum.Append(nil)}
	ctx := causal.Context{Seen: before.object.Context}
	sibling, _, err := p.newSibling(&p.asOwner, class, before.object, ctx, &replica.Coordinate{Write: w})
	if err != nil {
		return err
	}
	after := causal.Write(before.object.WithoutTombstones(), ctx, sibling)
	return p.save(before, after, causal.AppendObject(nil, after))
}
