package entity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// Each step of a call fails in each way, while the member stays alive. The caller is told the truth, and the next call starts
// from what is stored.
func TestAStepOfACallFails(t *testing.T) {
	const (
		unavailable = replica.KindUnavailable
		unknown     = replica.KindUnknown
	)
	for _, c := range []struct {
		script, step string
		end          end
		want         replica.Kind
		isStored     bool
	}{
		{"note b", "put", refused, unavailable, false},
		{"note b", "put", overloaded, replica.KindOverloaded, false},
		{"note b", "put", dropped, unknown, false},
		{"note b", "put", unanswered, unknown, true},
		{"note b", "put", late, unknown, true},
		{"once, note b", "put", refused, unavailable, false},
		{"once, note b", "put", unanswered, unknown, true},
		{"at most once, note b", "get", refused, unavailable, false},
		{"at most once, note b", "put", refused, replica.KindAborted, false},
		{"at most once, note b", "put", overloaded, replica.KindAborted, false},
		{"at most once, note b", "put", unanswered, unknown, true},
		{"at most once, note b, in 1h t", "add", refused, replica.KindAborted, false},
		{"note b, in 1h t", "add", refused, unavailable, false},
		{"note b, in 1h t", "add", unanswered, unavailable, false},
		{"look", "get", refused, unavailable, false},
		{"look", "get", overloaded, replica.KindOverloaded, false},
		{"look", "get", dropped, unavailable, false},
		{"note b, fail", "get", refused, unavailable, false},
		{"note b, panic", "get", refused, unavailable, false},
	} {
		t.Run(fmt.Sprintf("%s: %s is %s", c.script, c.step, c.end), func(t *testing.T) {
			withMember(t, func(w *world) {
				w.do("k", "note a", "a")
				w.failNext(c.step, fault{time.Millisecond, c.end})
				got := w.send(0, w.newCall("k", c.script))
				w.is(got, kind(c.want))
				if strings.Contains(got, "may have been applied") != (c.want == unknown) {
					w.t.Errorf("the error is %s", got)
				}
				w.pass(time.Second)
				w.do("k", "note c", map[bool]string{false: "a c", true: "a b c"}[c.isStored])
			})
		})
	}
}

func TestAnEntityThatCantBeReadRunsNoHandler(t *testing.T) {
	withMember(t, func(w *world) {
		w.plant("k", time.Hour)
		w.failNext("get", fault{end: refused})
		if w.do("k", "note a", kind(replica.KindUnavailable)); w.runs.Load() != 0 {
			t.Error("the handler has run")
		}
		w.do("k", "note a", "saved a")
	})
}

func TestARepeatedExactlyOnceCallTakesEffectOnce(t *testing.T) {
	for _, end := range []end{served, refused, dropped, unanswered, late} {
		for script, want := range map[string]string{"once, note b": "a b", "once, note b, fail": "failed: failed at [a b]", "once": "a"} {
			for second := range 2 {
				withMember(t, func(w *world) {
					w.start(1)
					w.do("k", "note a", "a")
					w.is(w.send(1, w.newCall("k", "look")), "a")
					call := w.newCall("k", script)
					w.failNext("put", fault{time.Second, end})
					w.send(0, call)
					w.is(w.send(second, call), want)
					w.pass(2 * time.Second)
					notes := map[bool]string{false: "a c", true: "a b c"}[want == "a b"]
					w.do("k", "note c", notes)
					w.is(w.send(second, call), want)
					w.hasNotes("k", notes)
				})
			}
		}
	}
}

func TestWhatACallCosts(t *testing.T) {
	withMember(t, func(w *world) {
		once := w.newCall("k", "once, note c")
		for _, c := range []struct{ script, counts string }{
			{"look", "get 1, put 0"},
			{"note a", "get 0, put 1"},
			{"look", "get 1, put 0"},
			{"fail", "get 1, put 0"},
			{"at most once, note b", "get 1, put 1"},
			{"at most once", "get 1, put 0"},
			{"once", "get 0, put 1"},
			{"in 1h t", "get 0, put 1, add 1, has 0"},
			{"in 2h t", "get 0, put 1, add 0, has 0"},
			{"in 1h same", "put 1, add 0, has 0"},
			{"in 59m u", "put 1, add 1, remove 1"},
			{"cancel u", "put 1, add 0, remove 0"},
			{"cancel t, cancel same", "put 1, add 0, remove 1"},
		} {
			w.send(0, w.newCall("k", c.script))
			w.hasCounts(c.counts)
		}
		w.send(0, once)
		w.forgetOps()
		w.is(w.send(0, once), "a b c")
		w.hasCounts("get 0, put 0")
	})
}

