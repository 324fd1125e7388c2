package strict_test

import (
	"encoding/binary"
	"reflect"
)

// index names a value in a table.
type index uint16

// table numbers values. Two values with the same key get the same index. Index 0 is the zero value.
type table[K comparable, V any, I ~uint8 | ~uint16] struct {
	indexes map[K]I
	values  []V
	keyOf   func(V) K
}

func newTable[I ~uint8 | ~uint16, K comparable, V any](keyOf func(V) K) *table[K, V, I] {
	t := &table[K, V, I]{indexes: make(map[K]I), keyOf: keyOf}
	t.add(*new(V))
	return t
}

func (t *table[K, V, I]) add(v V) I {
	k := t.keyOf(v)
	i, ok := t.indexes[k]
	if !ok {
		if i = I(len(t.values)); int(i) != len(t.values) {
			panic("a table is full")
		}
		t.indexes[k], t.values = i, append(t.values, v)
	}
	return i
}

func (t *table[K, V, I]) at(i I) V { return t.values[i] }

func itself[V any](v V) V { return v }

// memo remembers the results of a pure function.
type memo[K comparable, V any] map[K]V

func (m *memo[K, V]) get(k K, compute func() V) V {
	v, ok := (*m)[k]
	if !ok {
		if v = compute(); *m == nil {
			*m = make(memo[K, V])
		}
		(*m)[k] = v
	}
	return v
}

// fingerprint returns a string that is the same for deeply equal values, unexported fields included.
func fingerprint[V any](v V) string { return string(appendValue(nil, reflect.ValueOf(&v).Elem())) }

func appendValue(b []byte, v reflect.Value) []byte {
	switch v.Kind() {
	case reflect.Bool:
		if v.Bool() {
			return append(b, 1)
		}
		return append(b, 0)
	case reflect.String:
		return append(binary.AppendUvarint(b, uint64(v.Len())), v.String()...)
	case reflect.Func: // the one of a read captures only the key, which never changes
		return binary.AppendUvarint(b, uint64(v.Pointer()))
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return append(b, 0)
		}
		return appendValue(append(append(b, 1), v.Elem().Type().String()...), v.Elem())
	case reflect.Slice, reflect.Array:
		b = binary.AppendUvarint(b, uint64(v.Len()))
		for i := range v.Len() {
			b = appendValue(b, v.Index(i))
		}
		return b
	case reflect.Struct:
		for i := range v.NumField() {
			b = appendValue(b, v.Field(i))
		}
		return b
	}
	switch {
	case v.CanInt():
		return binary.AppendVarint(b, v.Int())
	case v.CanUint():
		return binary.AppendUvarint(b, v.Uint())
	case v.IsZero():
		return b
	}
	panic("no fingerprint for a value of type " + v.Type().String())
}
