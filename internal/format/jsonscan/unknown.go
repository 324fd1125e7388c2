package jsonscan

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// KeepUnknown returns the JSON after, with the fields of stored for which the type of v has no place.
// The argument before is what stored encodes to once it is decoded into that type, and after is the
// encoding of a later value. If stored has no unknown field, the result equals after.
//
// An unknown field stays with its struct. A struct is recognised by its place, in a slice by its known
// fields. If the struct is gone, so are its unknown fields. But if another struct of its type is new
// or has changed, it may be the same one, and KeepUnknown returns an error.
//
// A field with the tag `json:"-"` counts as known. So does all that a type encodes or decodes itself,
// and all that goes into a map with the tag `json:",embed"`.
func KeepUnknown(stored, before, after []byte, v any) ([]byte, error) {
	k := fieldKeeper{lost: make(map[*typeLayout]string), changed: make(map[*typeLayout]bool)}
	kept := k.value(layoutOf(reflect.TypeOf(v)), stored, before, after)
	for l, name := range k.lost {
		if k.changed[l] {
			return nil, fmt.Errorf("a value with the unknown field %.64q was changed in a slice, moved or replaced", name)
		}
	}
	return kept, k.err
}

// fieldKeeper is the state of KeepUnknown. Its methods take the same part of the three documents,
// which is nil in a document that lacks it.
type fieldKeeper struct {
	// lost has the name of an unknown field for each type of which a struct is gone.
	lost map[*typeLayout]string
	// changed has the types of which a struct is new or has changed.
	changed map[*typeLayout]bool
	err     error
}

func (k *fieldKeeper) value(l *typeLayout, stored, before, after []byte) []byte {
	switch {
	case l == nil || l.encodesItself:
	case bytes.Equal(stored, before) && bytes.Equal(before, after):
	case l.kind == reflect.Struct:
		return k.structValue(l, stored, before, after)
	case l.kind == reflect.Map:
		return k.mapValue(l.element, stored, before, after)
	case l.kind == reflect.Slice || l.kind == reflect.Array:
		return k.listValue(l, stored, before, after)
	}
	return after
}

func (k *fieldKeeper) structValue(l *typeLayout, stored, before, after []byte) []byte {
	known, unknown := k.splitFields(l, stored)
	old := valuesByName(membersOf(before))
	exists := bytes.HasPrefix(after, []byte("{"))
	if exists && !bytes.Equal(before, after) {
		k.changed[l] = true
	}
	members := membersOf(after)
	for i, m := range members {
		f, _ := l.fieldNamed([]byte(m.name))
		members[i].value = k.value(f.layout, known[m.name], old[m.name], m.value)
		delete(known, m.name)
	}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		f, _ := l.fieldNamed([]byte(name))
		if !exists || !f.isStruct {
			k.value(f.layout, known[name], old[name], nil)
			continue
		}
		// The struct is omitted because its known fields are zero. It is not gone.
		empty := []byte("{}")
		if old[name] == nil {
			old[name] = empty
		}
		if rest := k.value(f.layout, known[name], old[name], empty); !bytes.Equal(rest, empty) {
			quoted, _ := json.Marshal(name) // a string can always be encoded
			members = append(members, objectMember{quoted: quoted, value: rest})
		}
	}
	if exists {
		return joinMembers(append(members, unknown...))
	}
	for _, m := range unknown {
		if !isZero(m.value) {
			k.lost[l] = m.name
		}
	}
	return after
}

// splitFields returns the values of a stored struct by the names of their fields in l, and its other members.
func (k *fieldKeeper) splitFields(l *typeLayout, stored []byte) (known map[string][]byte, unknown []objectMember) {
	known = make(map[string][]byte)
	for _, m := range membersOf(stored) {
		f, isKnown := l.fieldNamed([]byte(m.name))
		isOmitted := slices.ContainsFunc(l.omitted, func(name string) bool { return isSameName(name, m.name) })
		switch {
		case isKnown && known[f.name] != nil:
			k.err = fmt.Errorf("two stored fields match the field %q, because encoding/json ignores case", f.name)
		case isKnown:
			known[f.name] = m.value
		case !isOmitted && !l.takesAnyName:
			unknown = append(unknown, m)
		}
	}
	return known, unknown
}

var wordSeparators = strings.NewReplacer("_", "", "-", "")

