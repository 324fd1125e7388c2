package client

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Page returns up to limit entries of the map, beginning after cursor, and the cursor for the next
// page, as [Set.Page] does. Each element of a set is an entry, and so is each other field.
func (m *Map) Page(ctx context.Context, cursor Cursor, limit int, opts ...FetchOption) (*MapValue, Cursor, error) {
	r, err := m.page(ctx, &fetchOp{cursor: cursor, limit: limit}, opts)
	if err != nil {
		return nil, nil, err
	}
	out := new(MapValue)
	for _, e := range r.GetEntries() {
		out.take(e.GetFields(), e)
	}
	return out, r.GetCursor(), nil
}

// Field is like [Map.Value], but reads only the field with the given kind and name.
func (m *Map) Field(ctx context.Context, kind Kind, name string, opts ...FetchOption) (*MapValue, error) {
	return m.read(ctx, []*ringdv1.Field{{Kind: ringdv1.DataKind(kind), Name: []byte(name)}}, opts)
}

// Contains reports whether the set with the given name has an element. It does not read the others.
func (m *Map) Contains(ctx context.Context, name, element string, opts ...FetchOption) (bool, error) {
	f := &fetchOp{
		fields:  []*ringdv1.Field{{Kind: ringdv1.DataKind_DATA_KIND_SET, Name: []byte(name)}},
		element: append([]byte{}, element...),
	}
	r, err := m.b.fetch(ctx, m.key, f, opts...)
	return len(r.GetEntries()) > 0, err
}

// read returns the field with the given path, or the whole map if the path is empty.
func (m *Map) read(ctx context.Context, path []*ringdv1.Field, opts []FetchOption) (*MapValue, error) {
	out := new(MapValue)
	err := m.entries(ctx, path, opts, func(e *ringdv1.Entry) bool {
		out.take(e.GetFields(), e)
		return true
	})
	return out, err
}
