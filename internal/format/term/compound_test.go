package term_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica/causal"
)

// Codes are stored on disk, so their bytes must not change.
func TestCompoundCodesStay(t *testing.T) {
	value := `{"a":["0",0.0,"x\u0000","` + strings.Repeat("y", 256) + `"],"c":"z"}`
	values := term.ValuesOf([]causal.Sibling{{Value: []byte(value), Meta: []causal.Meta{{Key: "b", Value: ""}}}})
	want := []term.SortCode{
		"2h\x80\xfa\x90\x36\x54\xca\x03\xd1\x34\x35\xe8\xef\xd5\x43\x7f\x15\x8e\xb7\xeb\x73\x84\xe6\xf7\x12\x81\x81\xa9\x58\x98\x46\x64\x29" +
			"\x00\x01t\x00\x01tz\x00\x01,,",
		"2n\x80\x00\x01t\x00\x01tz\x00\x01,,",
		"2n\x80\x00\x01t\x00\x01tz\x00\x010,,",
		"2tx\x00\xff\x00\x01t\x00\x01tz\x00\x01,,",
	}
	if got := values.Codes("a,meta:b,c"); !slices.Equal(got, want) {
		t.Errorf("the codes are %+q", got)
	}
}

func TestValuesThatAPutRefusesHaveOnlyTheirMark(t *testing.T) {
	list := func(n int) string { return "[" + strings.Repeat("1,", n-1) + "1]" }
	twice := []causal.Meta{{Key: "M", Value: "x"}, {Key: "m", Value: "y"}}
	for _, c := range []struct {
		index, value, refusal string
		codes                 int
	}{
		{"a,b", `{"a":[1,2],"b":[3]}`, "", 2},
		{"a,b", `{"a":1,"b":` + list(term.PerIndexMax) + `}`, "", 1},
		{"a,b,c", `{"a":[1,2],"b":[3,4]}`, "", 0},
		{"a,b", `{"a":null,"b":1}`, "", 0},
		{"a,b", `{"a":[1,2],"b":[3,4]}`, `both "a" and "b"`, 1},
		{"a,b", `{"a":1,"a":2,"b":3,"b":4}`, `both "a" and "b"`, 1},
		{"meta:m,b", `{"b":[3,4]}`, `both "meta:m" and "b"`, 1},
		{"a,b", `{"a":1,"b":` + list(term.PerIndexMax+1) + `}`, "1001 terms", 1},
		{"a.x,a.y,b", `{"a":[{"x":1,"y":1},{"x":2,"y":2}],"b":[3,4]}`, `both "a.x" and "b"`, 1},
		{"a.x,a.y", `{"a":[{"x":[1,2],"y":[1,2]}]}`, `both "a.x" and "a.y"`, 1},
		{"a.x,a.y", `{"a":[{"x":1,"y":1},{"x":2,"y":` + list(term.PerIndexMax) + `}]}`, "more than 1000 entries", 1},
	} {
		err := term.CheckCount([]byte(c.value), twice, []string{"other", c.index})
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s of %.40s: got %v, want %q", c.index, c.value, err, c.refusal)
		}
		if got := term.ValuesOf([]causal.Sibling{{Value: []byte(c.value), Meta: twice}}).Codes(c.index); len(got) != c.codes {
			t.Errorf("%s of %.40s has the codes %q", c.index, c.value, got)
		}
	}
}

// The value must have the same codes as the flat values, which have one tuple each.
func TestFieldsOfOneArrayArePairedByElement(t *testing.T) {
	codesOf := func(index string, values ...string) []term.SortCode {
		var siblings []causal.Sibling
		for _, value := range values {
			siblings = append(siblings, causal.Sibling{Value: []byte(value), Meta: []causal.Meta{{Key: "m", Value: "v"}}})
		}
		return term.ValuesOf(siblings).Codes(index)
	}
	for _, c := range []struct {
		index, value string
		flat         []string
	}{
		{"i.x,i.y", `{"i":[{"x":1,"y":2},{"x":3,"y":4},{"x":5},{"y":6}]}`, []string{`{"i.x":1,"i.y":2}`, `{"i.x":3,"i.y":4}`}},
		{"i.x,t,i.y", `{"t":0,"i":[{"x":1,"y":[2,3]}]}`, []string{`{"t":0,"i.x":1,"i.y":2}`, `{"t":0,"i.x":1,"i.y":3}`}},
		{"x,meta:m,y", ` [{"x":1,"y":2},{"x":3}]`, []string{`{"x":1,"y":2}`}},
		{"a.b.x,a.b.y", `{"a.b":[{"x":1,"y":2},{"x":3}]}`, []string{`{"a.b.x":1,"a.b.y":2}`}},
		{"a.b.x,a.b.y,a.z", `{"a":[{"b":[{"x":1,"y":2},{"x":3}],"z":4},{"z":5}]}`, []string{`{"a.b.x":1,"a.b.y":2,"a.z":4}`}},
		{"a.b.x,a.c.y", `{"a":{"b":[{"x":1},{"x":2}],"c":[{"y":3}]}}`, []string{`{"a.b.x":1,"a.c.y":3}`, `{"a.b.x":2,"a.c.y":3}`}},
		{"i.x,i.y", `{"i":[{"x":1},{"x":2}],"i.y":3}`, []string{`{"i.x":1,"i.y":3}`, `{"i.x":2,"i.y":3}`}},
	} {
		got, want := codesOf(c.index, c.value), codesOf(c.index, c.flat...)
		if len(want) != len(c.flat) || !slices.Equal(got, want) {
			t.Errorf("%s of %s has the codes %q, want %q", c.index, c.value, got, want)
		}
	}
}