// isSameName reports whether a Go name, such as PaidAt, stands for a stored one, such as paid_at. The tag
// `json:"-"` has replaced the tag that gave the stored name.
func isSameName(goName, stored string) bool {
	return strings.EqualFold(wordSeparators.Replace(goName), wordSeparators.Replace(stored))
}

func (k *fieldKeeper) mapValue(element *typeLayout, stored, before, after []byte) []byte {
	rest, old := valuesByName(membersOf(stored)), valuesByName(membersOf(before))
	members := membersOf(after)
	for i, m := range members {
		members[i].value = k.value(element, rest[m.name], old[m.name], m.value)
		delete(rest, m.name)
	}
	for name, gone := range rest {
		k.value(element, gone, old[name], nil)
	}
	if len(members) == 0 {
		return after
	}
	return joinMembers(members)
}

func (k *fieldKeeper) listValue(l *typeLayout, stored, before, after []byte) []byte {
	whole, old, elements := elementsOf(stored), elementsOf(before), elementsOf(after)
	// An element of an array is identified by its index, and one of a slice by its encoding.
	identity := func(i int, encoded []byte) string {
		if l.kind == reflect.Array {
			return fmt.Sprint(i)
		}
		return string(encoded)
	}
	unmatched, matched := make(map[string][]int), make(map[string][]int)
	for i := range min(len(whole), len(old)) {
		id := identity(i, old[i])
		unmatched[id] = append(unmatched[id], i)
	}
	for i, element := range elements {
		id := identity(i, element)
		if len(unmatched[id]) == 0 {
			k.value(l.element, nil, nil, element)
			continue
		}
		from := unmatched[id][0]
		unmatched[id] = unmatched[id][1:]
		matched[id] = append(matched[id], from)
		elements[i] = k.value(l.element, whole[from], old[from], element)
	}
	for id, gone := range unmatched {
		for _, i := range gone {
			k.value(l.element, whole[i], old[i], nil)
		}
		alike := slices.Concat(matched[id], gone)
		differs := func(i int) bool { return !bytes.Equal(whole[i], whole[alike[0]]) }
		if len(gone) > 0 && len(matched[id]) > 0 && slices.ContainsFunc(alike, differs) {
			k.err = errors.New("one of several elements of a slice that differ only in unknown fields was removed")
		}
	}
	if len(elements) == 0 {
		return after
	}
	return slices.Concat([]byte("["), bytes.Join(elements, []byte(",")), []byte("]"))
}

// isZero reports whether src is how encoding/json writes a zero value. Such a field can be dropped,
// because a program that knows it reads the same without it.
func isZero(src []byte) bool {
	switch string(src) {
	case `null`, `false`, `0`, `""`, `[]`, `"0001-01-01T00:00:00Z"`:
		return true
	}
	return src[0] == '{' && !slices.ContainsFunc(membersOf(src), func(m objectMember) bool { return !isZero(m.value) })
}

// objectMember is a name in a JSON object, and its value.
type objectMember struct {
	name          string
	quoted, value []byte
}

// membersOf returns the members of src, or nil if src is no object.
func membersOf(src []byte) (members []objectMember) {
	for pair := range slices.Chunk(partsOf(src, '{'), 2) {
		m := objectMember{quoted: pair[0], value: pair[1]}
		m.name = string(m.quoted[1 : len(m.quoted)-1])
		if strings.Contains(m.name, `\`) {
			_ = json.Unmarshal(m.quoted, &m.name) // the JSON is valid
		}
		members = append(members, m)
	}
	return members
}

// elementsOf returns the elements of src, or nil if src is no array.
func elementsOf(src []byte) [][]byte { return partsOf(src, '[') }

// partsOf returns the names and values in src, if it begins with the given bracket.
func partsOf(src []byte, bracket byte) (parts [][]byte) {
	if len(src) == 0 || src[0] != bracket {
		return nil
	}
	for src[0] != '}' && src[0] != ']' {
		part, rest := CutValue(SkipSpace(src[1:]))
		if len(part) > 0 {
			parts = append(parts, part)
		}
		src = SkipSpace(rest)
	}
	return parts
}

func valuesByName(members []objectMember) map[string][]byte {
	values := make(map[string][]byte, len(members))
	for _, m := range members {
		values[m.name] = m.value
	}
	return values
}

func joinMembers(members []objectMember) []byte {
	out := []byte{'{'}
	for i, m := range members {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(out, m.quoted...)
		out = append(out, ':')
		out = append(out, m.value...)
	}
	return append(out, '}')
}
