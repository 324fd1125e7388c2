package term

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/ringd/ringd/replica"
)

// A termTuple has a term for each field of a compound index. As in MongoDB, the fields inside one array take their
// terms from the same element. Apart from those, only one field may have several terms, because the number of
// tuples would otherwise be a product.
type termTuple [replica.IndexFieldsMax]Term

// A fieldPath is a field of an index, as seen from a part of a value.
type fieldPath struct {
	position int
	// path is what remains of the field's name.
	path string
}

// tupleMaker makes the tuples that a value has in one index.
type tupleMaker struct {
	value  *parsedValue
	index  string
	fields []string
}

// tuples returns the tuples that v has in a compound index, or the reason why a put refuses v.
func (v *parsedValue) tuples(index string) ([]termTuple, error) {
	m := tupleMaker{value: v, index: index, fields: replica.IndexFields(index)}
	paths := make([]fieldPath, len(m.fields))
	for i, field := range m.fields {
		paths[i] = fieldPath{i, field}
	}
	return m.within(v.json, paths)
}

// within returns the tuples of a part of the value. They have terms only in the fields of the given paths.
func (m tupleMaker) within(part gjson.Result, paths []fieldPath) (tuples []termTuple, refusal error) {
	several := ""
	for len(paths) > 0 {
		var group []fieldPath
		var found []termTuple
		var err error
		array, inside := sharedArray(part, paths)
		if len(inside) > 1 {
			group = inside
			found, err = m.ofElements(array, inside)
		} else {
			group = paths[:1]
			found, err = m.ofField(part, paths[0])
		}
		switch field := m.fields[paths[0].position]; {
		case err != nil:
			refusal = cmp.Or(refusal, err)
		case len(found) == 0:
			return nil, nil
		case len(found) > 1 && several != "":
			refusal = cmp.Or[error](refusal, replica.Invalid("value",
				"has several terms in both %q and %q, but the index %q allows that only within one array", several, field, m.index))
		case len(found) > 1:
			several = field
			fallthrough
		default:
			tuples = combine(tuples, found, group)
		}
		paths = without(paths, group)
	}
	if refusal != nil {
		return nil, refusal
	}
	return tuples, nil
}

func (m tupleMaker) ofField(part gjson.Result, c fieldPath) ([]termTuple, error) {
	var terms []Term
	if field := m.fields[c.position]; isMeta(field) {
		terms = m.value.appendTerms(nil, field)
	} else {
		terms = appendField(nil, part, c.path)
	}
	if len(terms) > PerIndexMax {
		return nil, errTooManyTerms(len(terms), m.index)
	}
	tuples := make([]termTuple, len(terms))
	for i, t := range terms {
		tuples[i][c.position] = t
	}
	return tuples, nil
}

func (m tupleMaker) ofElements(array gjson.Result, paths []fieldPath) (tuples []termTuple, _ error) {
	for _, element := range array.ForEach {
		if element.IsArray() {
			continue
		}
		found, err := m.within(element, paths)
		if err != nil {
			return nil, err
		}
		tuples = append(tuples, found...)
		if len(tuples) > PerIndexMax {
			return nil, replica.Invalid("value", "has more than %d entries for the index %q", PerIndexMax, m.index)
		}
	}
	return tuples, nil
}

// sharedArray returns the array that has all terms of the first path, if there is one. It also returns the
// paths of which the same is true, as seen from its elements.
func sharedArray(part gjson.Result, paths []fieldPath) (array gjson.Result, inside []fieldPath) {
	head, _, _ := strings.Cut(paths[0].path, ".")
	mayShare := func(c fieldPath) bool { return part.IsArray() || strings.HasPrefix(c.path, head) }
	if !slices.ContainsFunc(paths[1:], mayShare) {
		return array, nil
	}
	for i, c := range paths {
		var ends []pathEnd
		if !isMeta(c.path) {
			ends = appendEnds(nil, part, c.path)
		}
		isInArray := len(ends) == 1 && ends[0].at.IsArray()
		if i == 0 && !isInArray {
			return array, nil
		}
		if isInArray && (i == 0 || ends[0].at.Index == array.Index) {
			array = ends[0].at
			inside = append(inside, fieldPath{c.position, ends[0].rest})
		}
	}
	return array, inside
}

// combine adds the group's terms in found to those in tuples. One of the two has at most one tuple.
func combine(tuples, found []termTuple, group []fieldPath) []termTuple {
	if len(tuples) == 0 {
		return found
	}
	if len(found) > 1 {
		tuples = slices.Repeat(tuples, len(found))
	}
	for i := range tuples {
		for _, c := range group {
			tuples[i][c.position] = found[min(i, len(found)-1)][c.position]
		}
	}
	return tuples
}

func without(paths, group []fieldPath) []fieldPath {
	if len(group) == 1 {
		return paths[1:]
	}
	return slices.DeleteFunc(slices.Clone(paths), func(c fieldPath) bool {
		return slices.ContainsFunc(group, func(g fieldPath) bool { return g.position == c.position })
	})
}
