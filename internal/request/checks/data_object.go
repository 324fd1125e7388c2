package checks

import (
	"cmp"
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// DataObject is an entire CRDT object, such as a set. Its parts, such as the elements,
// are stored under keys of their own.
type DataObject struct {
	Key        replica.Key // the key that the client uses, not that of a stored part
	BucketType replica.BucketType
	limits     state.Settings
}

// DataObjectFrom checks a key and returns the object that it names. The bucket type must have a data type.
func (c *Checker) DataObjectFrom(ctx context.Context, k *ringdv1.Key) (DataObject, error) {
	clusterState, err := c.State()
	if err != nil {
		return DataObject{}, err
	}
	limits := LimitsFor(ctx, clusterState.Settings)
	key, err := KeyFrom(k, limits)
	if err != nil {
		return DataObject{}, err
	}
	t, err := c.member.BucketType(ctx, key.Type)
	if err != nil {
		return DataObject{}, err
	}
	if t.Data.Kind == crdt.None {
		return DataObject{}, replica.Invalid("key",
			"the objects of bucket type %q are plain values: put, get and delete them, or name a bucket type that was created with a data type", key.Type)
	}
	return DataObject{Key: key, BucketType: t, limits: limits}, nil
}

// CheckLength returns an error if a name of the part p exceeds key_bytes_max: that of its bucket, its
// key, a field or an element. It is for writes that store a value, since reads and removals take any
// name. An error about an element names requestField.
func (w DataObject) CheckLength(p crdt.Part, requestField string) error {
	most := w.limits.KeyBytesMax
	for _, f := range p.Fields {
		if len(f.Name) > most {
			return replica.Invalid("fields", "a field's name has %d bytes: use 1 to %d", len(f.Name), most)
		}
	}
	if p.Member != nil && len(p.Member.Name) > most {
		return replica.Invalid(requestField, "an element has %d bytes, above the limit of %d (key_bytes_max)",
			len(p.Member.Name), most)
	}
	return KeyLength(w.Key, w.limits)
}

// Bounded returns a context that ends after the request's timeout. A request that calls the member several
// times uses it, so that all calls share one deadline.
func (w DataObject) Bounded(ctx context.Context, o replica.Options) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, cmp.Or(o.Timeout, w.BucketType.Time))
}

// Part returns the key under which p, such as one element of the set w, is stored.
func (w DataObject) Part(p crdt.Part) replica.Key {
	k := w.Key
	k.Key = p.Name(w.Key.Key)
	return k
}

// FieldsFrom checks and translates a path through nested maps. It also returns the kind of the last
// field, or the object's own kind if the path is empty.
func (w DataObject) FieldsFrom(fields []*ringdv1.Field) ([]crdt.Field, crdt.Kind, error) {
	kind := w.BucketType.Data.Kind
	var out []crdt.Field
	for _, f := range fields {
		if kind != crdt.Map {
			return nil, kind, replica.Invalid("fields", "a %v has no fields: only maps do", kind)
		}
		kind = crdt.Kind(f.GetKind())
		if ringdv1.DataKind(kind) != f.GetKind() || !kind.InMaps() {
			return nil, kind, replica.Invalid("fields",
				"a field of a map can't be a %v: use a counter, set, map, register or flag", kind)
		}
		if len(f.GetName()) == 0 {
			return nil, kind, replica.Invalid("fields", "a field's name has 0 bytes: use 1 to %d", w.limits.KeyBytesMax)
		}
		out = append(out, crdt.Field{Kind: kind, Name: string(f.GetName())})
	}
	if len(out) > fieldsMax {
		return nil, kind, replica.Invalid("fields", "maps are nested %d deep: use at most %d", len(out), fieldsMax)
	}
	return out, kind, nil
}

// fieldsMax bounds how deep maps may be nested. Every key contains the names of all fields that lead to it.
const fieldsMax = 8

// FieldsTo translates a path through nested maps for a client.
func FieldsTo(fields []crdt.Field) []*ringdv1.Field {
	var out []*ringdv1.Field
	for _, f := range fields {
		out = append(out, &ringdv1.Field{Kind: ringdv1.DataKind(f.Kind), Name: []byte(f.Name)})
	}
	return out
}

// Removal returns the write that removes the given part of w, such as a set element. It removes
// only the state that was read, so concurrent changes survive.
func (w DataObject) Removal(part quorum.Part) (replica.Write, error) {
	out := replica.Write{Key: w.Key, Delete: true, Context: causal.Context{Seen: part.Object.Context}}
	out.Key.Key = part.Name
	out.Change = w.BucketType.Data.Removal(out.Key)
	if out.Change == crdt.Increment {
		sum, err := crdt.SumOf(part.Object.Siblings)
		if err != nil {
			return out, err
		}
		out.Value = sum.Append(nil)
	}
	return out, nil
}

// PartFrom validates the client's entry e, and returns the part of the CRDT (a field or an element)
// that stores it.
func (w DataObject) PartFrom(e *ringdv1.Entry) (crdt.Part, error) {
	fields, kind, err := w.FieldsFrom(e.GetFields())
	if err != nil {
		return crdt.Part{}, err
	}
	part := crdt.Part{Fields: fields}
	if kind == crdt.Set || kind == crdt.GrowSet {
		part.Member = &crdt.Member{Name: string(e.GetElement())}
	}
	return part, nil
}
