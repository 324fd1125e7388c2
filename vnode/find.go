package vnode

import (
	"errors"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Found is an object or a hint that Find read directly from a store, without a running vnode. It is
// encoded with its values inline. If Err is not nil, the object could not be read, and Item has its
// key if that is intact.
type Found struct {
	Item replica.Item
	Err  error
}

// IsCorrupt reports whether Found.Err, or an error of FindObject, says that the object is corrupt. After
// any other error, a later read may succeed.
func IsCorrupt(err error) bool {
	return records.IsCorrupt(err) || errors.Is(err, storage.ErrKey) || errors.Is(err, storage.ErrCorrupt)
}

// Find calls yield for everything that a store holds of a partition, until yield returns false:
// first the objects, then the hints for each replica slot. A key with hints for several slots is
// yielded for each of them. The caller may keep the items. An error comes from the disk, and means
// that the remaining records were not read.
//
// If the store may change meanwhile, pass a snapshot of it: a large value is read separately from
// its object, which looks corrupt if a write has replaced the value in between.
func Find(store storage.Reader, id ring.PartitionID, slots int, yield func(Found) bool) error {
	goesOn := true
	lower, upper := storage.DataRange(uint32(id))
	err := store.Scan(lower, upper, func(key, encoded []byte) bool {
		k, err := storage.ParseDataKey(key)
		goesOn = yield(newFound(store, id, k, encoded, err))
		return goesOn
	})
	for slot := 0; slot < slots && err == nil && goesOn; slot++ {
		lower, upper := storage.HintRange(uint32(id), uint8(slot))
		err = store.Scan(lower, upper, func(key, encoded []byte) bool {
			k, _, err := storage.ParseHintKey(key)
			goesOn = yield(newFound(store, id, k, encoded, err))
			return goesOn
		})
	}
	return err
}

// FindObject reads the object of one key directly from a store, with its values. If there is none,
// the error is storage.ErrNotFound.
func FindObject(store storage.Reader, id ring.PartitionID, k replica.Key) (causal.Object, error) {
	encoded, err := store.Get(records.DataKey(id, k))
	if err != nil {
		return causal.Object{}, err
	}
	return decodeWithValues(store, id, k, encoded)
}

func decodeWithValues(store storage.Reader, id ring.PartitionID, k replica.Key, encoded []byte) (causal.Object, error) {
	o, err := causal.DecodeObject(encoded)
	if err != nil {
		return o, err
	}
	return records.ReadValues(store, id, k, o)
}

// newFound decodes a stored object. The caller passes the results of parsing the object's key,
// including any error.
func newFound(store storage.Reader, id ring.PartitionID, parsed storage.DataKey, encoded []byte, err error) Found {
	if err != nil {
		return Found{Err: err}
	}
	f := Found{Item: replica.Item{Key: records.KeyOf(parsed)}}
	o, err := decodeWithValues(store, id, f.Item.Key, encoded)
	f.Err = err
	if err == nil {
		f.Item.Object = causal.AppendObject(nil, o)
	}
	return f
}
