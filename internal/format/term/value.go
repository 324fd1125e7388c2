package term

import (
	"bytes"
	"encoding/json"
	"iter"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// metaPrefix begins the name of an indexed field that is an entry of the metadata. Any other name is the path of a JSON field.
const metaPrefix = "meta:"

func isMeta(field string) bool { return strings.HasPrefix(field, metaPrefix) }

// Values holds the values of an object's siblings, parsed so that index terms can be extracted from them.
type Values []parsedValue

type parsedValue struct {
	meta   []causal.Meta
	expiry int64
	json   gjson.Result // zero if the value is not JSON
}

// ValuesOf returns the values of the siblings, and skips tombstones. The caller must have loaded
// the values that are stored apart from their object.
func ValuesOf(siblings []causal.Sibling) (values Values) {
	for i := range siblings {
		s := &siblings[i]
		if s.Tombstone {
			continue
		}
		v := parsedValue{meta: s.Meta, expiry: s.Expiry}
		// Validate with encoding/json: gjson parses malformed texts too, and its own validation has no limit of depth.
		if text := bytes.TrimPrefix(s.Value, []byte("\ufeff")); json.Valid(text) {
			v.json = gjson.ParseBytes(text)
		}
		values = append(values, v)
	}
	return values
}

// Terms returns the terms that the values have in one field of an index.
func (values Values) Terms(field string) (terms []Term) {
	for i := range values {
		terms = values[i].appendTerms(terms, field)
	}
	return terms
}

func (v *parsedValue) appendTerms(terms []Term, field string) []Term {
	if !isMeta(field) {
		return appendField(terms, v.json, field)
	}
	for _, m := range v.meta {
		if strings.EqualFold(m.Key, field[len(metaPrefix):]) { // HTTP does not keep the case of a header's name
			terms = append(terms, Term{Text: m.Value})
		}
	}
	return terms
}

// PerIndexMax limits how many entries one write may add to one index. Each entry costs every
// replica about as much as a small put.
const PerIndexMax = 1000

// CheckCount returns an error if a value has too many terms for one of the indexes.
func CheckCount(value []byte, meta []causal.Meta, indexes []string) error {
	isLong := len(value) >= PerIndexMax*len("0,")
	if len(indexes) == 0 || !isLong && !slices.ContainsFunc(indexes, replica.IsCompound) {
		return nil
	}
	values := ValuesOf([]causal.Sibling{{Value: value, Meta: meta}})
	for _, index := range indexes {
		if replica.IsCompound(index) {
			if _, err := values[0].tuples(index); err != nil {
				return err
			}
		} else if isLong {
			if n := len(values.Terms(index)); n > PerIndexMax {
				return errTooManyTerms(n, index)
			}
		}
	}
	return nil
}

func errTooManyTerms(n int, index string) error {
	return replica.Invalid("value", "has %d terms for the index %q, and the limit is %d", n, index, PerIndexMax)
}

// Codes returns the codes under which an index lists the values, sorted and without repeats.
func (values Values) Codes(index string) (codes []SortCode) {
	for code := range values.entries(index) {
		codes = append(codes, code)
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// entries yields the codes under which an index lists the values, each with the term of the index's last field.
// A tuple never combines the terms of several siblings.
func (values Values) entries(index string) iter.Seq2[SortCode, Term] {
	return func(yield func(SortCode, Term) bool) {
		var space [2]SortCode
		if !replica.IsCompound(index) {
			for _, t := range values.Terms(index) {
				for _, code := range t.appendCodes(space[:0]) {
					if !yield(code, t) {
						return
					}
				}
			}
			return
		}
		last := strings.Count(index, ",")
		for i := range values {
			tuples, err := values[i].tuples(index)
			if err != nil && !yield(refusedCode(values[i].expiry), Term{}) {
				return
			}
			for _, t := range tuples {
				for _, code := range t[last].appendCodes(space[:0]) {
					if !yield(tupleCode(t[:last], code), t[last]) {
						return
					}
				}
			}
		}
	}
}

// appendField appends the terms that v has at the given path. It searches each element of an array.
func appendField(terms []Term, v gjson.Result, path string) []Term {
	var space [1]pathEnd
	for _, end := range appendEnds(space[:0], v, path) {
		switch v := end.at; {
		case v.IsArray():
			for _, element := range v.ForEach {
				if !element.IsArray() { // skip nested arrays: each level would parse all levels below it again
					terms = appendField(terms, element, end.rest)
				}
			}
		case v.Type == gjson.String:
			terms = append(terms, Term{Text: v.Str})
		case v.Type == gjson.Number || v.IsBool():
			terms = append(terms, Term{Text: v.Raw, IsNumber: readsAsNumber(v.Raw)})
		}
	}
	return terms
}

// A pathEnd is the value that a path leads to, or an array on the way, with the rest of the path.
type pathEnd struct {
	at   gjson.Result
	rest string
}

// appendEnds follows a path through objects. A dot in the path may also be part of a field's name:
// a.b matches both {"a":{"b":1}} and {"a.b":1}.
func appendEnds(ends []pathEnd, v gjson.Result, path string) []pathEnd {
	switch {
	case v.IsArray() || path == "":
		ends = append(ends, pathEnd{v, path})
	case v.IsObject():
		for name, field := range v.ForEach {
			rest, ok := strings.CutPrefix(path, name.Str)
			descends := len(rest) > 1 && rest[0] == '.'
			if ok && (rest == "" || descends) {
				ends = appendEnds(ends, field, strings.TrimPrefix(rest, "."))
			}
		}
	}
	return ends
}
