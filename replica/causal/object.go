package causal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Write returns o with the new sibling s, which a client wrote with the context ctx. Siblings that
// ctx covers are replaced, and others stay beside s. The dot of s must be new.
func Write(o Object, ctx Context, s Sibling) Object {
	stay := 0
	for i := range o.Siblings {
		if !ctx.Covers(o.Siblings[i].Dot) {
			stay++
		}
	}
	out := Object{
		Context:  o.Context.Join(ctx.Seen).With(s.Dot),
		Siblings: make([]Sibling, 0, stay+1),
		Spent:    o.Spent,
	}
	placed := false
	for i := range o.Siblings {
		old := &o.Siblings[i]
		if ctx.Covers(old.Dot) {
			if old.Once {
				out.Spent = spend(slices.Clone(out.Spent), old)
			}
			continue
		}
		if !placed && s.Dot.Compare(old.Dot) < 0 {
			out.Siblings = append(out.Siblings, s)
			placed = true
		}
		out.Siblings = append(out.Siblings, *old)
	}
	if !placed {
		out.Siblings = append(out.Siblings, s)
	}
	return out.withoutVoid()
}

// WithoutTombstones returns o without its tombstones. A put replaces them even if its client has
// not seen them: they hold no value, and the context still covers what they deleted.
func (o Object) WithoutTombstones() Object {
	return o.Without(func(s Sibling) bool { return s.Tombstone })
}

// Without returns o without the siblings for which isReplaced returns true. It lets a write replace
// siblings that its context does not cover.
func (o Object) Without(isReplaced func(Sibling) bool) Object {
	if !slices.ContainsFunc(o.Siblings, isReplaced) {
		return o
	}
	out := Object{Context: o.Context, Spent: o.Spent}
	for i := range o.Siblings {
		s := &o.Siblings[i]
		if !isReplaced(*s) {
			out.Siblings = append(out.Siblings, *s)
		} else if s.Once {
			out.Spent = spend(slices.Clone(out.Spent), s)
		}
	}
	return out
}

// Live reports whether o has a value that is not a tombstone.
func (o Object) Live() bool {
	return slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return !s.Tombstone })
}

// IsTombstone reports whether o was deleted: it has siblings, and all of them are tombstones. A key
// that was never written is neither live nor a tombstone.
func (o Object) IsTombstone() bool { return len(o.Siblings) > 0 && !o.Live() }

// HasRequest reports whether o has siblings, including tombstones, with the given request id, and
// returns the smallest of their dots. It reports false for the zero id, and for a request whose
// siblings were replaced.
func (o Object) HasRequest(request RequestID) (Dot, bool) {
	if request == (RequestID{}) {
		return Dot{}, false
	}
	for _, s := range o.Siblings {
		if s.Request == request {
			return s.Dot, true
		}
	}
	return Dot{}, false
}

// IsExactlyOnce reports whether o records the request as exactly-once: its id is in o.Spent, or it
// has a sibling with Once set.
func (o Object) IsExactlyOnce(request RequestID) bool {
	return o.IsSpent(request) ||
		slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return s.Once && s.Request == request })
}

// Digest returns a hash of the context and of the siblings' dots (xxh64). Equal objects have the
// same digest. Two different objects have the same one with a probability of 2^-64.
func (o Object) Digest() uint64 {
	var space [256]byte
	b := AppendVector(space[:0], o.Context)
	for _, s := range o.Siblings {
		b = appendDigested(b, s.Dot)
	}
	return xxhash.Sum64(b)
}

// appendDigested appends a sibling's dot to the input of the digest's hash.
func appendDigested(b []byte, d Dot) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(d.Actor)), d.Counter)
}

// Check returns an error if the invariants of Object don't hold.
func (o Object) Check() error {
	if err := o.Context.Check(); err != nil {
		return err
	}
	for i := range o.Siblings {
		if i > 0 && o.Siblings[i-1].Dot.Compare(o.Siblings[i].Dot) >= 0 {
			return fmt.Errorf("object: siblings out of order at dot %v", o.Siblings[i].Dot)
		}
		if err := o.Siblings[i].check(o.Context); err != nil {
			return err
		}
		if o.Siblings[i].Once && o.IsSpent(o.Siblings[i].Request) {
			return fmt.Errorf("object: sibling %v should have been dropped: it duplicates an exactly-once write that was already replaced",
				o.Siblings[i].Dot)
		}
	}
	for i := 1; i < len(o.Spent); i++ {
		if compareRequests(o.Spent[i-1], o.Spent[i]) >= 0 {
			return errors.New("object: the request ids of replaced exactly-once writes are out of order")
		}
	}
	return o.checkState()
}

func (s *Sibling) check(ctx Vector) error {
	switch {
	case s.Dot.Actor == 0 || s.Dot.Counter == 0:
		return errors.New("object: a sibling has no dot (write id)")
	case !ctx.Covers(s.Dot):
		return fmt.Errorf("object: the version vector does not cover its sibling %v", s.Dot)
	case s.Apart && (s.Tombstone || s.Value != nil):
		return fmt.Errorf("object: sibling %v is marked as stored separately, but is a tombstone or has an inline value", s.Dot)
	case !s.Apart && s.ValueSize != len(s.Value):
		return fmt.Errorf("object: sibling %v has a value of %d bytes, but its ValueSize is %d",
			s.Dot, len(s.Value), s.ValueSize)
	case s.ValueSize < 0 || s.ValueSize > valueSizeMax:
		return fmt.Errorf("object: sibling %v has the invalid value size %d", s.Dot, s.ValueSize)
	case s.Once && s.Request == RequestID{}:
		return fmt.Errorf("object: sibling %v is marked exactly-once, but has no request id", s.Dot)
	case s.Expiry < 0:
		return fmt.Errorf("object: sibling %v has the negative expiry %d", s.Dot, s.Expiry)
	}
	for i := 1; i < len(s.Meta); i++ {
		if s.Meta[i-1].Key >= s.Meta[i].Key {
			return fmt.Errorf("object: metadata of %v out of order", s.Dot)
		}
	}
	return nil
}
