package causal

import "slices"

// Context.Own is encoded as a Vector, which has only one entry per actor. So any further dots of
// the same actor are listed under an alias: a dot with a made-up actor. A release without aliases
// treats one as a write that it has not received.
//
// Invariant: Context.Own lists an alias only if it also has an entry for the real actor. That is
// how aliases are recognised.

// alias returns d with a made-up actor, derived from its real actor and its counter. This lets
// Context.Own, which has one entry per actor, hold several dots of the same actor. The function is
// its own inverse: alias(alias(d)) == d.
func alias(d Dot) Dot {
	const odd = 0x9e3779b97f4a7c15
	return Dot{Actor: d.Actor ^ Actor(d.Counter*odd), Counter: d.Counter}
}

// lists reports whether d is an entry of c.Own.
func (c Context) lists(d Dot) bool { return c.Own.Get(d.Actor) == d.Counter }

// ownDots returns the dots that c.Own stands for. The dots of each actor are sorted newest first.
func (c Context) ownDots() (dots []Dot) {
	for _, e := range c.Own {
		d := Dot(e)
		if c.Own.Get(alias(d).Actor) != 0 {
			d = alias(d)
		}
		dots = append(dots, d)
	}
	slices.SortFunc(dots, func(a, b Dot) int {
		a.Counter, b.Counter = b.Counter, a.Counter
		return a.Compare(b)
	})
	return dots
}

// WithOwnOf returns c extended by the client's own writes that an earlier context lists
// (Context.Own), up to a total of OwnMax.
//
// Call WithOwnOf on the result of [Context.Wrote] if fewer than a majority of the owners have
// stored the write. The client's next write may reach none of these owners, and must then replace
// the client's earlier values itself.
func (c Context) WithOwnOf(earlier Context) Context {
	for _, d := range earlier.ownDots() {
		if !c.Covers(d) && len(c.Own) < OwnMax {
			c.Own = c.withOwn(d)
		}
	}
	return c
}

// withOwn returns c.Own extended by d, which it must not list yet.
func (c Context) withOwn(d Dot) Vector {
	if c.Own.Get(d.Actor) != 0 {
		d = alias(d)
	}
	if d.Actor == 0 {
		return c.Own
	}
	return c.Own.With(d)
}

// NamesUnknownWrite reports whether c has an own dot that neither c.Seen nor any of the vectors covers.
// An object with these vectors can't record that such a write was replaced.
func (c Context) NamesUnknownWrite(vectors ...Vector) bool {
	for _, d := range c.ownDots() {
		isKnown := c.Seen.Covers(d) || slices.ContainsFunc(vectors, func(v Vector) bool { return v.Covers(d) })
		if !isKnown {
			return true
		}
	}
	return false
}
