package causal

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Compare orders dots by actor, then counter.
func (d Dot) Compare(other Dot) int {
	if c := cmp.Compare(d.Actor, other.Actor); c != 0 {
		return c
	}
	return cmp.Compare(d.Counter, other.Counter)
}

// String returns "actor:counter", the actor in hex.
func (d Dot) String() string { return fmt.Sprintf("%x:%d", uint64(d.Actor), d.Counter) }

// Get returns the highest counter of actor that v covers, or zero.
func (v Vector) Get(actor Actor) uint64 {
	// Vectors are short, so a linear search is fastest.
	for _, e := range v {
		if e.Actor == actor {
			return e.Counter
		}
	}
	return 0
}

// Covers reports whether v covers d, a dot with a counter of at least 1.
func (v Vector) Covers(d Dot) bool { return v.Get(d.Actor) >= d.Counter }

// Clone returns a copy that shares no memory with v.
func (v Vector) Clone() Vector { return slices.Clone(v) }

// Equal reports whether v and other cover the same dots.
func (v Vector) Equal(other Vector) bool { return slices.Equal(v, other) }

// Dominates reports whether v covers everything that other covers.
func (v Vector) Dominates(other Vector) bool {
	i := 0
	for _, e := range other {
		for i < len(v) && v[i].Actor < e.Actor {
			i++
		}
		if i == len(v) || v[i].Actor != e.Actor || v[i].Counter < e.Counter {
			return false
		}
	}
	return true
}

// Order is how two vectors relate.
type Order uint8

// The ways in which two vectors relate.
const (
	Equal Order = iota
	Before
	After
	Concurrent
)

// Compare returns how v relates to other.
func (v Vector) Compare(other Vector) Order {
	more, less := v.Dominates(other), other.Dominates(v)
	switch {
	case more && less:
		return Equal
	case more:
		return After
	case less:
		return Before
	}
	return Concurrent
}

// Join returns the vector that covers exactly the dots that v or other covers. The result may share
// memory with either of them.
func (v Vector) Join(other Vector) Vector {
	switch v.Compare(other) {
	case Equal, After:
		return v
	case Before:
		return other
	}
	out := make(Vector, 0, len(v)+len(other))
	i, j := 0, 0
	for i < len(v) && j < len(other) {
		switch a, b := v[i], other[j]; {
		case a.Actor < b.Actor:
			out = append(out, a)
			i++
		case a.Actor > b.Actor:
			out = append(out, b)
			j++
		default:
			out = append(out, Entry{a.Actor, max(a.Counter, b.Counter)})
			i++
			j++
		}
	}
	out = append(out, v[i:]...)
	return append(out, other[j:]...)
}

// Meet returns the vector that covers exactly the dots that both v and other cover.
func (v Vector) Meet(other Vector) Vector {
	var out Vector
	for i, j := 0, 0; i < len(v) && j < len(other); {
		switch a, b := v[i], other[j]; {
		case a.Actor < b.Actor:
			i++
		case a.Actor > b.Actor:
			j++
		default:
			out = append(out, Entry{a.Actor, min(a.Counter, b.Counter)})
			i++
			j++
		}
	}
	return out
}

// With returns v extended to cover d, and thereby all earlier dots of d's actor. The result may
// share memory with v.
func (v Vector) With(d Dot) Vector {
	if v.Covers(d) {
		return v
	}
	i, found := slices.BinarySearchFunc(v, d.Actor, func(e Entry, a Actor) int { return cmp.Compare(e.Actor, a) })
	out := append(make(Vector, 0, len(v)+1), v...)
	if found {
		out[i].Counter = d.Counter
		return out
	}
	return slices.Insert(out, i, Entry(d))
}

// Check returns an error if the invariants of Vector don't hold.
func (v Vector) Check() error {
	for i, e := range v {
		if e.Actor == 0 || e.Counter == 0 {
			return errors.New("vector: an entry has a zero actor or counter")
		}
		if i > 0 && v[i-1].Actor >= e.Actor {
			return errors.New("vector: actors out of order")
		}
	}
	return nil
}
