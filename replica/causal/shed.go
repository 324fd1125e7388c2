package causal

import (
	"cmp"
	"slices"
)

// Past describes what a vnode stored of a key at an earlier time.
type Past struct {
	// Siblings are the dots of the siblings that the key had.
	Siblings []Dot
	// Merged covers all writes that the vnode had merged at that time. Any covered write of the key
	// that is not in Siblings had already been replaced.
	Merged Vector
}

// PastOf returns a snapshot of o at a vnode with the given seen vector.
func PastOf(o Object, seen Vector) Past {
	p := Past{Siblings: make([]Dot, len(o.Siblings)), Merged: o.Context.Join(seen)}
	for i := range o.Siblings {
		p.Siblings[i] = o.Siblings[i].Dot
	}
	return p
}

// IsCovered reports whether the given vector covers all dots in p.Siblings.
func (p Past) IsCovered(seen Vector) bool {
	return !slices.ContainsFunc(p.Siblings, func(d Dot) bool { return !seen.Covers(d) })
}

// Shed prunes the context of a newly written object, removing the entries that no owner needs any
// more. Without pruning, a key's context would keep an entry for every actor that ever wrote it.
//
// The arguments before and after are the coordinator's replica before and after the write, and past
// is an earlier snapshot of that replica. The vector known covers the writes that every owner has
// merged.
//
// An entry of a context tells an owner that a write was replaced. An owner that has merged a write
// also knows every write that this write replaced, directly or indirectly. So once all owners have
// merged the siblings in the snapshot, they know all writes that had been replaced by then, and need no
// entries for them. If a late copy of such a write arrives, the owner drops it, because its vnode
// has seen the write and does not store it (see Receive).
func Shed(past Past, before, after Object, known Vector) Object {
	if !past.IsCovered(known) {
		return after
	}
	isOf := func(a Actor) func(Sibling) bool { return func(s Sibling) bool { return s.Dot.Actor == a } }
	context := make(Vector, 0, len(after.Context))
	for _, e := range after.Context {
		// Keep the entries for the siblings in the earlier snapshot and for those that this write replaces,
		// because other owners may still store them.
		if !known.Covers(Dot(e)) || !past.Merged.Covers(Dot(e)) ||
			slices.ContainsFunc(past.Siblings, func(d Dot) bool { return d.Actor == e.Actor }) ||
			slices.ContainsFunc(before.Siblings, isOf(e.Actor)) || slices.ContainsFunc(after.Siblings, isOf(e.Actor)) {
			context = append(context, e)
		}
	}
	after.Context = context
	return after
}

// chooseContext keeps a merge from bringing back the context entries that Shed has pruned, so that
// all owners converge on the same pruned context. It gives the merged object the context of the
// stored or the incoming object, if either is sufficient, and adjusts the outcome to match.
//
// One side's context is sufficient if that side has all siblings of the merged object, and the seen
// vector covers the entries that Shed has pruned from it. If both are sufficient, compareContexts
// breaks the tie. The choice does not depend on Object.Spent, because anti-entropy ignores that
// field.
func chooseContext(have, incoming, merged Object, seen Vector, outcome Outcome) (Object, Outcome) {
	if have.Context.Equal(incoming.Context) {
		return merged, outcome
	}
	isEnough := func(o Object) bool {
		same := func(a, b Sibling) bool { return a.Dot == b.Dot }
		return slices.EqualFunc(o.Siblings, merged.Siblings, same) && o.Context.Join(seen).Dominates(merged.Context)
	}
	keep, take := isEnough(have), isEnough(incoming)
	if keep && take {
		keep = compareContexts(have.Context, incoming.Context) < 0
		take = !keep
	}
	switch {
	case keep:
		merged.Context = have.Context
		if slices.Equal(have.Spent, merged.Spent) {
			return merged, Unchanged
		}
		return merged, Merged
	case take && outcome != Replaced:
		merged.Context = incoming.Context
		return merged, Merged
	}
	return merged, outcome
}

// compareContexts orders contexts by their length, then by their entries.
func compareContexts(a, b Vector) int {
	return cmp.Or(cmp.Compare(len(a), len(b)), slices.CompareFunc(a, b, func(x, y Entry) int {
		return Dot(x).Compare(Dot(y))
	}))
}
