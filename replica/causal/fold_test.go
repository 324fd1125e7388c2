package causal_test

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
)

func TestFoldOfAnyObject(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o, other := drawObject.Draw(t, "object"), drawObject.Draw(t, "other")
		before := string(causal.AppendObject(nil, o))
		for _, options := range []causal.FoldOptions{{}, {LastWriteWins: true}, {Now: 4}, {LastWriteWins: true, Now: 4}, {Now: math.MaxInt64}} {
			got := must(t, causal.Fold(o, options))
			if !got.Context.Equal(o.Context) {
				t.Fatalf("%+v: the context became %v", options, got.Context)
			}
			if !same(causal.Fold(got, options), got) {
				t.Fatalf("%+v: folding twice gives something else", options)
			}
			if !same(causal.Fold(causal.Merge(o, other), options), causal.Fold(causal.Merge(other, o), options)) {
				t.Fatalf("%+v: what is shown depends on the order of merging", options)
			}
			if len(got.Siblings) == 0 && len(o.Siblings) > 0 && options.Now == 0 {
				t.Fatalf("%+v: nothing is left of %v", options, o)
			}
			if got.Live() && !o.LiveAt(options.Now) {
				t.Fatalf("%+v: what is shown of %v has a value: %v", options, o, got.Live())
			}
			checkFolded(t, o, got, options)
		}
		if string(causal.AppendObject(nil, o)) != before {
			t.Fatalf("the object changed")
		}
		// What a client was shown, it replaces with all that was folded away.
		next := causal.Dot{Actor: 4, Counter: 1}
		if w := causal.Write(o, causal.Context{Seen: causal.Fold(o, causal.FoldOptions{}).Context}, siblingOf(next, false)); len(w.Siblings) != 1 {
			t.Fatalf("a write with the context shown leaves %v", dots(w))
		}
	})
}

// checkFolded holds each sibling, shown or not, to the rules of Fold.
func checkFolded(t *rapid.T, o, got causal.Object, options causal.FoldOptions) {
	shown := make(map[causal.Dot]bool)
	for _, s := range got.Siblings {
		shown[s.Dot] = true
	}
	isGone := func(s causal.Sibling) bool { return s.Expiry != 0 && s.Expiry <= options.Now }
	// Which sibling of a request counts: the first, of those that are not gone.
	isTwin := func(s causal.Sibling) bool {
		for _, first := range o.Siblings {
			isEarlier := first.Time < s.Time || first.Time == s.Time && first.Dot.Compare(s.Dot) < 0
			if isEarlier && first.Request == s.Request && s.Request != (causal.RequestID{}) &&
				(options.LastWriteWins || !isGone(first)) {
				return true
			}
		}
		return false
	}
	// All values differ here, but deletions are equal: only the first counts.
	hasEqual := func(s causal.Sibling) bool {
		return s.Tombstone && !options.LastWriteWins && slices.ContainsFunc(o.Siblings, func(first causal.Sibling) bool {
			return first.Tombstone && first.Dot.Compare(s.Dot) < 0 && !isTwin(first) && !isGone(first)
		})
	}
	for _, s := range o.Siblings {
		beaten := isTwin(s) || isGone(s) || hasEqual(s)
		for _, other := range o.Siblings {
			if options.LastWriteWins && !isTwin(other) &&
				(other.Time > s.Time || other.Time == s.Time && other.Dot.Compare(s.Dot) > 0) {
				beaten = true
			}
		}
		if shown[s.Dot] == beaten {
			t.Fatalf("%+v of %v: %v is shown: %v", options, o, s.Dot, shown[s.Dot])
		}
	}
}

