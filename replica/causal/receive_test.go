package causal_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
)

// TestReceiveOfAnyObjects checks Receive and ReceiveWhole against their definition, sibling by sibling.
func TestReceiveOfAnyObjects(t *testing.T) {
	objects := smallObjects()
	for _, seen := range []causal.Vector{nil, vector(1, 1), vector(1, 2), vector(2, 1), vector(1, 1, 2, 2), vector(1, 2, 2, 2)} {
		for _, have := range objects {
			for _, incoming := range objects {
				if err := checkReceive(have, seen, incoming); err != nil {
					t.Fatalf("have %s of %v, seen %v, incoming %s of %v: %v", dots(have), have.Context, seen, dots(incoming), incoming.Context, err)
				}
			}
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		if err := checkReceive(drawObject.Draw(t, "have"), drawVector.Draw(t, "seen"), drawObject.Draw(t, "incoming")); err != nil {
			t.Fatal(err)
		}
	})
}

// smallObjects returns all objects of two actors with up to two writes each. The last write is a deletion.
func smallObjects() (objects []causal.Object) {
	all := []causal.Dot{{Actor: 1, Counter: 1}, {Actor: 1, Counter: 2}, {Actor: 2, Counter: 1}, {Actor: 2, Counter: 2}}
	for counters := range uint64(9) {
		for subset := range 16 {
			o := causal.Object{Context: vector().With(causal.Dot{Actor: 1, Counter: counters / 3}).With(causal.Dot{Actor: 2, Counter: counters % 3})}
			for i, d := range all {
				if subset>>i&1 == 1 {
					o.Siblings = append(o.Siblings, siblingOf(d, false))
				}
			}
			if o.Check() == nil {
				objects = append(objects, o)
			}
		}
	}
	return objects
}

func checkReceive(have causal.Object, seen causal.Vector, incoming causal.Object) error {
	// A record counts as if its context included seen.
	want := naiveMerge(causal.Object{Context: have.Context.Join(seen), Siblings: have.Siblings}, incoming)
	both := have.Context.Join(incoming.Context)
	for isWhole, receive := range map[bool]func(causal.Object, causal.Vector, causal.Object) (causal.Object, causal.Outcome){
		false: causal.Receive, true: causal.ReceiveWhole,
	} {
		got, outcome := receive(have, seen, incoming)
		_, again := receive(got, seen, incoming)
		switch {
		case got.Check() != nil:
			return got.Check()
		case !slices.EqualFunc(got.Siblings, want.Siblings, func(a, b causal.Sibling) bool { return a.Dot == b.Dot }):
			return fmt.Errorf("the siblings are %s, want %s", dots(got), dots(want))
		case !got.Context.Join(seen).Equal(want.Context), !both.Dominates(got.Context), isWhole && len(got.Context) > 0 && !got.Context.Equal(both):
			return fmt.Errorf("the context is %v", got.Context)
		case (outcome == causal.Unchanged) != (got.Digest() == have.Digest()), outcome == causal.Replaced && !same(got, incoming):
			return fmt.Errorf("the outcome is %v", outcome)
		case again != causal.Unchanged:
			return errors.New("a second copy changes the object")
		case len(have.Context) == 0 && seen.Dominates(incoming.Context) && outcome != causal.Unchanged:
			return errors.New("a forgotten key has a record again")
		}
	}
	return nil
}

// TestOwnersAgreeOnAShortContext gives two owners the same siblings with different contexts. Both choose the same one,
// which is not the longer, and neither loses a spent request.
func TestOwnersAgreeOnAShortContext(t *testing.T) {
	seen, objects := vector(1, 2, 2, 2), smallObjects()
	for _, a := range objects {
		for _, b := range objects {
			if len(a.Siblings) == 0 || dots(a) != dots(b) {
				continue
			}
			b.Spent = []causal.RequestID{request(9)}
			atA, outcome := causal.Receive(a, seen, b)
			atB, _ := causal.Receive(b, seen, a)
			if !same(atA, atB) || len(atA.Context) > min(len(a.Context), len(b.Context)) || !atA.IsSpent(request(9)) || outcome == causal.Unchanged {
				t.Fatalf("%v and %v become %+v and %+v, outcome %v", a.Context, b.Context, atA, atB, outcome)
			}
		}
	}
}

