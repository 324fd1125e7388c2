package term

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/ringd/ringd/internal/format/typo"
)

// This file recognises what a user may have meant by a query that finds nothing. It has no bearing on what matches.

// looseNumber matches numbers as people and programs write them: with a plus, with spaces around
// them or in place of a plus, with leading zeros, with groups of digits, with a decimal comma, or
// without a digit on one side of the point.
var looseNumber = regexp.MustCompile(`(?i)^\s*[-+−]?(inf|infinity|nan|(\d+([,_' ]\d+)*(\.\d*)?|\d+(\.\d{3})+(,\d+)?|[.,]\d+)(e[-+ ]?\d+)?)\s*$`)

// ResemblesNumber reports whether a person would take the text for a number, although it is not a valid JSON number.
func ResemblesNumber(text string) bool {
	return len(text) <= numberBytesMax && !readsAsNumber(text) && looseNumber.MatchString(text)
}

// MistakenBound returns a bound that causes b to compare strings although the user probably meant
// numbers: either the bound looks like a number but is not valid JSON, or only the other bound is a
// number.
func (b Bounds) MistakenBound() (string, bool) {
	if b.AsText {
		return "", false
	}
	for _, pair := range [][2]string{{b.From, b.To}, {b.To, b.From}} {
		bound, other := pair[0], pair[1]
		isOnlyText := bound != "" && !readsAsNumber(bound) && readsAsNumber(other)
		if isOnlyText || ResemblesNumber(bound) {
			return bound, true
		}
	}
	return "", false
}

const (
	// fieldsMax, fieldBytesMax and fieldDepthMax bound the work of Values.Fields. Depth is costly,
	// because each level of nesting parses all levels below it again.
	fieldsMax     = 256
	fieldBytesMax = 128
	fieldDepthMax = 4
)

// Fields returns the sorted names of the indexes that would find a term in the values. For large
// values, the list is incomplete.
func (values Values) Fields() []string {
	fields := fieldSet{}
	for i := range values {
		for _, m := range values[i].meta {
			fields.add(metaPrefix + m.Key)
		}
		fields.addAll(values[i].json, "", fieldDepthMax)
	}
	return slices.Sorted(maps.Keys(fields))
}

type fieldSet map[string]bool

func (s fieldSet) add(path string) {
	if path != "" && len(path) <= fieldBytesMax && len(s) < fieldsMax {
		s[path] = true
	}
}

// addAll adds the fields of v, which is at the given path. Of an array, it examines only the first
// element.
func (s fieldSet) addAll(v gjson.Result, path string, depth int) {
	if v.IsArray() {
		v = v.Get("0")
	}
	switch {
	case v.Type == gjson.String || v.Type == gjson.Number || v.IsBool():
		s.add(path)
	case v.IsObject() && depth > 0:
		for name, field := range v.ForEach {
			if len(s) == fieldsMax {
				break
			}
			s.addAll(field, strings.TrimPrefix(path+"."+name.Str, "."), depth-1)
		}
	}
}

// NearestField returns the element of fields that a mistyped index name most likely refers to, if
// there is one.
func NearestField(index string, fields []string) (string, bool) {
	for _, isNear := range []func(a, b string) bool{strings.EqualFold, endAlike, typo.Alike} {
		i := slices.IndexFunc(fields, func(field string) bool { return isNear(plainName(index), plainName(field)) })
		if i >= 0 {
			return fields[i], true
		}
	}
	return "", false
}

// plainName normalizes a field path, so that zipCode, zip_code and "Zip Code" compare equal.
func plainName(path string) string { return withoutGaps.Replace(strings.ToLower(path)) }

var withoutGaps = strings.NewReplacer("_", "", "-", "", " ", "")

// endAlike reports whether two paths end in the same component, as zip, address.zip and meta:zip do.
func endAlike(a, b string) bool {
	last := func(path string) string { return path[strings.LastIndexAny(path, ".:")+1:] }
	return last(a) == last(b)
}
