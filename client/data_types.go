package client

import (
	"context"
	"errors"
	"iter"
	"math/big"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Counter is a handle to a replicated counter, in a bucket whose data type is counter. Like the
// other data types below, it need not be created or closed.
type Counter struct{ dataTypeRef }

// Set is a set of strings, which may contain any bytes. If an element is added and removed at the
// same time, it stays.
type Set struct{ dataTypeRef }

// Register is a single value. If several values are assigned at the same time, the newest by the members'
// clocks wins.
type Register struct{ dataTypeRef }

// Flag is on or off. If it is enabled and disabled at the same time, it is on, unless the bucket type says
// otherwise.
type Flag struct{ dataTypeRef }

// HyperLogLog estimates how many distinct strings were added to it.
type HyperLogLog struct{ dataTypeRef }

// Map is a map of counters, sets, registers, flags and maps.
type Map struct{ dataTypeRef }

type dataTypeRef struct {
	b    *Bucket
	key  string
	kind Kind
}

// Counter returns the counter with the given key.
func (b *Bucket) Counter(key string) *Counter { return &Counter{dataTypeRef{b, key, KindCounter}} }

// Set returns the set with the given key.
func (b *Bucket) Set(key string) *Set { return &Set{dataTypeRef{b, key, KindSet}} }

// Register returns the register with the given key.
func (b *Bucket) Register(key string) *Register { return &Register{dataTypeRef{b, key, KindRegister}} }

// Flag returns the flag with the given key.
func (b *Bucket) Flag(key string) *Flag { return &Flag{dataTypeRef{b, key, KindFlag}} }

// HyperLogLog returns the HyperLogLog with the given key.
func (b *Bucket) HyperLogLog(key string) *HyperLogLog {
	return &HyperLogLog{dataTypeRef{b, key, KindHyperLogLog}}
}

// Map returns the map with the given key.
func (b *Bucket) Map(key string) *Map { return &Map{dataTypeRef{b, key, KindMap}} }

// Clear removes everything in the object. Concurrent changes are kept. It removes what a majority of
// the owners has; for a set or a map, the option [R] chooses another number.
func (n dataTypeRef) Clear(ctx context.Context, opts ...UpdateOption) error {
	return n.b.Update(ctx, n.key, []Change{Clear()}, opts...)
}

// first reads an object that consists of a single entry. It returns nil if the object was never changed.
func (n dataTypeRef) first(ctx context.Context, opts []FetchOption) (*ringdv1.Entry, error) {
	var first *ringdv1.Entry
	err := n.entries(ctx, nil, opts, func(e *ringdv1.Entry) bool {
		first = e
		return false
	})
	return first, err
}

// Increment adds n, which may be negative. An increment that is retried may count twice, unless it has the
// option [Deliver] with [ExactlyOnce].
func (c *Counter) Increment(ctx context.Context, n int64, opts ...UpdateOption) error {
	return c.b.Update(ctx, c.key, []Change{Increment(n)}, opts...)
}

// IncrementAndGet is like [Counter.Increment], but also returns the count, read from a quorum of
// the owners. The option [W] also sets the size of that quorum. Concurrent callers may get the same
// count: package coord has a counter for unique numbers.
//
// If the increment was acknowledged and the count can't be read, the error is [ErrUnknown] with Error.MaybeApplied.
func (c *Counter) IncrementAndGet(ctx context.Context, n int64, opts ...UpdateOption) (int64, error) {
	// Send two requests instead of one Counters.Increment, so that a failed read can be retried without
	// repeating the write.
	var u updateOp
	for _, o := range opts {
		o.applyUpdate(&u)
	}
	if u.settings.delivery == AtMostOnce {
		return 0, invalid("delivery", "can't be at most once: the returned count might not include the increment")
	}
	read := []FetchOption{ReadOption(func(s *readSettings) { s.r = u.settings.readCount() })}
	if sloppy := u.settings.sloppyForRead(); sloppy != nil {
		read = append(read, Sloppy(*sloppy))
	}
	id := u.settings.requestID()
	ctx, cancel := c.b.c.bounded(ctx)
	defer cancel()
	if err := c.Increment(ctx, n, append(slices.Clip(opts), WithRequestID(id))...); err != nil {
		return 0, err
	}
	count, err := c.Value(ctx, read...)
	if e, ok := errors.AsType[*Error](err); ok {
		e.Message = "the increment was acknowledged, but the count is not known: " + e.Code.String() + ": " + e.Message
		e.Code = CodeUnknown
		e.MaybeApplied = true
		e.RequestID = id
	}
	return count, err
}

// Value returns the count. A counter that was never changed is 0. Members refuse an increment that
// takes a counter out of the range of an int64, but several increments at the same time may do so
// together. The error is then [ErrInvalid], and [Counter.BigValue] returns the count.
func (c *Counter) Value(ctx context.Context, opts ...FetchOption) (int64, error) {
	n, err := c.BigValue(ctx, opts...)
	if err != nil {
		return 0, err
	}
	if !n.IsInt64() {
		return 0, &Error{
			Code:    CodeInvalid,
			Op:      "fetch",
			Bucket:  c.b.name,
			Key:     c.key,
			Field:   "counter",
			Message: "the counter is at " + n.String() + ", which an int64 can't hold: use BigValue",
		}
	}
	return n.Int64(), nil
}

// BigValue returns the count, however large it is.
func (c *Counter) BigValue(ctx context.Context, opts ...FetchOption) (*big.Int, error) {
	e, err := c.first(ctx, opts)
	if err != nil {
		return nil, err
	}
	return countOf(e), nil
}

// countOf returns the counter value in e.
func countOf(e *ringdv1.Entry) *big.Int {
	if wide, ok := new(big.Int).SetString(e.GetWideCounter(), 10); ok {
		return wide
	}
	return big.NewInt(e.GetCounter())
}

// Add adds elements: all of them, or none.
func (s *Set) Add(ctx context.Context, elements []string, opts ...UpdateOption) error {
	return s.change(ctx, Add, elements, opts)
}

// Remove removes elements: all of them, or none. It is not an error if the set does not have an element.
func (s *Set) Remove(ctx context.Context, elements []string, opts ...UpdateOption) error {
	return s.change(ctx, Remove, elements, opts)
}

func (s *Set) change(ctx context.Context, to func(string) Change, elements []string, opts []UpdateOption) error {
	changes := make([]Change, len(elements))
	for i, e := range elements {
		changes[i] = to(e)
	}
	return s.b.Update(ctx, s.key, changes, opts...)
}

// Contains reports whether the set has an element. It does not read the others.
func (s *Set) Contains(ctx context.Context, element string, opts ...FetchOption) (bool, error) {
	r, err := s.b.fetch(ctx, s.key, &fetchOp{element: append([]byte{}, element...)}, opts...)
	return len(r.GetEntries()) > 0, err
}

// countedMax is the page size that Set.Size uses. It is the highest limit that members accept.
const countedMax = 1000

// Size returns the number of elements.
func (s *Set) Size(ctx context.Context, opts ...FetchOption) (int, error) {
	// Count page by page: counting all of a large set takes longer than one request may.
	for n, cursor := 0, []byte(nil); ; {
		r, err := s.b.fetch(ctx, s.key, &fetchOp{countOnly: true, cursor: cursor, limit: countedMax}, opts...)
		if err != nil {
			return 0, err
		}
		n += int(r.GetCount())
		if cursor = r.GetCursor(); len(cursor) == 0 {
			return n, nil
		}
	}
}

// Page returns up to limit elements in byte order, beginning after cursor, and the cursor for the
// next page. The returned cursor is nil after the last page. An empty cursor starts at the
// beginning. A limit of 0 means the maximum, 1,000.
func (s *Set) Page(ctx context.Context, cursor Cursor, limit int, opts ...FetchOption) ([]string, Cursor, error) {
	r, err := s.page(ctx, &fetchOp{cursor: cursor, limit: limit}, opts)
	if err != nil {
		return nil, nil, err
	}
	elements := make([]string, len(r.GetEntries()))
	for i, e := range r.GetEntries() {
		elements[i] = string(e.GetElement())
	}
	return elements, r.GetCursor(), nil
}

// All yields the elements in byte order. If a request fails, it yields the error and ends.
func (s *Set) All(ctx context.Context, opts ...FetchOption) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		more := true
		err := s.entries(ctx, nil, opts, func(e *ringdv1.Entry) bool {
			more = yield(string(e.GetElement()), nil)
			return more
		})
		if err != nil && more {
			yield("", err)
		}
	}
}

