package entity

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func TestAHandlerReadsOnlyItsOwnCaller(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].Methods["do"] = func(ctx context.Context, e any, _ []byte) ([]byte, error) {
			return []byte(e.(*scripted).Caller.User), e.(*scripted).run(ctx, "in 1s t")
		}
		w.services[0].OnTimer = func(ctx context.Context, e any, _ string) error {
			return e.(*scripted).run(ctx, "note user="+e.(*scripted).Caller.User)
		}
		w.start(0)
		for _, user := range []string{"alice", "", "bob"} {
			call := w.newCall("k", "")
			call.User = user
			w.is(w.send(0, call), user)
		}
		w.pass(time.Minute)
		w.hasNotes("k", "user=")
	})
}

func TestARememberedAnswerGoesOnlyToItsUser(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].Methods["do"] = func(_ context.Context, e any, _ []byte) ([]byte, error) {
			return []byte("for " + e.(*scripted).Caller.User), nil
		}
		w.start(0)
		var earlier replica.Call
		for i, user := range []string{"alice", "", "bob", "carol"} {
			call := w.newCall("k", "")
			call.Once = true
			call.User = user
			w.is(w.send(0, call), "for "+user)
			if i > 0 {
				w.is(w.send(0, earlier), "for "+earlier.User)
				earlier.User = user
				if got := w.send(0, earlier); !strings.Contains(got, "another user") {
					w.t.Errorf("%q gets %s", user, got)
				}
			}
			earlier = call
			w.pass(w.services[0].Limits.OnceWindow * 2 / 3) // the next call drops the one before this
		}
	})
}

func TestARestoreKeepsTheUsersOfAnswers(t *testing.T) {
	saved, _ := dedupLog{}.with(causal.RequestID{1}, replica.CallAnswer{}) // as release 0.6 writes it
	call := replica.Call{Request: causal.RequestID{2}, User: "alice"}
	later, _ := dedupLog{}.withCall(&queuedCall{Call: call}, replica.CallAnswer{})
	both := saved.joined(later)
	if both.isOfAnotherUser(call.Request, "alice") || !both.isOfAnotherUser(call.Request, "bob") {
		t.Error("the answer does not go to alice alone")
	}
}

// noteIDs makes the handlers of timers and messages ask for their ids, and fail at first.
func noteIDs(w *world, failures int) (seen *[]client.RequestID, handle func(*scripted) error) {
	seen = new([]client.RequestID)
	return seen, func(e *scripted) error {
		id := e.RequestID()
		w.locked(func() { *seen = append(*seen, id) })
		if age := time.Since(causal.RequestID(id).Time()); len(*seen) == 1 && age.Abs() > time.Second {
			w.t.Errorf("the id of the first run is %v old", age)
		}
		if len(*seen) <= failures {
			return errors.New("not now")
		}
		return nil
	}
}

func TestATimerKeepsItsIDUntilItSucceeds(t *testing.T) {
	inWorld(t, func(w *world) {
		seen, handle := noteIDs(w, 2)
		w.services[0].OnTimer = func(_ context.Context, e any, name string) error {
			err := handle(e.(*scripted))
			if len(*seen) == 3 {
				e.(*scripted).SetTimer(name, time.Time{})
			}
			return err
		}
		w.index("k", w.plant("k", -time.Hour))
		w.start(0)
		w.pass(12 * time.Second)
		w.stop(0)
		w.start(0)
		w.pass(time.Hour)
		if ids := *seen; len(ids) != 4 || ids[0] != ids[1] || ids[1] != ids[2] || ids[2] == ids[3] {
			t.Errorf("the runs have the ids %v", ids)
		}
		if r := w.recordOf("k"); r.TimerIDs != nil {
			t.Errorf("the record still has %v", r.TimerIDs)
		}
	})
}

func TestAMessageKeepsItsIDUntilItSucceeds(t *testing.T) {
	withMessages(t, func(w *world) {
		seen, handle := noteIDs(w, 2)
		w.services[0].Messages["m"] = func(_ context.Context, e any, _ Envelope, _ []byte) error { return handle(e.(*scripted)) }
		w.do("a", "send b x, send b x", "")
		w.first.Store(1)
		w.pass(time.Minute)
		if ids := *seen; len(ids) != 4 || ids[0] != ids[1] || ids[1] != ids[2] || ids[2] == ids[3] {
			t.Errorf("the runs have the ids %v", ids)
		}
		w.hasDrained("a", "b")
		if r := w.recordOf("b"); r.MessageIDs != nil {
			t.Errorf("the record still has %v", r.MessageIDs)
		}
	})
}

func TestAHandlerGetsNoIDThatIsNotStored(t *testing.T) {
	inWorld(t, func(w *world) {
		seen, handle := noteIDs(w, 0)
		w.services[0].OnTimer = func(_ context.Context, e any, _ string) error { return handle(e.(*scripted)) }
		w.start(0)
		w.do("k", "in 1s t", "")
		w.failAll("put")
		w.pass(time.Minute)
		if len(*seen) != 0 {
			t.Errorf("the handler has got %v", *seen)
		}
		w.setFaults(nil)
		w.pass(time.Minute)
		w.hasEvents(event.ServicePanicked, "", 0)
		if len(*seen) != 1 {
			t.Errorf("the handler has got %v", *seen)
		}
	})
}

func TestTheIDOfAHandlerNeverChangesBetweenReleases(t *testing.T) {
	c := Caller{call: causal.RequestID{1, 2, 3, 4, 5, 6, 7}, handler: handlerName{service: "s", key: "k", method: "m"}}
	if got := c.RequestID().String(); got != "010203040506351b75128baad98022f6" {
		t.Errorf("the id is %s", got)
	}
	c.sharesID = true
	if got := c.RequestID(); got != client.RequestID(c.call) {
		t.Errorf("beside a member of release 0.8, the id is %s", got)
	}
}
