package crdt

import (
	"slices"
	"time"

	"github.com/ringd/ringd/causal"
)

// Folding adds old records of a counter to its folded sum. The caller passes the records to Add in the order of their
// names, tombstones included, and then stores the Result.
type Folding struct {
	known  causal.Vector
	closed int64
	left   int
	// stored has the siblings of the sum before, and storedUpTo is when its last increment was drawn.
	stored     []causal.Sibling
	storedUpTo int64

	// read has the sum before, and the records so far. The last of these was drawn at last.
	read Records
	last int64
	// next has the new shares. They lack some of the increments that they cover until all records up to their time are added.
	next shares
	// removals has the removed increments that each share of next still counts.
	removals map[causal.Actor]amount

	// reached has the last complete state of next, and sum what the counter's records come to up to its time.
	reached shares
	sum     FoldedUp
	isEmpty bool
}

// NewFolding begins to fold about limit records into the sum with the given siblings. It folds only records that were drawn
// up to closed, and whose dots known covers. The caller must have merged all writes that known covers.
func NewFolding(sum []causal.Sibling, known causal.Vector, closed time.Time, limit int) (*Folding, error) {
	before, err := sharesOf(sum)
	return &Folding{
		known: known, closed: closed.UnixMilli(), left: limit, stored: sum, storedUpTo: before.upTo(),
		read: Records{folded: before, any: true}, next: slices.Clone(before), removals: make(map[causal.Actor]amount),
	}, err
}

// Add takes a record, and reports whether the folding wants the next one. Part is the record's name within its counter.
func (f *Folding) Add(part string, siblings []causal.Sibling) (goesOn bool, _ error) {
	r, err := recordOf(part, siblings)
	if err != nil {
		return false, err
	}
	if r.drawn > max(f.last, f.storedUpTo) {
		if f.reach(); r.drawn > f.closed || f.left <= 0 {
			return false, nil
		}
	}
	f.last = r.drawn
	f.read.add(r)
	actor, isAdded, isRemoved := f.read.folded.covering(r)
	if !isAdded && r.drawn <= f.closed {
		actor, isAdded = f.fold(r)
	}
	if isAdded && r.isRemoved && !isRemoved {
		f.removals[actor] = f.removals[actor].plus(r.amount())
	}
	return true, nil
}

// fold has the shares of all attempts of r cover them, and adds the amount to the first of these shares.
func (f *Folding) fold(r record) (first causal.Actor, isAdded bool) {
	for _, d := range r.attempts {
		// Another site may have folded further than this one knows, or has closed.
		if m := f.next.of(d.Actor).added; f.known.Get(d.Actor) < max(d.Counter, m.at) || m.upTo > f.closed {
			continue
		}
		i, ok := f.next.find(d.Actor)
		if !ok {
			f.next = slices.Insert(f.next, i, share{actor: d.Actor, from: r.drawn})
		}
		s := &f.next[i]
		s.from, s.added.upTo, s.added.at = min(s.from, r.drawn), max(s.added.upTo, r.drawn), max(s.added.at, d.Counter)
		if !isAdded {
			first, isAdded, s.added.amount = d.Actor, true, s.added.plus(r.amount())
			f.left--
		}
	}
	return first, isAdded
}

// reach is called when next has all increments that it covers. It keeps that state, if the sum fits into an int64.
func (f *Folding) reach() {
	for i := range f.next {
		if s := &f.next[i]; f.removals[s.actor].count > 0 && f.removals[s.actor] == s.added.minus(s.removed.amount) {
			s.removed = s.added // so the tombstones of its records can go
			delete(f.removals, s.actor)
		}
	}
	if upTo, total := f.next.upTo(), f.read.Total(); f.last <= upTo && total.IsInt64() {
		f.reached, f.sum, f.isEmpty = slices.Clone(f.next), FoldedUp{UpTo: time.UnixMilli(upTo), Sum: total.Int64()}, f.read.Empty()
	}
}

// Result returns the value and the metadata of the sibling that replaces all siblings of the sum. The sibling is a tombstone
// if all its increments are removed. IsNew is false if there is nothing to store.
func (f *Folding) Result() (sum causal.Sibling, isNew bool) {
	if f.reach(); len(f.reached) == 0 {
		return sum, false
	}
	if sum.Meta, sum.Tombstone = f.reached.meta(), f.isEmpty; !f.isEmpty {
		sum.Value = f.sum.Append(nil)
	}
	return sum, len(f.stored) != 1 || !slices.Equal(f.reached, f.read.folded) || !slices.Equal(sum.Value, f.stored[0].Value)
}
