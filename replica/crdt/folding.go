package crdt

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// Folding compacts a counter: it adds the old records of exactly-once increments into a single
// total, the folded sum. The caller passes the records to Add in name order, including tombstones,
// and then stores the Result.
type Folding struct {
	known  causal.Vector
	closed int64
	left   int
	// stored holds the siblings of the previous sum, and storedUpTo is the request time of that sum's
	// last increment.
	stored     []causal.Sibling
	storedUpTo int64

	// The field read totals the previously compacted sum and the increments passed to Add so far. The
	// field last is the request time of the latest of those increments.
	read Records
	last int64
	// The field next holds the new per-actor totals while they are being built. They claim to include
	// all increments up to some request time, so they are valid only once Add has seen all of those.
	next actorShares
	// removals holds, by actor, the increments that were removed but are still included in f.next.
	removals map[causal.Actor]incrementTotal

	// The field reached is the last complete snapshot of f.next. The field sum is the total of the
	// counter's records up to that snapshot.
	reached actorShares
	sum     FoldedUp
	isEmpty bool
}

// NewFolding starts compacting a counter's exactly-once increments. Its arguments are:
//   - sum: the siblings that hold the previously compacted total.
//   - known: only increments whose dots it covers are compacted. The caller must have merged all
//     writes that it covers.
//   - closed: only increments whose requests began at or before this time are compacted.
//   - limit: roughly the most increments to compact.
func NewFolding(sum []causal.Sibling, known causal.Vector, closed time.Time, limit int) (*Folding, error) {
	before, err := sharesOf(sum)
	return &Folding{
		known:      known,
		closed:     closed.UnixMilli(),
		left:       limit,
		stored:     sum,
		storedUpTo: before.upTo(),
		read:       Records{folded: before, any: true},
		next:       slices.Clone(before),
		removals:   make(map[causal.Actor]incrementTotal),
	}, err
}

// Add processes the record of one increment, and reports whether the caller should continue with
// the next. The first argument is the record's name within its counter.
func (f *Folding) Add(part string, siblings []causal.Sibling) (goesOn bool, _ error) {
	r, err := recordOf(part, siblings)
	if err != nil {
		return false, err
	}
	if r.requestTime > max(f.last, f.storedUpTo) {
		f.checkpoint()
		if r.requestTime > f.closed || f.left <= 0 {
			return false, nil
		}
	}
	f.last = r.requestTime
	f.read.add(r)
	actor, isAdded, isRemoved := f.read.folded.covering(r)
	if !isAdded && r.requestTime <= f.closed {
		actor, isAdded = f.fold(r)
	}
	if isAdded && r.isRemoved && !isRemoved {
		f.removals[actor] = f.removals[actor].plus(r.amount())
	}
	return true, nil
}

// fold adds the increment r to the per-actor totals in f.next. A retried request may have been
// applied by several actors. Each of them then marks r as compacted, but only the first adds the
// amount, so that r counts once.
func (f *Folding) fold(r incrementRecord) (first causal.Actor, isAdded bool) {
	for _, d := range r.attempts {
		// Each d is one actor's write of this increment. Don't compact it if:
		//   - f.known does not cover d, so the actor's earlier writes may be missing here; or
		//   - another site has already compacted this actor's increments beyond this run's bounds (f.known
		//     for dots, f.closed for request times).
		if m := f.next.of(d.Actor).added; f.known.Get(d.Actor) < max(d.Counter, m.at) || m.upTo > f.closed {
			continue
		}
		i, ok := f.next.find(d.Actor)
		if !ok {
			f.next = slices.Insert(f.next, i, actorShare{actor: d.Actor, from: r.requestTime})
		}
		s := &f.next[i]
		s.from = min(s.from, r.requestTime)
		s.added.upTo = max(s.added.upTo, r.requestTime)
		s.added.at = max(s.added.at, d.Counter)
		if !isAdded {
			first = d.Actor
			isAdded = true
			s.added.incrementTotal = s.added.plus(r.amount())
			f.left--
		}
	}
	return first, isAdded
}

// checkpoint saves the per-actor totals in f.next as the result so far, if their sum fits into an
// int64. Call it only after Add has seen every increment up to the latest request time in f.next.
func (f *Folding) checkpoint() {
	for i := range f.next {
		s := &f.next[i]
		if f.removals[s.actor].count > 0 && f.removals[s.actor] == s.added.minus(s.removed.incrementTotal) {
			// All of this actor's folded increments are removed, so their tombstones can be discarded.
			s.removed = s.added
			delete(f.removals, s.actor)
		}
	}
	if upTo, total := f.next.upTo(), f.read.Total(); f.last <= upTo && total.IsInt64() {
		f.reached = slices.Clone(f.next)
		f.sum = FoldedUp{UpTo: time.UnixMilli(upTo), Sum: total.Int64()}
		f.isEmpty = f.read.Empty()
	}
}

// Result returns the value and the metadata of the counter's new compacted total, as one sibling
// that replaces all siblings of the old total. The sibling is a tombstone if all its increments are
// removed. The result isNew is false if there is nothing to store.
func (f *Folding) Result() (sum causal.Sibling, isNew bool) {
	f.checkpoint()
	if len(f.reached) == 0 {
		return sum, false
	}
	sum.Meta = f.reached.meta()
	sum.Tombstone = f.isEmpty
	if !f.isEmpty {
		sum.Value = f.sum.Append(nil)
	}
	return sum, len(f.stored) != 1 || !slices.Equal(f.reached, f.read.folded) ||
		!slices.Equal(sum.Value, f.stored[0].Value)
}
