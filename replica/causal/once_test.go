package causal_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
)

// attempt is one sending of a request that reached a replica which did not know of another,
// with what was known there.
type attempt struct {
	request causal.RequestID
	knew    map[*attempt]bool
}

type onceReplica struct {
	actor   causal.Actor
	counter uint64
	object  causal.Object
	known   map[*attempt]bool
}

// has are the requests that are in effect: known, and no attempt of theirs was replaced by a
// known one.
func (r *onceReplica) has() map[causal.RequestID]bool {
	out := make(map[causal.RequestID]bool)
	for a := range r.known {
		out[a.request] = true
	}
	for a := range r.known {
		for replaced := range a.knew {
			delete(out, replaced.request)
		}
	}
	return out
}

// TestRequestsHaveTheirEffectOnce tries requests at several replicas, which have not heard of
// each other or have: in effect is what was not replaced, by whichever attempt it was known. Who
// replaces something by what was read elsewhere may lack it: then all come to that in the end.
func TestRequestsHaveTheirEffectOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replicas := []*onceReplica{{actor: 1}, {actor: 2}, {actor: 3}}
		one := func(name string) *onceReplica { return rapid.SampledFrom(replicas).Draw(t, name) }
		lacking := false // for now
		check := func(r *onceReplica) {
			must(t, r.object)
			if lacking {
				return
			}
			got := make(map[causal.RequestID]bool)
			for _, s := range r.object.Siblings {
				got[s.Request] = true
			}
			if want := r.has(); !maps.Equal(got, want) {
				t.Fatalf("in effect are %v, want %v: %+v", got, want, r.object)
			}
		}
		merge := func(r, from *onceReplica) {
			r.object = causal.Merge(r.object, from.object)
			r.known = maps.Clone(r.known)
			if r.known == nil {
				r.known = make(map[*attempt]bool)
			}
			maps.Copy(r.known, from.known)
		}
		for range rapid.IntRange(1, 25).Draw(t, "steps") {
			r := one("at")
			if rapid.IntRange(0, 2).Draw(t, "merge") == 0 {
				merge(r, one("from"))
				check(r)
				continue
			}
			id := request(rapid.Uint64Range(1, 6).Draw(t, "request"))
			if _, ok := r.object.HasRequest(id); ok || r.object.IsSpent(id) {
				continue
			}
			r.counter++
			a := &attempt{request: id, knew: make(map[*attempt]bool)}
			ctx := causal.Context{}
			if rapid.Bool().Draw(t, "replaces") {
				from := one("read at")
				ctx.Seen = from.object.Context
				maps.Copy(a.knew, from.known)
				lacking = lacking || from != r
			}
			s := causal.Sibling{Dot: causal.Dot{Actor: r.actor, Counter: r.counter}, Request: id, Once: true}
			r.object = causal.Write(r.object, ctx, s)
			r.known = maps.Clone(r.known)
			if r.known == nil {
				r.known = make(map[*attempt]bool)
			}
			r.known[a] = true
			check(r)
		}
		lacking = false
		for range 2 {
			for _, r := range replicas {
				for _, from := range replicas {
					merge(r, from)
				}
			}
		}
		for _, r := range replicas {
			check(r)
		}
	})
}

// TestLaterWritesOutlastLateAttempts has requests change a register that replace all of it, tried at
// several replicas, at once or long after they were drawn. Few siblings are kept, and yet, whichever
// attempts turn out to count for nothing, what is shown in the end was written after all that had
// its effect was begun.
func TestLaterWritesOutlastLateAttempts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replicas := []*onceReplica{{actor: 1}, {actor: 2}, {actor: 3}}
		one := func(name string) *onceReplica { return rapid.SampledFrom(replicas).Draw(t, name) }
		now := time.UnixMilli(1_700_000_000_000)
		var requestTime []causal.RequestID
		var begun time.Time // the last of what was written
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			now = now.Add(time.Millisecond)
			r := one("at")
			s := causal.Sibling{Time: causal.HLC(0).Next(now)}
			switch rapid.SampledFrom([]string{"draw", "try", "try", "try", "put", "merge"}).Draw(t, "step") {
			case "draw":
				requestTime = append(requestTime, causal.NewRequestID(now, [10]byte{}))
				continue
			case "merge":
				r.object = must(t, causal.Merge(r.object, one("from").object))
				continue
			case "try":
				if len(requestTime) == 0 {
					continue
				}
				s.Request, s.Once = rapid.SampledFrom(requestTime).Draw(t, "request"), true
				if _, ok := r.object.HasRequest(s.Request); ok || r.object.IsSpent(s.Request) {
					continue
				}
			}
			r.counter++
			s.Dot = causal.Dot{Actor: r.actor, Counter: r.counter}
			at := now
			if s.Once {
				at = s.Request.Time()
				r.object = causal.Write(r.object.WithoutOlder(at, func(*causal.Sibling) string { return "" }), causal.Context{}, s)
			} else {
				r.object = causal.Write(r.object, causal.Context{Seen: r.object.Context}, s)
			}
			must(t, r.object)
			if at.After(begun) {
				begun = at
			}
			if n := len(causal.Fold(r.object, causal.FoldOptions{}).Siblings); n > 3 {
				t.Fatalf("there are siblings of %d requests: %+v", n, r.object)
			}
		}
		if begun.IsZero() {
			return
		}
		var all causal.Object
		for _, r := range replicas {
			all = must(t, causal.Merge(all, r.object))
		}
		shown := causal.Fold(all, causal.FoldOptions{LastWriteWins: true}).Siblings
		if len(shown) != 1 || shown[0].Time.Time().Before(begun) {
			t.Fatalf("shown is %+v, and at %v another write was begun", shown, begun)
		}
	})
}

func TestRequestsAreForgottenByTime(t *testing.T) {
	at := time.UnixMilli(1_700_000_000_123)
	old, young := causal.NewRequestID(at, [10]byte{9}), causal.NewRequestID(at.Add(time.Millisecond), [10]byte{1})
	if !old.Time().Equal(at) {
		t.Errorf("drawn at %v, it says %v", at, old.Time())
	}
	o := causal.Object{Spent: []causal.RequestID{old, young}}
	if got := o.ForgetSpent(at).Spent; !slices.Equal(got, []causal.RequestID{young}) {
		t.Errorf("left are %v", got)
	}
	if !o.Remembers(at) || o.Remembers(at.Add(time.Millisecond)) {
		t.Error("what is remembered is not what was drawn later")
	}
}

// TestRepeats checks that only another attempt of the same exactly-once request is a repetition.
func TestRepeats(t *testing.T) {
	attempt := func(actor causal.Actor, id uint64, once bool) causal.Object {
		return causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: causal.Dot{Actor: actor, Counter: 1}, Request: request(id), Once: once})
	}
	have := causal.Merge(attempt(1, 7, true), attempt(2, 7, true))
	for i, incoming := range []causal.Object{attempt(3, 7, true), have, attempt(3, 8, true), attempt(3, 7, false)} {
		if got := have.Repeats(incoming); got != (i == 0) {
			t.Errorf("object %d: Repeats is %v", i, got)
		}
	}
	if attempt(1, 7, false).Remembers(time.Time{}) {
		t.Error("the id of an ordinary request is remembered")
	}
}
