package causal

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// This file and Fold define how expiry affects reads. Replicas ignore expiry when they merge or
// compare objects.
//
// Plain values expire independently. In a CRDT, however, the siblings of a part form a single
// value. It expires as if one owner had applied their writes in timestamp order: each write sets
// the expiry of the whole value, and a write to an expired value starts a new one.

// Expired reports whether s has expired at the given time, in Unix milliseconds.
func (s *Sibling) Expired(now int64) bool { return s.Expiry != 0 && s.Expiry <= now }

// LiveAt reports whether o has a sibling that is neither a tombstone nor expired at the given time,
// in Unix milliseconds. It considers each sibling separately. Use [Fold] to find out what a client
// would see.
func (o Object) LiveAt(now int64) bool {
	return slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return !s.Tombstone && !s.Expired(now) })
}

// HasExpired reports whether a sibling of o has expired at the given time. A tombstone written by
// the expiry sweep always counts as expired.
func (o Object) HasExpired(now int64) bool {
	return slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return s.Expired(now) })
}

// Current applies expiry to o, one stored part of a CRDT, such as an element of a set. It keeps the
// siblings that contribute to the value at the given time, and the tombstones written by clients.
//
// An expired sibling still contributes if a newer write extended the TTL before it ran out. If a
// sibling no longer contributes, neither does any older one.
func (o Object) Current(now int64) Object {
	if !o.HasExpired(now) {
		return o
	}
	o = o.withoutLateAttempts()
	var counted []Dot
	needed := now // the next older sibling contributes only if it expired after this time
	for _, s := range o.newestFirst() {
		if s.Expired(needed) {
			break
		}
		counted = append(counted, s.Dot)
		needed = min(needed, s.since())
	}
	o.Siblings = slices.DeleteFunc(slices.Clone(o.Siblings), func(s Sibling) bool {
		return !slices.Contains(counted, s.Dot) && (!s.Tombstone || s.Expired(now))
	})
	return o
}

// withoutLateAttempts returns o with only the first attempt of each exactly-once request. A retry
// computes its expiry from a later time, and must not extend the value's TTL.
func (o Object) withoutLateAttempts() Object {
	all := o.Siblings
	isLate := func(s Sibling) bool {
		return slices.ContainsFunc(all, func(first Sibling) bool { return first.Time < s.Time && s.isOf(&first) })
	}
	if len(all) > 1 && slices.ContainsFunc(all, isLate) {
		o.Siblings = slices.DeleteFunc(slices.Clone(all), isLate)
	}
	return o
}

// PartExpiry returns the expiry time of o, a part of a data type, or 0 if it never expires.
func (o Object) PartExpiry() int64 {
	if values := o.withoutLateAttempts().newestFirst(); len(values) > 0 {
		return values[0].Expiry
	}
	return 0
}

// newestFirst returns the siblings that are not tombstones, the last written first. Of two with the
// same timestamp, the one that lasts longer comes first.
func (o Object) newestFirst() []Sibling {
	values := slices.DeleteFunc(slices.Clone(o.Siblings), func(s Sibling) bool { return s.Tombstone })
	slices.SortStableFunc(values, func(a, b Sibling) int {
		return cmp.Or(cmp.Compare(b.written(), a.written()), cmp.Compare(b.Time, a.Time), cmp.Compare(b.end(), a.end()))
	})
	return values
}

// end returns the expiry time of s, or math.MaxInt64 if s never expires.
func (s *Sibling) end() int64 { return cmp.Or(s.Expiry, math.MaxInt64) }

// written returns when s was written, in Unix milliseconds. Timestamps can run ahead of the wall
// clock, so the result is capped at the expiry of s. Otherwise s could hide values written after it
// expired.
func (s *Sibling) written() int64 { return min(s.Time.Time().UnixMilli(), s.end()) }

// sinceKey is the key of the metadata that [Object.Since] returns. It can't collide with a client's
// metadata, because CRDTs don't allow any.
const sinceKey = "t"

// Since returns the metadata for a new sibling whose value is computed from o, such as an
// incremented counter. The metadata holds the time of the earliest write that contributed to the
// value, which Current needs to apply expiry. It is nil if o has no value.
func (o Object) Since() []Meta {
	var first *Sibling
	for i := range o.Siblings {
		if s := &o.Siblings[i]; !s.Tombstone && (first == nil || s.since() < first.since()) {
			first = s
		}
	}
	switch {
	case first == nil:
		return nil
	case len(first.Meta) == 1 && first.Meta[0].Key == sinceKey:
		return first.Meta // the usual case allocates nothing
	}
	return []Meta{{Key: sinceKey, Value: strconv.FormatInt(first.since(), 36)}}
}

// Began returns the time of the earliest write that contributed to the value of o, in Unix milliseconds.
// It is math.MaxInt64 if o has no value.
func (o Object) Began() int64 {
	began := int64(math.MaxInt64)
	for i := range o.Siblings {
		if s := &o.Siblings[i]; !s.Tombstone {
			began = min(began, s.since())
		}
	}
	return began
}

// since returns the time, in Unix milliseconds, of the earliest write that contributed to the value
// of s, such as a counter's first increment. If s records none, it returns the time of s itself.
func (s *Sibling) since() int64 {
	for _, m := range s.Meta {
		if m.Key == sinceKey {
			if at, err := strconv.ParseInt(m.Value, 36, 64); err == nil {
				return at
			}
		}
	}
	return s.written()
}