// TestSpentRequestsSurvive checks every function that builds an object from another one.
func TestSpentRequestsSurvive(t *testing.T) {
	tombstone := siblingOf(causal.Dot{Actor: 2, Counter: 2}, false)
	tombstone.Once = true
	o := causal.Write(causal.Object{Spent: []causal.RequestID{request(9)}}, causal.Context{Seen: vector(1, 1)}, tombstone)
	received, _ := causal.Receive(causal.Object{}, vector(2, 2), o)
	withoutOlder := o.WithoutOlder(time.Unix(1, 0), func(*causal.Sibling) string { return "" })
	for i, got := range []causal.Object{received, o.Header(), o.WithoutTombstones(), withoutOlder, causal.Fold(o, causal.FoldOptions{}), causal.Shed(causal.Past{}, o, o, nil)} {
		if !must(t, got).IsSpent(request(9)) {
			t.Errorf("function %d loses the spent request", i)
		}
	}
	if !o.WithoutTombstones().IsSpent(tombstone.Request) || !withoutOlder.IsSpent(tombstone.Request) {
		t.Error("the request of a replaced tombstone is not spent")
	}
}

// TestVouch checks that the receiver drops exactly the siblings that the sender has seen and no longer has.
func TestVouch(t *testing.T) {
	objects := smallObjects()
	for _, seen := range []causal.Vector{vector(1, 1), vector(1, 2, 2, 2)} {
		for _, sender := range objects {
			for _, receiver := range objects {
				sent := sender.Vouch(seen, receiver)
				merged := causal.Merge(receiver, sent)
				for _, s := range receiver.Siblings {
					isKnown := sender.Context.Covers(s.Dot) || seen.Covers(s.Dot) && (sender.Live() || receiver.Live())
					if merged.HasDot(s.Dot) != (sender.HasDot(s.Dot) || !isKnown) {
						t.Fatalf("seen %v: %s of %v leaves %s of %s", seen, dots(sender), sender.Context, dots(merged), dots(receiver))
					}
				}
			}
		}
	}
}

// TestHeaderAndValues takes the values out of an object and puts them back. Neither step changes its argument.
func TestHeaderAndValues(t *testing.T) {
	for _, o := range smallObjects() {
		header := must(t, o.Header())
		if !same(header.WithValuesOf(o), o) || same(header, o) == o.Live() || !same(header.WithValuesOf(header), header) {
			t.Fatalf("%+v has the header %+v", o, header)
		}
	}
}

// TestShed has one entry for each reason to keep an entry, and one, of actor 6, that may go.
func TestShed(t *testing.T) {
	with := func(actor causal.Actor, context causal.Vector) causal.Object {
		return causal.Object{Context: context, Siblings: []causal.Sibling{{Dot: causal.Dot{Actor: actor, Counter: 1}}}}
	}
	needed := vector(1, 1, 2, 1, 3, 1, 4, 2, 5, 2)
	all := needed.Join(vector(6, 1))
	past := causal.PastOf(with(1, vector(1, 1, 2, 1, 3, 1, 4, 1, 5, 2)), vector(6, 1))
	known := vector(1, 1, 2, 1, 3, 1, 4, 2, 5, 1, 6, 1)
	if got := causal.Shed(past, with(2, all), with(3, all), known).Context; !got.Equal(needed) {
		t.Errorf("the context is %v, want %v", got, needed)
	}
	if got := causal.Shed(past, with(2, all), with(3, all), known[1:]).Context; !got.Equal(all) {
		t.Errorf("the context is %v, although an owner lacks the past's sibling", got)
	}
}
