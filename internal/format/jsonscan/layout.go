package jsonscan

import (
	"cmp"
	"encoding"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// typeLayout describes how encoding/json maps JSON fields and elements onto a Go type. It is nil
// for a type that decodes itself from JSON.
type typeLayout struct {
	kind reflect.Kind
	// encodesItself is true if the type has a method that encodes it.
	encodesItself bool
	// takesAnyName is true for a struct that embeds a map or a jsontext.Value, which gets the fields
	// with other names.
	takesAnyName bool
	// omitted has the Go names of a struct's fields with the tag `json:"-"`.
	omitted []string
	// fields lists the fields of a struct. Fields of embedded structs come last, because outer fields
	// hide them.
	fields []field
	// element is the layout of the elements of a slice, an array or a map.
	element *typeLayout
}

type field struct {
	name   string
	layout *typeLayout
	// isStruct is true for a struct, and false for a pointer to one.
	isStruct bool
}

// fieldNamed finds a field by name. Like encoding/json, it prefers an exact match to a
// case-insensitive one.
func (l *typeLayout) fieldNamed(name []byte) (field, bool) {
	i := slices.IndexFunc(l.fields, func(f field) bool { return f.name == string(name) })
	if i < 0 {
		text := string(name)
		i = slices.IndexFunc(l.fields, func(f field) bool { return strings.EqualFold(f.name, text) })
	}
	if i < 0 {
		return field{}, false
	}
	return l.fields[i], true
}

// layouts caches the results of layoutOf.
var layouts sync.Map

func layoutOf(t reflect.Type) *typeLayout {
	if cached, ok := layouts.Load(t); ok {
		return cached.(*typeLayout)
	}
	l := newLayout(t, make(map[reflect.Type]*typeLayout))
	layouts.Store(t, l)
	return l
}

// newLayout computes the layout of t. The map holds the types visited so far, so that a recursive
// type does not cause an endless loop.
func newLayout(t reflect.Type, begun map[reflect.Type]*typeLayout) *typeLayout {
	t = withoutPointers(t)
	switch reflect.New(t).Interface().(type) {
	case json.Unmarshaler, json.UnmarshalerFrom:
		return nil
	}
	if l, ok := begun[t]; ok {
		return l
	}
	l := &typeLayout{kind: t.Kind(), encodesItself: EncodesItself(t)}
	begun[t] = l
	switch t.Kind() {
	case reflect.Interface:
		l.element = l
	case reflect.Slice, reflect.Array, reflect.Map:
		l.element = newLayout(t.Elem(), begun)
	case reflect.Struct:
		l.addFields(t, begun)
	}
	return l
}

// addFields adds the fields of the struct type t, and of the structs that it embeds.
func (l *typeLayout) addFields(t reflect.Type, begun map[reflect.Type]*typeLayout) {
	structs := []reflect.Type{t} // a work list; embedded structs are appended to it
	for i := 0; i < len(structs); i++ {
		for f := range structs[i].Fields() {
			tag := f.Tag.Get("json")
			name, options, _ := strings.Cut(tag, ",")
			inner := withoutPointers(f.Type)
			isStruct := inner.Kind() == reflect.Struct
			isGoEmbedded := f.Anonymous && isStruct
			hasEmbedTag := name == "" && slices.Contains(strings.Split(options, ","), "embed")
			switch {
			case tag == "-":
				l.omitted = append(l.omitted, f.Name)
			case !f.IsExported() && !isGoEmbedded:
			case hasEmbedTag && (inner.Kind() == reflect.Map || inner == reflect.TypeFor[jsontext.Value]()):
				l.takesAnyName = true
			case isStruct && name == "" && (isGoEmbedded || hasEmbedTag):
				if !slices.Contains(structs, inner) {
					structs = append(structs, inner)
				}
			default:
				l.fields = append(l.fields,
					field{cmp.Or(name, f.Name), newLayout(inner, begun), f.Type.Kind() == reflect.Struct})
			}
		}
	}
}

// EncodesItself reports whether encoding/json calls a method of t to encode it.
func EncodesItself(t reflect.Type) bool {
	switch reflect.New(t).Interface().(type) {
	case json.Marshaler, json.MarshalerTo, encoding.TextMarshaler, encoding.TextAppender:
		return true
	}
	return false
}

func withoutPointers(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}
