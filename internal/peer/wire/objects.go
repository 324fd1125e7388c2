package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// checkVector returns ErrUnsendable for a version vector that the receiver would refuse.
func checkVector(v causal.Vector) error {
	if err := v.Check(); err != nil {
		return fmt.Errorf("%w: %w", ErrUnsendable, err)
	}
	return nil
}

// appendVectorField appends a vector that has passed checkVector.
func appendVectorField(b []byte, t fieldTag, v causal.Vector) []byte {
	if len(v) == 0 {
		return b
	}
	b, field := beginField(b, t, entryBytes*len(v))
	return field.end(causal.AppendVector(b, v))
}

func packVector(v causal.Vector) ([]byte, error) {
	if err := checkVector(v); err != nil || len(v) == 0 {
		return nil, err
	}
	return causal.AppendVector(make([]byte, 0, binary.MaxVarintLen64+entryBytes*len(v)), v), nil
}

func unpackVector(b []byte) (causal.Vector, error) {
	if len(b) == 0 {
		return nil, nil
	}
	v, err := causal.DecodeVector(b)
	if err != nil {
		return nil, fmt.Errorf("%w: decoding context: %w", ErrMalformed, err)
	}
	return v, nil
}

func packContext(c causal.Context) (seen, own []byte, err error) {
	if seen, err = packVector(c.Seen); err != nil {
		return nil, nil, err
	}
	own, err = packVector(c.Own)
	return seen, own, err
}

func unpackContext(seen, own []byte) (c causal.Context, err error) {
	c.Seen, err = unpackVector(seen)
	if err != nil {
		return c, err
	}
	c.Own, err = unpackVector(own)
	return c, err
}

func isNone(o *causal.Object) bool { return len(o.Context) == 0 && len(o.Siblings) == 0 }

// objectBytes returns an upper bound for the encoding of o.
func objectBytes(o *causal.Object) int {
	if isNone(o) {
		return 0
	}
	return causal.SizeBound(*o)
}

// packObject encodes o. It returns nil for the object of a key that was never written.
func packObject(o *causal.Object) ([]byte, error) {
	if isNone(o) {
		return nil, nil
	}
	if err := o.Check(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnsendable, err)
	}
	return causal.AppendObject(nil, *o), nil
}

func unpackObject(b []byte) (causal.Object, error) {
	if len(b) == 0 {
		return causal.Object{}, nil
	}
	o, err := causal.DecodeObject(b)
	if err != nil {
		return o, fmt.Errorf("%w: decoding object: %w", ErrMalformed, err)
	}
	return o, nil
}

func itemsBytes(items []replica.Item) int {
	n := 0
	for i := range items {
		n += 2*fieldBytes + keyParts + keyBytes(items[i].Key) + len(items[i].Object)
	}
	return n
}

// unpackItems pairs encoded keys with their objects. The objects are validated later, by the code that merges them.
func unpackItems(from, objects [][]byte) ([]replica.Item, error) {
	keys, err := unpackKeys(from)
	if err != nil {
		return nil, err
	}
	if len(objects) != len(keys) {
		return nil, fmt.Errorf("%w: decoding items: got %d objects for %d keys", ErrMalformed, len(objects), len(keys))
	}
	if len(keys) == 0 {
		return nil, nil
	}
	items := make([]replica.Item, len(keys))
	for i := range items {
		items[i] = replica.Item{Key: keys[i], Object: nilIfEmpty(objects[i])}
	}
	return items, nil
}
