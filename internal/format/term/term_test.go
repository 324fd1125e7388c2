package term_test

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica/causal"
)

func TestTermsOfValues(t *testing.T) {
	for _, c := range []struct{ index, value, want string }{
		{"a", `{"b":1,"a":"K\u00f6ln"}`, "[{Köln false}]"},
		{"a", "\ufeff \r\n{\"\\u0061\" : -1.50 }\n", "[{-1.50 true}]"},
		{"a", `{"a":["x",2,true,null,{"b":1},[3],""]}`, "[{x false} {2 true} {true false} { false}]"},
		{"a.b", `{"a":[{"b":1},{"b":[2]},3],"a.b":4,"ab":5,"b":6}`, "[{1 true} {2 true} {4 true}]"},
		{"a*", `{"ab":1,"a*":2}`, "[{2 true}]"},
		{"a", `{"a":1e99999}`, "[{1e99999 false}]"},
		{"a", `{"A":1,"b":{"a":1}}`, "[]"},
		{"a", `{"a":1`, "[]"},
		{"a", `"a"`, "[]"},
		{"a", strings.Repeat("[", 1<<20), "[]"},
		{"meta:Owner", "no JSON", "[{alice false}]"},
	} {
		values := term.ValuesOf([]causal.Sibling{{Value: []byte(c.value), Meta: []causal.Meta{{Key: "owner", Value: "alice"}}}})
		if got := fmt.Sprint(values.Terms(c.index)); got != c.want {
			t.Errorf("%s of %.80q is %s, want %s", c.index, c.value, got, c.want)
		}
	}
}

// Codes are stored on disk, so their bytes must not change.
func TestCodesStay(t *testing.T) {
	got := term.ValuesOf([]causal.Sibling{{Value: []byte(`{"a":["12","007",-0.5,0,"12"]}`)}}).Codes("a")
	want := []term.SortCode{"n\x7e\x7f\x7f\x7f\x7f\xca\xfen-0.5", "n\x80n0", "n\x81\x80\x80\x80\x8212\x01t12", "t007", "t12"}
	if !slices.Equal(got, want) {
		t.Errorf("the codes are %q", got)
	}
}

// codesOf returns the codes of a number in a field, or of any bytes in the metadata.
func codesOf(t term.Term) []term.SortCode {
	if t.IsNumber {
		return term.ValuesOf([]causal.Sibling{{Value: []byte(`{"a":` + t.Text + `}`)}}).Codes("a")
	}
	return term.ValuesOf([]causal.Sibling{{Meta: []causal.Meta{{Key: "a", Value: t.Text}}}}).Codes("meta:a")
}

// wantMatch checks that a query with c finds the stored term exactly once if want is set, and otherwise not at all.
func wantMatch(t *rapid.T, c term.Condition, stored term.Term, want bool) {
	found := 0
	for _, code := range codesOf(stored) {
		if decoded, isWhole := code.Term(); isWhole && decoded != stored {
			t.Fatalf("%q stands for %v", code, decoded)
		}
		if c.Entries().Contains(code.Entry("\xffkey")) && c.Wants(stored, code) {
			found++
		}
	}
	if found > 1 || found == 1 != want {
		t.Fatalf("%q finds %v %d times", c, stored, found)
	}
}

func between(from, to string) term.Condition { return term.Bounds{From: from, To: to}.Condition() }

func TestNumbersCompareExactly(t *testing.T) {
	number := rapid.StringMatching(`-?(0|[19][019]{0,2}|1844674407370955161[45])(\.[019]{1,3})?([eE][-+]?([012]|128|300))?`)
	compare := func(a, b string) int {
		x, _ := new(big.Rat).SetString(a)
		y, _ := new(big.Rat).SetString(b)
		return x.Cmp(y)
	}
	rapid.Check(t, func(t *rapid.T) {
		n, a, b := term.Term{Text: number.Draw(t, "n"), IsNumber: rapid.Bool().Draw(t, "kind")}, number.Draw(t, "a"), number.Draw(t, "b")
		wantMatch(t, between(a, b), n, compare(a, n.Text) <= 0 && compare(n.Text, b) <= 0)
		wantMatch(t, between("", b), n, compare(n.Text, b) <= 0)
		wantMatch(t, between(a, ""), n, compare(a, n.Text) <= 0)
		wantMatch(t, term.Bounds{From: a, WithoutFrom: true}.Condition(), n, compare(a, n.Text) < 0)
		wantMatch(t, term.Bounds{From: a, To: b, WithoutTo: true}.Condition(), n, compare(a, n.Text) <= 0 && compare(n.Text, b) < 0)
		wantMatch(t, term.Equal(a), n, a == n.Text || n.IsNumber && compare(a, n.Text) == 0)
		wantMatch(t, term.Condition{}, n, true)
	})
}

func TestTextsCompareByTheirBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		head := strings.Repeat("x", rapid.SampledFrom([]int{1, 254, 255, 300}).Draw(t, "head")) // near the length at which a code truncates its text
		draw := func() string {
			return head + string(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 0xff}), 0, 3).Draw(t, "tail"))
		}
		s, a, b := term.Term{Text: draw()}, draw(), draw()
		wantMatch(t, between(a, b), s, a <= s.Text && s.Text <= b)
		wantMatch(t, term.Bounds{From: a, To: b, WithoutFrom: true, WithoutTo: true}.Condition(), s, a < s.Text && s.Text < b)
		wantMatch(t, term.Prefix(a), s, strings.HasPrefix(s.Text, a))
		wantMatch(t, term.Equal(a), s, s.Text == a)
		wantMatch(t, term.Equal(s.Text), s, true)
		wantMatch(t, between("0", ""), s, false)
	})
}
