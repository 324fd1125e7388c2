// Package redisrecord defines how backup records store Redis keys. Members and ringctl both use it.
//
// Redis keys that share a {tag} form a *group*, and their backup records all carry the group's
// ringd key. A small group is one record of plain values. A larger group has one record, called a
// *part*, for each Redis key. If a key is large enough to be stored in pages, its part is preceded
// by *runs*: further parts that each hold a range of its elements. A part has one sibling, which
// only members can decode, and an Entry in a form that no data type uses:
//
//	field    without a kind. Its name is four bytes that order the keys of the group, and the name of the Redis key
//	element  for a run the number of its first element in eight bytes, and otherwise the byte 0xff
package redisrecord

import (
	"bytes"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Type is the bucket type that stores Redis keys. PagesType stores the pages into which large Redis
// values are split.
const Type, PagesType = "redis", "redis-pages"

// smallGroupHeader is the prefix of a value that holds all Redis keys of one hash tag inline.
const smallGroupHeader = "R\x01"

const orderBytes, keyElement = 4, "\xff"

// IsPagesType reports whether t stores the pages into which large Redis values are split. A copy of
// these pages is useless unless the keys that refer to them were copied at the same moment.
func IsPagesType(t *ringdv1.BucketType) bool {
	return t.GetName() == PagesType && !t.Strict && t.Data == ringdv1.DataKind_DATA_KIND_NONE
}

// NeedsPages reports whether a value stored in the Redis bucket type may refer to separately stored
// pages. Backups never contain such values.
func NeedsPages(value []byte) bool {
	return bytes.HasPrefix(value, []byte("R\x02")) || bytes.HasPrefix(value, []byte("R\x03"))
}

// KeyEntry returns the Entry that identifies the backup record of the named Redis key. order sorts
// the keys of one hash tag.
func KeyEntry(order uint32, name string) *ringdv1.Entry {
	field := &ringdv1.Field{Name: append(binary.BigEndian.AppendUint32(nil, order), name...)}
	return &ringdv1.Entry{Fields: []*ringdv1.Field{field}, Value: &ringdv1.Entry_Element{Element: []byte(keyElement)}}
}

// RunEntry returns the Entry that identifies a run: a backup record with a range of a large Redis
// key's elements. The last argument is the index of its first element.
func RunEntry(order uint32, name string, from int) *ringdv1.Entry {
	e := KeyEntry(order, name)
	e.Value = &ringdv1.Entry_Element{Element: binary.BigEndian.AppendUint64(nil, uint64(from))}
	return e
}

// IsPart reports whether r holds or deletes a single Redis key or a range of its elements, as
// opposed to all keys of a hash tag.
func IsPart(r *ringdv1.Record) bool {
	fields := r.GetEntry().GetFields()
	if len(fields) != 1 || r.Key.GetBucketType() != Type {
		return false
	}
	return fields[0].GetKind() == ringdv1.DataKind_DATA_KIND_NONE && len(fields[0].GetName()) >= orderBytes
}

// IsRun reports whether r holds or deletes a range of a large Redis key's elements. Such a record
// must be restored before the record that follows it.
func IsRun(r *ringdv1.Record) bool { return IsPart(r) && string(r.Entry.GetElement()) != keyElement }

// Name returns the Redis key to which a backup record belongs. IsPart must be true for the record.
func Name(part *ringdv1.Record) string { return string(part.Entry.Fields[0].Name[orderBytes:]) }

// Names returns the names of the Redis keys in value, which holds all keys of one hash tag inline.
func Names(value []byte) []string { return parseGroup(value).names }

// Filter returns a copy of value, which holds the Redis keys of one hash tag inline, with only the
// keys that the given function accepts. It returns nil if none remain.
func Filter(value []byte, keep func(name string) bool) []byte {
	g := parseGroup(value)
	var kept [][]byte
	for i, name := range g.names {
		if keep(name) {
			kept = append(kept, g.entries[i])
		}
	}
	if len(kept) == 0 {
		return nil
	}
	count := protowire.AppendVarint(nil, uint64(len(kept)))
	return slices.Concat([]byte(smallGroupHeader), g.time, count, slices.Concat(kept...), g.tail)
}

// inlineKeyGroup is a value that holds all Redis keys of one hash tag inline, split into its still
// encoded fields. The package named group describes the format, which never changes.
type inlineKeyGroup struct {
	time, tail []byte
	names      []string
	entries    [][]byte // the encoded entry for each element of names
}

// parseGroup splits value into its Redis keys. It returns an empty inlineKeyGroup if value has another
// format.
func parseGroup(value []byte) (g inlineKeyGroup) {
	rest, isGroup := bytes.CutPrefix(value, []byte(smallGroupHeader))
	next := func(t protowire.Type) (field []byte) {
		if n := protowire.ConsumeFieldValue(0, t, rest); n >= 0 {
			field, rest = rest[:n], rest[n:]
		} else {
			isGroup = false
		}
		return field
	}
	g.time = next(protowire.VarintType)
	for count, _ := protowire.ConsumeVarint(next(protowire.VarintType)); count > 0 && isGroup; count-- {
		entry := rest
		name, _ := protowire.ConsumeString(next(protowire.BytesType))
		g.names = append(g.names, name)
		for _, t := range [...]protowire.Type{protowire.Fixed64Type, protowire.VarintType, protowire.BytesType} {
			// Skip the key's modification stamp, expiry and value.
			next(t)
		}
		g.entries = append(g.entries, entry[:len(entry)-len(rest)])
	}
	if !isGroup {
		return inlineKeyGroup{}
	}
	g.tail = rest
	return g
}
