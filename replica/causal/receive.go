package causal

import "slices"

// Receive merges an incoming object into the first argument, the object that a vnode stores for the
// key.
//
// The seen vector covers only writes that the vnode has merged. So if it covers an incoming sibling
// that the vnode lacks, the sibling was overwritten or deleted, and Receive drops it. This works
// even if the vnode no longer has a record of the key. The seen vector is the node clock of
// DottedDB (Goncalves et al., "DottedDB: Anti-Entropy without Merkle Trees, Deletes without
// Tombstones", SRDS 2017). It does not become part of the result.
//
// The outcome is as in MergeOutcome, with one exception. If Receive dropped incoming siblings, it
// returns Merged in place of Replaced, because the result then differs from the incoming object.
//
// If the result has no siblings and the seen vector covers its context, the vnode need not store
// it.
//
// A context may be shortened: the function Shed removes entries that all owners know. If either of
// the two objects was shortened in this way, Receive does not bring the removed entries back.
func Receive(have Object, seen Vector, incoming Object) (Object, Outcome) {
	if areRegisters(have, incoming) {
		return receiveRegister(have, seen, incoming)
	}
	out, outcome := ReceiveWhole(have, seen, incoming)
	return chooseContext(have, incoming, out, seen, outcome)
}

// ReceiveWhole is like Receive, but gives a merged object the union of the two version vectors,
// including the entries that Shed has pruned from one of them. "Whole" refers to the version
// vector, not to the values.
func ReceiveWhole(have Object, seen Vector, incoming Object) (Object, Outcome) {
	if areRegisters(have, incoming) {
		return receiveRegister(have, seen, incoming)
	}
	dropped := 0
	for i := range incoming.Siblings {
		if isGone(have, seen, incoming.Siblings[i].Dot) {
			dropped++
		}
	}
	if dropped == 0 && (len(incoming.Siblings) > 0 || len(have.Context) > 0) {
		return MergeOutcome(have, incoming)
	}
	kept := Object{
		Context:  incoming.Context,
		Spent:    incoming.Spent,
		Siblings: make([]Sibling, 0, len(incoming.Siblings)-dropped),
	}
	for _, s := range incoming.Siblings {
		if !isGone(have, seen, s.Dot) {
			kept.Siblings = append(kept.Siblings, s)
		}
	}
	if len(have.Context) == 0 && len(kept.Siblings) == 0 && seen.Dominates(kept.Context) {
		return have, Unchanged
	}
	out, outcome := MergeOutcome(have, kept)
	if outcome == Replaced && dropped > 0 {
		outcome = Merged
	}
	return out, outcome
}

// isGone reports whether the write d was overwritten or deleted: the vnode's seen vector covers d,
// but its stored object has no sibling with that dot.
func isGone(have Object, seen Vector, d Dot) bool { return seen.Covers(d) && !have.HasDot(d) }

// Vouch extends the context of o so that the vnode to which o is sent drops its obsolete siblings.
// The argument seen covers the writes that the sender has merged, and other is the receiver's
// object. A sibling of other is obsolete if seen covers it but o lacks it: it was overwritten or
// deleted. If neither side has a value, o is returned unchanged, since both will remove their
// tombstones.
//
// Vouch also returns o unchanged if o belongs to a strict key and [Object.MustBeKept] is true.
// Paxos ballots alone decide which of two such objects wins.
func (o Object) Vouch(seen Vector, other Object) Object {
	if !o.MustBeKept() && !other.MustBeKept() {
		return o
	}
	if o.IsRegister() && o.MustBeKept() {
		return o
	}
	for _, s := range other.Siblings {
		if isGone(o, seen, s.Dot) {
			o.Context = o.Context.With(s.Dot)
		}
	}
	return o
}

// Forgettable reports whether a vnode with the given seen vector may discard o, because o has no
// value and the vector covers every deleted write. The ids in o.Spent are not considered.
func (o Object) Forgettable(seen Vector) bool { return !o.MustBeKept() && seen.Dominates(o.ToForget()) }

// WithValuesOf returns o with its omitted values (Sibling.Apart) filled in from the other object,
// where that object has them.
func (o Object) WithValuesOf(other Object) Object {
	cloned := false
	pairs(o.Siblings, other.Siblings, func(x, y *Sibling) {
		if x == nil || y == nil || !x.Apart || y.Apart {
			return
		}
		if !cloned {
			o.Siblings = slices.Clone(o.Siblings)
			cloned = true
		}
		i, _ := slices.BinarySearchFunc(o.Siblings, x.Dot, func(s Sibling, d Dot) int { return s.Dot.Compare(d) })
		o.Siblings[i].Apart = false
		o.Siblings[i].Value = y.Value
	})
	return o
}

// Header returns the head of o: the object without its values, which are marked with Sibling.Apart.
// The head is enough to compare objects.
func (o Object) Header() Object {
	out := Object{Context: o.Context, Siblings: slices.Clone(o.Siblings), Spent: o.Spent}
	for i := range out.Siblings {
		if s := &out.Siblings[i]; !s.Tombstone {
			s.Apart = true
			s.Value = nil
		}
	}
	if s := out.State(); s != nil && s.State.Staged != nil {
		s.State = new(*s.State)
		s.State.Staged = nil
	}
	return out
}

// HasDot reports whether a sibling of o has the dot d.
func (o Object) HasDot(d Dot) bool {
	return slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return s.Dot == d })
}