// A restore, or another copy, has written the key of an entity that is in memory.
func TestAStaleCopyGoesByWhatIsStored(t *testing.T) {
	for script, want := range map[string]string{
		"look": "saved", "note b": "saved b", "once, note b": "saved b", "at most once, note b": "saved b",
		"fail": "failed: failed at [saved]", "needs saved": "saved", "once, needs saved": "saved",
	} {
		for _, before := range []string{"look", "note a"} {
			withMember(t, func(w *world) {
				w.send(0, w.newCall("k", before))
				w.plant("k", time.Hour)
				w.do("k", script, want)
			})
		}
	}
	withMember(t, func(w *world) {
		w.do("k", "note "+strings.Repeat("a", storeValueMax/2), strings.Repeat("a", storeValueMax/2))
		w.write(at("k"), nil)
		w.do("k", "note "+strings.Repeat("b", storeValueMax/2), strings.Repeat("b", storeValueMax/2)) // too large only for the stale state
	})
}

func TestACopyThatLosesARace(t *testing.T) {
	for script, want := range map[string]string{"sleep 1s, note a": "b a", "at most once, sleep 1s, note a": kind(replica.KindAborted)} {
		withMember(t, func(w *world) {
			w.start(1)
			slow := w.begin(0, "k", script)
			w.is(w.send(1, w.newCall("k", "note b")), "b")
			slow(want)
			w.hasNotes("k", map[bool]string{false: "b", true: "b a"}[want == "b a"])
		})
	}
}

func TestCallsAreCounted(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "note a", "a")
		w.plant("k", time.Hour)
		w.do("k", "fail", "failed:")
		w.do("k", "at most once, panic", kind(replica.KindInternal))
		slow := w.begin(0, "other", "sleep 1s")
		w.hasMetrics("entities 2", "calls_under_way 1", "loads_total 4", "conflicts_total 1", "panics_total 1")
		slow("")
		w.hasMetrics("calls_under_way 0", `call_seconds{outcome="ok"} 2`, `call_seconds{outcome="failed"} 1`, `call_seconds{outcome="internal error"} 1`)
	})
}

func TestACopyThatKeepsLosingGivesUpInTime(t *testing.T) {
	withMember(t, func(w *world) {
		w.setFaults(func(o op) (none fault) {
			if o.name == "put" {
				w.version++
				w.values[at("k")] = strictValue{value: []byte(`{"ringd_entity":1}`), version: w.version}
			}
			return none
		})
		began := time.Now()
		w.do("k", "note a", kind(replica.KindUnavailable))
		if took, runs := time.Since(began), w.runs.Load(); took != testLimits.Timeout || runs < 10 || runs > 200 {
			t.Errorf("the call has ended after %v and %d runs", took, runs)
		}
	})
}

func TestAHandlerThatFailsLeavesNothing(t *testing.T) {
	for end, want := range map[string]string{
		"fail": "failed:", "panic": kind(replica.KindInternal), "sleep 1m": kind(replica.KindUnknown), "grow": kind(replica.KindInvalid), "delete, fail": "failed:",
	} {
		for _, delivery := range []string{"", "once", "at most once"} {
			withMember(t, func(w *world) {
				w.do("k", "note a, in 10s kept", "a")
				w.do("k", delivery+", note b, cancel kept, in 1s lost, "+end, want)
				w.do("k", "note c", "a c")
				w.pass(11 * time.Second)
				w.hasNotes("k", "a c kept")
				w.hasEvents(event.ServicePanicked, "the script panics", map[bool]int{true: 1}[end == "panic"])
			})
		}
	}
}

func TestADeletedEntityRemembersItsCallsForAWhile(t *testing.T) {
	withMember(t, func(w *world) {
		if w.do("k", "note a", "a"); w.stored(at("k")).expiry != 0 {
			t.Error("a state expires")
		}
		if w.do("timer only", "in 1h t", ""); w.stored(at("timer only")).expiry != 0 {
			t.Error("a timer expires")
		}
		w.doubt[0].Store(int64(time.Minute))
		deletion := w.newCall("k", "once, in 1s t, delete")
		w.is(w.send(0, deletion), "a")
		v := w.stored(at("k"))
		if state, err := StateIn(v.value); state != nil || err != nil || v.expiry != time.Now().Add(12*time.Minute).UnixMilli() {
			t.Errorf("the key has %s, and expires at %v", v.value, time.UnixMilli(v.expiry))
		}
		w.hasWakes(1)
		w.do("k", "note b", "b")
		w.is(w.send(0, deletion), "a")
		if w.hasNotes("k", "b"); w.stored(at("k")).expiry != 0 {
			t.Error("the new state expires")
		}
	})
}

func TestAStateThatReturnsToZeroIsStored(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].Methods["reset"] = func(_ context.Context, e any, _ []byte) ([]byte, error) {
			e.(*scripted).Notes = nil
			return nil, nil
		}
		w.start(0)
		w.do("k", "note a", "a")
		call := w.newCall("k", "")
		call.Method = "reset"
		w.is(w.send(0, call), "")
		if state, _ := StateIn(w.stored(at("k")).value); string(state) != "{}" {
			t.Errorf("the state is %q", state)
		}
	})
}

