package client

import (
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Change is one operation on a counter, set or other data type. [Bucket.Update] and [Map.Update]
// apply several changes together. If they change the same element, register or flag, the last
// change wins. Increments add up.
type Change struct{ change *ringdv1.Change }

// Increment adds n, which may be negative, to a counter.
func Increment(n int64) Change {
	return Change{&ringdv1.Change{Change: &ringdv1.Change_Increment{Increment: n}}}
}

// IsIncrement reports whether c changes a counter. Inside a map, such a change can't be [ExactlyOnce].
func (c Change) IsIncrement() bool {
	_, ok := c.change.GetChange().(*ringdv1.Change_Increment)
	return ok
}

// Add adds an element to a set.
func Add(element string) Change {
	return Change{&ringdv1.Change{Change: &ringdv1.Change_Add{Add: []byte(element)}}}
}

// Remove removes an element from a set. A concurrent Add of the same element wins.
func Remove(element string) Change {
	return Change{&ringdv1.Change{Change: &ringdv1.Change_Remove{Remove: []byte(element)}}}
}

// Assign sets the value of a register.
func Assign(value []byte) Change {
	return Change{&ringdv1.Change{Change: &ringdv1.Change_Assign{Assign: append([]byte{}, value...)}}}
}

// Enable enables a flag, or disables it if on is false.
func Enable(on bool) Change {
	return Change{&ringdv1.Change{Change: &ringdv1.Change_Enable{Enable: on}}}
}

// Observe adds an element to a HyperLogLog, which counts distinct elements.
func Observe(element string) Change {
	return Change{&ringdv1.Change{Change: &ringdv1.Change_Observe{Observe: []byte(element)}}}
}

// Clear removes everything in an object. To clear one field of a map, use [ClearField]. Clear can't
// be combined with other changes. Large objects are cleared piece by piece.
func Clear() Change {
	return Change{&ringdv1.Change{Change: &ringdv1.Change_Clear{Clear: true}}}
}

// In applies a change to a field of a map. The kind of the field follows from the change. Nest
// calls of In to reach into nested maps: In("address", In("city", Assign(value))).
func In(field string, change Change) Change {
	c := change.change
	return in(&ringdv1.Field{Kind: kindOf(c), Name: []byte(field)}, c)
}

// ClearField removes everything in the field of a map that has the given kind and name.
func ClearField(kind Kind, field string) Change {
	return in(&ringdv1.Field{Kind: ringdv1.DataKind(kind), Name: []byte(field)}, Clear().change)
}

func in(field *ringdv1.Field, c *ringdv1.Change) Change {
	fields := append([]*ringdv1.Field{field}, c.GetFields()...)
	return Change{&ringdv1.Change{Fields: fields, Change: c.GetChange(), Context: c.GetContext()}}
}

// Kind is the data type of a field of a map, or of the objects of a bucket type.
type Kind int32

// The data types that a Kind can name.
const (
	KindCounter     = Kind(ringdv1.DataKind_DATA_KIND_COUNTER)
	KindSet         = Kind(ringdv1.DataKind_DATA_KIND_SET)
	KindMap         = Kind(ringdv1.DataKind_DATA_KIND_MAP)
	KindRegister    = Kind(ringdv1.DataKind_DATA_KIND_REGISTER)
	KindFlag        = Kind(ringdv1.DataKind_DATA_KIND_FLAG)
	KindHyperLogLog = Kind(ringdv1.DataKind_DATA_KIND_HYPER_LOG_LOG)
)

// kindOf returns the data type that c applies to.
func kindOf(c *ringdv1.Change) ringdv1.DataKind {
	if len(c.GetFields()) > 0 {
		return ringdv1.DataKind_DATA_KIND_MAP
	}
	switch c.GetChange().(type) {
	case *ringdv1.Change_Increment:
		return ringdv1.DataKind_DATA_KIND_COUNTER
	case *ringdv1.Change_Add, *ringdv1.Change_Remove:
		return ringdv1.DataKind_DATA_KIND_SET
	case *ringdv1.Change_Assign:
		return ringdv1.DataKind_DATA_KIND_REGISTER
	case *ringdv1.Change_Enable:
		return ringdv1.DataKind_DATA_KIND_FLAG
	}
	return ringdv1.DataKind_DATA_KIND_NONE // the member refuses a field of this kind
}
