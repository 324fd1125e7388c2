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

func TestValuesThatAPutRefusesHaveNoEntries(t *testing.T) {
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
		{"a,b", `{"a":[1,2],"b":[3,4]}`, `both "a" and "b"`, 0},
		{"a,b", `{"a":1,"a":2,"b":3,"b":4}`, `both "a" and "b"`, 0},
		{"meta:m,b", `{"b":[3,4]}`, `both "meta:m" and "b"`, 0},
		{"a,b", `{"a":1,"b":` + list(term.PerIndexMax+1) + `}`, "1001 terms", 0},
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