// TestFoldExpired: the instant itself is past; what the newest value replaced
// does not come back when that expires; a deletion is shown unless it expires itself.
func TestFoldExpired(t *testing.T) {
	at := func(counter, expiry uint64, tombstone bool) causal.Sibling {
		return causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: counter}, Time: causal.HLC(counter), Expiry: int64(expiry), Tombstone: tombstone}
	}
	old, expiring, deletion, swept := at(1, 0, false), at(2, 100, false), at(3, 0, true), at(3, 1, true)
	for _, c := range []struct {
		siblings []causal.Sibling
		options  causal.FoldOptions
		want     string
	}{
		{[]causal.Sibling{expiring}, causal.FoldOptions{Now: 99}, "[1:2]"},
		{[]causal.Sibling{expiring}, causal.FoldOptions{Now: 100}, "[]"},
		{[]causal.Sibling{expiring}, causal.FoldOptions{}, "[1:2]"},
		{[]causal.Sibling{old, expiring}, causal.FoldOptions{Now: 100}, "[1:1]"},
		{[]causal.Sibling{old, expiring}, causal.FoldOptions{Now: 100, LastWriteWins: true}, "[]"},
		{[]causal.Sibling{expiring, deletion}, causal.FoldOptions{Now: 100}, "[1:3]"},
		{[]causal.Sibling{old, swept}, causal.FoldOptions{Now: 100}, "[1:1]"},
		{[]causal.Sibling{old, swept}, causal.FoldOptions{Now: 100, LastWriteWins: true}, "[1:1]"},
		{[]causal.Sibling{old, deletion}, causal.FoldOptions{Now: 100, LastWriteWins: true}, "[1:3]"},
		{[]causal.Sibling{swept}, causal.FoldOptions{Now: 100}, "[]"},
	} {
		o := causal.Object{Context: causal.Vector{{Actor: 1, Counter: 3}}, Siblings: c.siblings}
		if got := dots(causal.Fold(o, c.options)); got != c.want {
			t.Errorf("%v with %+v: %v, want %v", dots(o), c.options, got, c.want)
		}
		if len(o.Siblings) != len(c.siblings) || !o.Context.Equal(causal.Fold(o, c.options).Context) {
			t.Errorf("%+v: the object or its context changed", c.options)
		}
	}
}

// TestFoldOfEqualSiblings: equal siblings count once, and stay until the last of them expires.
func TestFoldOfEqualSiblings(t *testing.T) {
	at := func(counter uint64, change func(*causal.Sibling)) causal.Sibling {
		s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: counter}, Value: []byte("v"), ValueSize: 1, Expiry: 50}
		change(&s)
		return s
	}
	same := func(*causal.Sibling) {}
	expires := func(at int64) func(*causal.Sibling) { return func(s *causal.Sibling) { s.Expiry = at } }
	for name, c := range map[string]struct {
		second func(*causal.Sibling)
		want   string
	}{
		"equal":                {same, "[1:1]"},
		"modified later":       {func(s *causal.Sibling) { s.Time = 7 }, "[1:1]"},
		"expires later":        {expires(51), "[1:2]"},
		"expires sooner":       {expires(49), "[1:1]"},
		"never expires":        {expires(0), "[1:2]"},
		"another value":        {func(s *causal.Sibling) { s.Value = []byte("w") }, "[1:1 1:2]"},
		"another content type": {func(s *causal.Sibling) { s.ContentType = "text/plain" }, "[1:1 1:2]"},
		"other metadata":       {func(s *causal.Sibling) { s.Meta = []causal.Meta{{Key: "k"}} }, "[1:1 1:2]"},
		"a deletion":           {func(s *causal.Sibling) { *s = causal.Sibling{Dot: s.Dot, Tombstone: true} }, "[1:1 1:2]"},
		"a value kept apart":   {func(s *causal.Sibling) { s.Value, s.Apart = nil, true }, "[1:1 1:2]"},
	} {
		o := causal.Object{Context: causal.Vector{{Actor: 1, Counter: 2}}, Siblings: []causal.Sibling{at(1, same), at(2, c.second)}}
		if got := dots(causal.Fold(o, causal.FoldOptions{})); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// TestSiblingsWithoutBytesDiffer compares an empty value, a tombstone and a value that is kept apart.
func TestSiblingsWithoutBytesDiffer(t *testing.T) {
	siblings := []causal.Sibling{{}, {Tombstone: true}, {Apart: true}}
	for i, a := range siblings {
		for j, b := range siblings {
			if got := a.Equals(&b); got != (i == j && !a.Apart) {
				t.Errorf("siblings %d and %d: Equals is %v", i, j, got)
			}
		}
	}
}

// An owner that was paused applies the first attempt of a resent write late, and counts its TTL from then.
func TestLateAttemptDoesNotProlongAValue(t *testing.T) {
	request := causal.RequestID{1}
	o := causal.Object{Siblings: []causal.Sibling{
		{Dot: causal.Dot{Actor: 1, Counter: 1}, Request: request, Time: 2, Expiry: 200},
		{Dot: causal.Dot{Actor: 2, Counter: 1}, Request: request, Time: 1, Expiry: 100, Once: true},
	}}
	for _, options := range []causal.FoldOptions{{}, {LastWriteWins: true}, {Part: true}} {
		for now, want := range map[int64]bool{99: true, 100: false} {
			if options.Now = now; causal.Fold(o, options).Live() != want {
				t.Errorf("%+v: has a value: %v", options, !want)
			}
		}
	}
}