// Assign sets the value.
func (r *Register) Assign(ctx context.Context, value []byte, opts ...UpdateOption) error {
	return r.b.Update(ctx, r.key, []Change{Assign(value)}, opts...)
}

// Value returns the value. If none was ever assigned, the error is [ErrNotFound].
func (r *Register) Value(ctx context.Context, opts ...FetchOption) ([]byte, error) {
	e, err := r.first(ctx, opts)
	if err == nil && e == nil {
		return nil, &Error{
			Code:    CodeNotFound,
			Op:      "fetch",
			Bucket:  r.b.name,
			Key:     r.key,
			Message: "the register has no value",
		}
	}
	return e.GetRegister(), err
}

// Enable enables the flag, or disables it if on is false.
func (f *Flag) Enable(ctx context.Context, on bool, opts ...UpdateOption) error {
	return f.b.Update(ctx, f.key, []Change{Enable(on)}, opts...)
}

// Enabled reports whether the flag is on. A flag that was never changed is off.
func (f *Flag) Enabled(ctx context.Context, opts ...FetchOption) (bool, error) {
	e, err := f.first(ctx, opts)
	return e.GetFlag(), err
}

// Observe adds elements.
func (h *HyperLogLog) Observe(ctx context.Context, elements []string, opts ...UpdateOption) error {
	changes := make([]Change, len(elements))
	for i, e := range elements {
		changes[i] = Observe(e)
	}
	return h.b.Update(ctx, h.key, changes, opts...)
}

