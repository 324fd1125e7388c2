package term

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// metaPrefix begins the name of an index on metadata. The name of any other index is the path of a JSON field.
const metaPrefix = "meta:"

// Values holds the values of an object's siblings, parsed so that index terms can be extracted from them.
type Values []parsedValue

type parsedValue struct {
	meta []causal.Meta
	json gjson.Result // zero if the value is not JSON
}

// ValuesOf returns the values of the siblings, and skips tombstones. The caller must have loaded
// the values that are stored apart from their object.
func ValuesOf(siblings []causal.Sibling) (values Values) {
	for i := range siblings {
		s := &siblings[i]
		if s.Tombstone {
			continue
		}
		v := parsedValue{meta: s.Meta}
		// Validate with encoding/json: gjson parses malformed texts too, and its own validation has no limit of depth.
		if text := bytes.TrimPrefix(s.Value, []byte("\ufeff")); json.Valid(text) {
			v.json = gjson.ParseBytes(text)
		}
		values = append(values, v)
	}
	return values
}

// Terms returns the terms that the named index extracts from the values.
func (values Values) Terms(index string) (terms []Term) {
	name, isMeta := strings.CutPrefix(index, metaPrefix)
	for i := range values {
		if !isMeta {
			terms = appendField(terms, values[i].json, index)
			continue
		}
		for _, m := range values[i].meta {
			if strings.EqualFold(m.Key, name) { // HTTP does not keep the case of a header's name
				terms = append(terms, Term{Text: m.Value})
			}
		}
	}
	return terms
}

// PerIndexMax limits how many entries one write may add to one index. Each entry costs every
// replica about as much as a small put.
const PerIndexMax = 1000

// CheckCount returns an error if a value has too many terms for one of the indexes.
func CheckCount(value []byte, indexes []string) error {
	if len(indexes) == 0 || len(value) < PerIndexMax*len("0,") {
		return nil
	}
	values := ValuesOf([]causal.Sibling{{Value: value}})
	for _, index := range indexes {
		if n := len(values.Terms(index)); n > PerIndexMax {
			return replica.Invalid("value", "has %d terms for the index %q, and the limit is %d", n, index, PerIndexMax)
		}
	}
	return nil
}

// Codes returns the codes of the terms, sorted and without repeats.
func Codes(terms []Term) (codes []SortCode) {
	for _, t := range terms {
		codes = t.appendCodes(codes)
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// appendField appends the terms that v has at the given path. It searches each element of an array.
// A dot in the path may also be part of a field's name: a.b matches both {"a":{"b":1}} and
// {"a.b":1}.
func appendField(terms []Term, v gjson.Result, path string) []Term {
	switch {
	case v.IsArray():
		for _, element := range v.ForEach {
			if !element.IsArray() { // skip nested arrays: each level would parse all levels below it again
				terms = appendField(terms, element, path)
			}
		}
	case v.IsObject() && path != "":
		for name, field := range v.ForEach {
			rest, ok := strings.CutPrefix(path, name.Str)
			descends := len(rest) > 1 && rest[0] == '.'
			if ok && (rest == "" || descends) {
				terms = appendField(terms, field, strings.TrimPrefix(rest, "."))
			}
		}
	case path != "":
	case v.Type == gjson.String:
		terms = append(terms, Term{Text: v.Str})
	case v.Type == gjson.Number || v.IsBool():
		terms = append(terms, Term{Text: v.Raw, IsNumber: readsAsNumber(v.Raw)})
	}
	return terms
}
