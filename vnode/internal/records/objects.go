package records

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
)

// StoredObject is a key's object as the vnode stores it. A key without a record has an empty object.
type StoredObject struct {
	Key replica.Key
	// DiskKey is the storage engine's key for the object (see DataKey). Load sets it, but Decode and
	// Collect don't.
	DiskKey []byte
	Object  causal.Object
	// Encoded is the record of the object. It lacks the large values, which are stored apart in records of their own.
	Encoded []byte
}

// Load returns the stored object of k.
func (b *Batch) Load(k replica.Key) (StoredObject, error) { return b.LoadAt(k, b.DiskKey(k)) }

// LoadWhole returns the object of k with all its values.
func (b *Batch) LoadWhole(k replica.Key) (causal.Object, error) {
	s, err := b.Load(k)
	if err != nil {
		return causal.Object{}, err
	}
	return b.WithValues(k, s.Object)
}

// LoadAt is like Load, for a caller that already has the DataKey of k (diskKey).
func (b *Batch) LoadAt(k replica.Key, diskKey []byte) (StoredObject, error) {
	encoded, found, err := b.Lookup(diskKey)
	if err != nil || !found {
		return StoredObject{Key: k, DiskKey: diskKey}, err
	}
	s, err := b.Decode(k, encoded)
	s.DiskKey = diskKey
	return s, err
}

// Decode decodes the record of k. If it is corrupt, Decode also reports an Event of kind Damaged.
// The caller must not modify the bytes afterwards.
func (b *Batch) Decode(k replica.Key, encoded []byte) (StoredObject, error) {
	s := StoredObject{Key: k, Encoded: encoded}
	var err error
	s.Object, err = causal.DecodeObject(encoded)
	if err != nil {
		b.reportCorruption(k, err)
	}
	return s, err
}

// reportCorruption reports a corrupt object. Its record stays until it is restored from the other
// owners. If the record were deleted, reads would return "not found" instead of an error.
func (b *Batch) reportCorruption(k replica.Key, err error) {
	b.Report(Event{Kind: Damaged, Key: k, Detail: err.Error()})
}

// Whole returns the object of s with all its values, and the encoding of that object.
func (b *Batch) Whole(s StoredObject) (causal.Object, []byte, error) {
	if !HasApart(s.Object) {
		return s.Object, s.Encoded, nil
	}
	o, err := b.WithValues(s.Key, s.Object)
	if err != nil {
		return o, nil, err
	}
	return o, causal.AppendObject(nil, o), nil
}

// WithValues returns o, the object of k, with its separately stored large values loaded. If one is
// corrupt or missing, it reports an Event of kind Damaged.
func (b *Batch) WithValues(k replica.Key, o causal.Object) (causal.Object, error) {
	b.PrefetchValues(k, o)
	o, err := ReadValues(b, b.ID, k, o)
	if IsCorrupt(err) {
		b.reportCorruption(k, err)
	}
	return o, err
}

// HasApart reports whether one of o's values is not loaded, because it is stored in a record of its own.
func HasApart(o causal.Object) bool {
	return slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool { return s.Apart })
}

// ReadValues is like Batch.WithValues, but reads from engine and reports nothing.
func ReadValues(engine storage.Reader, id ring.PartitionID, k replica.Key, o causal.Object) (causal.Object, error) {
	if !HasApart(o) {
		return o, nil
	}
	siblings := slices.Clone(o.Siblings)
	for i := range siblings {
		s := &siblings[i]
		if !s.Apart {
			continue
		}
		record, err := engine.Get(ValueKey(id, k, s.Dot))
		if errors.Is(err, storage.ErrNotFound) {
			err = fmt.Errorf("the value of dot %v is missing: %w", s.Dot, causal.ErrMalformed)
		}
		if err == nil {
			s.Value, err = Unseal(record)
		}
		if err == nil && len(s.Value) != s.ValueSize {
			err = fmt.Errorf("the value of dot %v has %d bytes instead of %d: %w",
				s.Dot, len(s.Value), s.ValueSize, causal.ErrMalformed)
		}
		if err != nil {
			return causal.Object{}, err
		}
		s.Apart = false
	}
	o.Siblings = siblings
	return o, nil
}

// After returns the range of storage keys of the partition's objects that sort after cursor. If
// hasCursor is false, the range covers all objects of the partition.
func (b *Batch) After(hasCursor bool, cursor replica.Key) (lower, upper []byte) {
	lower, upper = storage.DataRange(uint32(b.ID))
	if hasCursor {
		lower = storage.Successor(DataKey(b.ID, cursor))
	}
	return lower, upper
}

// ScanFunc is a function like storage.Reader.Scan. It may run in either direction.
type ScanFunc func(lower, upper []byte, yield func(key, value []byte) bool) error

// ScanObjects calls yield for the records of the objects in a range of the engine's keys, until
// yield returns false. A record is valid during the call only.
func ScanObjects(scan ScanFunc, lower, upper []byte, yield func(k replica.Key, encoded []byte) bool) error {
	var bad error
	err := scan(lower, upper, func(key, value []byte) bool {
		var k replica.Key
		k, bad = ParseDataKey(key)
		return bad == nil && yield(k, value)
	})
	return cmp.Or(err, bad)
}

// ScannedObject is an object that Collect returns. Err is set if the object is corrupt.
type ScannedObject struct {
	StoredObject
	Err error
}

// Collect returns a page of the objects in a range of the engine's keys. The page ends after limit
// objects, or once their size exceeds BytesMax. Separately stored large values count toward that size
// if withValues is set. IsAll reports whether the page has all objects of the range.
func (b *Batch) Collect(
	lower, upper []byte, limit int, withValues bool,
) (objects []ScannedObject, isAll bool, err error) {
	return b.collect(b.Scan, lower, upper, limit, withValues)
}

// CollectLast is like Collect with values, but returns the last page of the range.
func (b *Batch) CollectLast(lower, upper []byte, limit int) (objects []ScannedObject, isAll bool, err error) {
	objects, isAll, err = b.collect(b.ScanReverse, lower, upper, limit, true)
	slices.Reverse(objects)
	return objects, isAll, err
}

func (b *Batch) collect(
	scan ScanFunc, lower, upper []byte, limit int, withValues bool,
) (objects []ScannedObject, isAll bool, err error) {
	size, isAll := 0, true
	b.Expect(limit, b.BytesMax)
	err = ScanObjects(scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		if len(objects) == limit || size > b.BytesMax {
			isAll = false
			return false
		}
		s, err := b.Decode(k, bytes.Clone(encoded))
		objects = append(objects, ScannedObject{s, err})
		size += len(encoded)
		for i := range s.Object.Siblings {
			if withValues && s.Object.Siblings[i].Apart {
				size += s.Object.Siblings[i].ValueSize
			}
		}
		return true
	})
	return objects, isAll, err
}

// LastExpiry returns when the last value of an object expires, in Unix milliseconds. It returns 0
// if there is no value, or if some value never expires. For a strict key it returns the expiry of
// the current state, even if that state is a deletion. A key in an unfinished transaction does not
// expire, because the transaction may have seen its value.
func LastExpiry(o causal.Object) int64 {
	if o.IsUnsettled() {
		return 0
	}
	if s := o.State(); s != nil {
		return s.Expiry
	}
	var last int64
	for i := range o.Siblings {
		s := &o.Siblings[i]
		switch {
		case s.Tombstone:
		case s.Expiry == 0:
			return 0
		default:
			last = max(last, s.Expiry)
		}
	}
	return last
}