// Cardinality returns an estimate of how many distinct elements were added.
func (h *HyperLogLog) Cardinality(ctx context.Context, opts ...FetchOption) (uint64, error) {
	e, err := h.first(ctx, opts)
	return e.GetCardinality(), err
}

// Update applies the given changes to the map's fields together. Use [In] to build the changes.
func (m *Map) Update(ctx context.Context, changes []Change, opts ...UpdateOption) error {
	return m.b.Update(ctx, m.key, changes, opts...)
}

// MapValue is the content of a map. Two fields with the same name and different kinds are different fields.
// Empty fields are left out.
type MapValue struct {
	Counters map[string]int64
	// BigCounters has the counters that don't fit into an int64: see [Counter.Value].
	BigCounters map[string]*big.Int
	Sets        map[string][]string // in byte order
	Registers   map[string][]byte
	Flags       map[string]bool
	Maps        map[string]*MapValue
}

// Value reads the whole map.
func (m *Map) Value(ctx context.Context, opts ...FetchOption) (*MapValue, error) {
	return m.read(ctx, nil, opts)
}

func (v *MapValue) take(fields []*ringdv1.Field, e *ringdv1.Entry) {
	if len(fields) == 0 {
		return
	}
	name := string(fields[0].GetName())
	if len(fields) > 1 {
		inner, ok := v.Maps[name]
		if !ok {
			inner = new(MapValue)
			put(&v.Maps, name, inner)
		}
		inner.take(fields[1:], e)
		return
	}
	switch value := e.GetValue().(type) {
	case *ringdv1.Entry_Counter:
		put(&v.Counters, name, value.Counter)
	case *ringdv1.Entry_WideCounter:
		put(&v.BigCounters, name, countOf(e))
	case *ringdv1.Entry_Element:
		put(&v.Sets, name, append(v.Sets[name], string(value.Element)))
	case *ringdv1.Entry_Register:
		put(&v.Registers, name, value.Register)
	case *ringdv1.Entry_Flag:
		put(&v.Flags, name, value.Flag)
	}
}

func put[V any](m *map[string]V, name string, value V) {
	if *m == nil {
		*m = make(map[string]V)
	}
	(*m)[name] = value
}
