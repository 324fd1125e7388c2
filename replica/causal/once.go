package causal

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"
)

// Time returns when the id of an exactly-once request was generated.
func (r RequestID) Time() time.Time {
	var b [8]byte
	copy(b[2:], r[:6])
	return time.UnixMilli(int64(binary.BigEndian.Uint64(b[:])))
}

// NewRequestID returns a request id for the given time. The random bytes distinguish ids of the
// same millisecond.
func NewRequestID(at time.Time, random [10]byte) RequestID {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(at.UnixMilli()))
	var r RequestID
	copy(r[:6], b[2:])
	copy(r[6:], random[:])
	return r
}

// IsSpent reports whether the given exactly-once request wrote a sibling of o that has since been
// replaced.
func (o Object) IsSpent(request RequestID) bool {
	_, found := slices.BinarySearchFunc(o.Spent, request, compareRequests)
	return found
}

// Repeats reports whether the incoming object contains a duplicate of an exactly-once write that o
// already records.
func (o Object) Repeats(incoming Object) bool {
	return slices.ContainsFunc(incoming.Siblings, func(s Sibling) bool {
		if !s.Once {
			return false
		}
		dot, ok := o.HasRequest(s.Request)
		return (ok && dot != s.Dot && !o.HasDot(s.Dot)) || o.IsSpent(s.Request)
	})
}

// MayHaveVoid reports whether o may hold an undetected void sibling: a duplicate of an exactly-once
// write that has since been overwritten. Undetected means that o.Spent lacks its request id.
//
// Assume that X and Y are attempts of one request, and that write Z replaced Y. If o has X and Z
// but never had Y, it can't tell that X is void. Merging o with an older object that has Y drops X.
func (o Object) MayHaveVoid() bool { return len(o.Siblings) > 1 }

// Remembers reports whether o records ids of exactly-once requests that were generated after the given
// time. If o were removed, another attempt of such a request would be applied again.
func (o Object) Remembers(after time.Time) bool {
	return slices.ContainsFunc(o.Spent, func(r RequestID) bool { return r.Time().After(after) }) ||
		slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return s.Once && s.Request.Time().After(after) })
}

// ForgetSpent returns o without the ids in o.Spent that were generated at or before upTo. The
// caller must know that every attempt of these requests is merged in o.
func (o Object) ForgetSpent(upTo time.Time) Object {
	old := func(r RequestID) bool { return !r.Time().After(upTo) }
	if slices.ContainsFunc(o.Spent, old) {
		o.Spent = slices.DeleteFunc(slices.Clone(o.Spent), old)
	}
	return o
}

// WithoutOlder returns o without the siblings that an exactly-once write may replace even though
// its client has not read them. It drops all siblings written before requestTime. It groups the
// others by kind(), and keeps from each group only:
//   - the newest sibling;
//   - the sibling whose request began last;
//   - other attempts of the requests of these two siblings.
//
// Some later siblings must survive, because the write may turn out to be void: if another attempt
// of its request was replaced elsewhere, merging drops the write. Two are enough. Let L be the
// sibling whose request began last. If L is void too, some write Z has replaced another attempt of
// L's request. Z was written after L's request began. That request began last, so Z was also
// written after the requests of all dropped siblings of L's kind began. Z may therefore take the
// place of the dropped siblings.
func (o Object) WithoutOlder(requestTime time.Time, kind func(*Sibling) string) Object {
	newest, last := make(map[string]*Sibling), make(map[string]*Sibling)
	for i := range o.Siblings {
		s := &o.Siblings[i]
		if s.Time.Time().Before(requestTime) {
			continue
		}
		k := kind(s)
		if newest[k] == nil || s.Time >= newest[k].Time {
			newest[k] = s
		}
		if last[k] == nil || s.begun().After(last[k].begun()) {
			last[k] = s
		}
	}
	out := Object{Context: o.Context, Spent: o.Spent}
	for i := range o.Siblings {
		s := &o.Siblings[i]
		if k := kind(s); s.isOf(newest[k]) || s.isOf(last[k]) {
			out.Siblings = append(out.Siblings, *s)
		} else if s.Once {
			out.Spent = spend(slices.Clone(out.Spent), s)
		}
	}
	return out
}

// isOf reports whether s and other are the same sibling, or come from two attempts of the same
// exactly-once request. Such siblings are kept together: if one of them were replaced, the other
// would be dropped as the duplicate of a replaced write.
func (s *Sibling) isOf(other *Sibling) bool {
	if other == nil {
		return false
	}
	isOnce := s.Once || other.Once
	return s == other || (isOnce && s.Request == other.Request)
}

// begun returns when the write began. For an exactly-once write, that is when its request id was
// generated. For any other write, it is the sibling's timestamp.
func (s *Sibling) begun() time.Time {
	if s.Once {
		return s.Request.Time()
	}
	return s.Time.Time()
}

func compareRequests(a, b RequestID) int { return bytes.Compare(a[:], b[:]) }

// spend adds the request id of the replaced sibling s to the sorted list, if s is an exactly-once
// write. It may modify the list in place.
func spend(spent []RequestID, s *Sibling) []RequestID {
	if !s.Once {
		return spent
	}
	i, found := slices.BinarySearchFunc(spent, s.Request, compareRequests)
	if found {
		return spent
	}
	return withoutSuperseded(slices.Insert(spent, i, s.Request))
}

// joinSpent returns the sorted union of the request ids in a and b. Of the ids in one series (see
// series.go), it keeps only the latest.
func joinSpent(a, b []RequestID) []RequestID {
	if len(a) == 0 {
		return b
	}
	if len(b) == 0 {
		return a
	}
	out := append(slices.Clone(a), b...)
	slices.SortFunc(out, compareRequests)
	return withoutSuperseded(slices.Compact(out))
}

// withoutVoid returns o without the siblings whose request id is in o.Spent. They duplicate a write
// that was already replaced. Such a sibling need not have Once set, because a client that resends a
// write marks only the second attempt.
func (o Object) withoutVoid() Object {
	isVoid := func(s Sibling) bool { return o.IsSpent(s.Request) }
	if len(o.Spent) > 0 && slices.ContainsFunc(o.Siblings, isVoid) {
		o.Siblings = slices.DeleteFunc(slices.Clone(o.Siblings), isVoid)
	}
	return o
}