func TestOldAnswersAreDroppedFromTheRecord(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].OnTimer = nil
		w.start(0)
		old := w.newCall("k", "once, note a")
		w.is(w.send(0, old), "a")
		w.pass(testLimits.OnceWindow - time.Millisecond)
		w.do("k", "note b", "a b")
		w.is(w.send(0, old), "a")
		w.pass(time.Millisecond)
		w.do("k", "note c", "a b c")
		if r, _ := decodeRecord(w.stored(at("k")).value); r.Calls != nil {
			t.Errorf("the record still has the calls %q", r.Calls)
		}
		w.is(w.send(0, old), kind(replica.KindUnknown))
		early := w.newCall("k", "once, note d")
		early.Request = idAt(now()+clockSkewMax.Milliseconds()+1, 1)
		w.is(w.send(0, early), kind(replica.KindInvalid))
		early.Request = idAt(now()+clockSkewMax.Milliseconds(), 1)
		w.is(w.send(0, early), "a b c d")
	})
}

func TestAMemberInDoubtOfTheTimeForgetsNoCallAndTakesNoneThatMayBeOld(t *testing.T) {
	for _, k := range []Kind{Strict, InMemory} {
		inWorld(t, func(w *world) {
			if d := w.services[0]; k == InMemory {
				d.Kind, d.BucketType = k, ""
			}
			w.services[0].OnTimer = nil
			w.start(0)
			first := w.newCall("k", "once, note a")
			w.is(w.send(0, first), "a")
			w.pass(2 * time.Minute)
			unsent := w.newCall("k", "once, note x")
			w.pass(4 * time.Minute)
			w.doubt[0].Store(int64(2 * time.Minute))
			w.do("k", "once, note b", "a b")
			w.is(w.send(0, first), "a")
			w.is(w.send(0, unsent), kind(replica.KindUnknown))
		})
	}
}

func TestLookingAtTheStateOfAnotherVersionDoesNotChangeIt(t *testing.T) {
	withMember(t, func(w *world) {
		w.write(at("k"), []byte(`{"ringd_entity":1,"state":{"New": 1, "Notes": ["a"]}}`))
		w.do("k", "look", "a")
		w.hasCounts("put 0")
	})
}

// brittle is a state that fails in the way that it names when it is encoded.
type brittle string

func (b brittle) MarshalJSON() ([]byte, error) {
	switch b {
	case "panic":
		panic("brittle")
	case "error":
		return nil, errors.New("brittle")
	}
	return json.Marshal(string(b))
}

func TestAStateThatCantBeEncodedIsNotStored(t *testing.T) {
	inWorld(t, func(w *world) {
		d := w.services[0]
		d.New = func(*Handle) (entity, state any) {
			b := new(brittle)
			return b, b
		}
		d.Methods["do"] = func(_ context.Context, e any, more []byte) ([]byte, error) {
			*e.(*brittle) += brittle(more)
			return []byte(*e.(*brittle)), nil
		}
		w.start(0)
		w.do("k", "panic", kind(replica.KindInternal))
		w.do("k", "error", kind(replica.KindInternal))
		w.hasCounts("put 0")
		w.do("k", "fine", "fine")
	})
}

func TestTheSameKeyInTwoServices(t *testing.T) {
	inWorld(t, func(w *world) {
		other := w.strictService("other")
		other.BucketType = "own"
		w.services = append(w.services, other, w.strictService("third"))
		w.start(0)
		id := idAt(now(), 0)
		for _, d := range w.services {
			call := w.newCall("k", "once, note "+d.Name+", in 10s "+d.Name+"-timer")
			call.Service, call.Request = d.Name, id
			w.is(w.send(0, call), d.Name)
		}
		w.pass(10 * time.Second)
		for _, d := range w.services {
			if got := fmt.Sprint(notesIn(w.stored(place{d.BucketType, d.Name, "k"}).value)); got != fmt.Sprintf("[%s %[1]s-timer]", d.Name) {
				t.Errorf("the entity of %s has the notes %s", d.Name, got)
			}
		}
	})
}

func TestAHandlerCallsItselfOnlyWithItsOwnServiceKeyAndClient(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].Methods["do"] = func(ctx context.Context, e any, _ []byte) ([]byte, error) {
			c := e.(*scripted).Client()
			return fmt.Append(nil, CallsItself(ctx, c, "s", "k"), CallsItself(ctx, c, "other", "k"), CallsItself(ctx, c, "s", "other"),
				CallsItself(ctx, nil, "s", "k"), CallsItself(t.Context(), c, "s", "k")), nil
		}
		w.start(0)
		w.do("k", "", "true false false false false")
	})
}
