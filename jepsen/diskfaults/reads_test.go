package diskfaults

import (
	"errors"
	"slices"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// shownKey is a key in an answer, with the version of its value.
type shownKey struct {
	name    string
	version int
}

func TestJudgeRangesQueriesAndCounts(t *testing.T) {
	l := ledger{Keys: []*entry{
		{Type: indexedType, Name: "a", Bytes: smallBytes, Version: 2},
		{Type: indexedType, Name: "b", Bytes: smallBytes, Version: 4},
		{Type: indexedType, Name: "c", Bytes: smallBytes},
		{Type: plainType, Name: "d", Bytes: smallBytes, Version: 6},
	}}
	for name, c := range map[string]struct {
		shown           []shownKey
		want, wantCount error
	}{
		"all values":             {shown: []shownKey{{"a", 2}, {"b", 4}}},
		"an older value":         {shown: []shownKey{{"a", 1}, {"b", 4}}, want: errWrongAnswer},
		"the wrong order":        {shown: []shownKey{{"b", 4}, {"a", 2}}, want: errWrongAnswer},
		"a lost key":             {[]shownKey{{"a", 2}}, errWrongAnswer, errWrongAnswer},
		"a key twice":            {[]shownKey{{"a", 2}, {"b", 4}, {"b", 4}}, errWrongAnswer, errWrongAnswer},
		"a value that came back": {[]shownKey{{"a", 2}, {"b", 4}, {"c", 5}}, errWrongAnswer, errWrongAnswer},
	} {
		var items []*ringdv1.ListRangeResponse_Item
		var matches []*ringdv1.QueryResponse_Item
		for _, key := range c.shown {
			siblings := []*ringdv1.Sibling{{Value: l.Keys[0].value(key.version)}}
			items = append(items, &ringdv1.ListRangeResponse_Item{Key: []byte(key.name), Siblings: siblings})
			matches = append(matches, &ringdv1.QueryResponse_Item{Key: []byte(key.name), Term: []byte(termOf(key.version))})
		}
		if err := l.judgeRange(indexedType, items); !errors.Is(err, c.want) {
			t.Errorf("%s in a range: %v, want %v", name, err, c.want)
		}
		if err := l.judgeQuery(matches); !errors.Is(err, c.want) {
			t.Errorf("%s in a query: %v, want %v", name, err, c.want)
		}
		if err := l.judgeCount(indexedType, len(c.shown)); !errors.Is(err, c.wantCount) {
			t.Errorf("%s in a count: %v, want %v", name, err, c.wantCount)
		}
	}
}

func TestJudgeObjects(t *testing.T) {
	o := &object{Type: mapType, Count: 2, CountUnknown: 1, Elements: []string{"added"}, ElementsUnknown: []string{"unknown"}}
	for name, c := range map[string]struct {
		count    int64
		elements []string
		want     error
	}{
		"acknowledged changes":      {2, []string{"added"}, nil},
		"unknown outcomes too":      {3, []string{"added", "unknown"}, nil},
		"a lost increment":          {1, []string{"added"}, errWrongAnswer},
		"a repeated increment":      {4, []string{"added"}, errWrongAnswer},
		"a lost element":            {2, []string{"unknown"}, errWrongAnswer},
		"an element that came back": {2, []string{"added", "removed"}, errWrongAnswer},
	} {
		entries := []*ringdv1.Entry{{Value: &ringdv1.Entry_Counter{Counter: c.count}}}
		for _, element := range c.elements {
			entries = append(entries, &ringdv1.Entry{Value: &ringdv1.Entry_Element{Element: []byte(element)}})
		}
		if err := o.judge(entries); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestJudgeValuesAndEstimates(t *testing.T) {
	register := object{Type: registerType, Value: "last", ValuesUnknown: []string{"unknown"}}
	assigned := func(value string) *ringdv1.Entry {
		return &ringdv1.Entry{Value: &ringdv1.Entry_Register{Register: []byte(value)}}
	}
	flag := func(is bool) *ringdv1.Entry { return &ringdv1.Entry{Value: &ringdv1.Entry_Flag{Flag: is}} }
	estimate := func(n uint64) *ringdv1.Entry {
		return &ringdv1.Entry{Value: &ringdv1.Entry_Cardinality{Cardinality: n}}
	}
	for name, c := range map[string]struct {
		object object
		shown  *ringdv1.Entry
		want   error
	}{
		"the last value":        {register, assigned("last"), nil},
		"an unknown outcome":    {register, assigned("unknown"), nil},
		"an older value":        {register, assigned("older"), errWrongAnswer},
		"a lost register":       {register, nil, errWrongAnswer},
		"an enabled flag":       {object{Type: flagType, Value: enabled}, flag(true), nil},
		"a lost enabling":       {object{Type: flagType, Value: enabled}, flag(false), errWrongAnswer},
		"a lost disabling":      {object{Type: flagType}, flag(true), errWrongAnswer},
		"all observed elements": {object{Type: hyperLogLogType, Count: 3}, estimate(3), nil},
		"a lost element":        {object{Type: hyperLogLogType, Count: 3}, estimate(2), errWrongAnswer},
	} {
		if err := c.object.judge([]*ringdv1.Entry{c.shown}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestEveryDataTypeHasObjects(t *testing.T) {
	for number, name := range ringdv1.DataKind_name {
		kind := ringdv1.DataKind(number)
		hasObjects := slices.ContainsFunc(objectTypes, func(b *ringdv1.BucketType) bool { return b.Data == kind })
		if kind != ringdv1.DataKind_DATA_KIND_NONE && !hasObjects {
			t.Errorf("no trial reads %s", name)
		}
	}
}
