package entity

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
)

func resent(call replica.Call) replica.Call {
	call.Resent = true
	return call
}

// withEachKind runs a test for a service of each kind that takes resent calls, at the members 0 and 1.
func withEachKind(t *testing.T, test func(*world, Kind)) {
	for name, k := range map[string]Kind{"strict": Strict, "in memory": InMemory} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				if def := w.services[0]; k == InMemory {
					def.Kind, def.BucketType, def.OnTimer = InMemory, "", nil
				}
				w.start(0)
				w.start(1)
				test(w, k)
			})
		})
	}
}

func TestALateAttemptUndoesNoLaterCall(t *testing.T) {
	withEachKind(t, func(w *world, k Kind) {
		woken := 1
		if k == InMemory {
			woken = 0 // another member has another state
		}
		for i, skew := range []time.Duration{0, time.Hour, -time.Hour} {
			key := fmt.Sprint("k", i)
			w.is(w.send(woken, w.newCall(key, "look")), "")
			first := w.newCall(key, "delete") // there is nothing to delete yet
			first.Request = idAt(now()+skew.Milliseconds(), 0)
			w.is(w.send(0, resent(first)), "")
			w.do(key, "note later", "later")
			w.is(w.send(woken, first), "")
			w.is(w.send(woken, resent(first)), "")
			w.do(key, "look", "later")

			first.Body = []byte("note other") // another call with the same id
			w.is(w.send(0, first), "later other")
		}
	})
}

func TestAResentCallTakesTheAnswerOfItsFirstAttempt(t *testing.T) {
	withEachKind(t, func(w *world, _ Kind) {
		call := w.newCall("k", "note a")
		w.is(w.send(0, call), "a")
		w.do("k", "delete", "a")
		w.is(w.send(0, resent(call)), "a")
		w.do("k", "look", "")
	})
}

func TestAResentCallWaitsForItsFirstAttemptAndIsRemembered(t *testing.T) {
	withMember(t, func(w *world) {
		w.start(1)
		ahead := w.begin(0, "k", "sleep 1s")
		call := w.newCall("k", "sleep 1s, note a")
		go w.send(0, call)
		synctest.Wait()
		w.is(w.send(0, resent(call)), "a")
		ahead("")
		w.is(w.send(1, resent(call)), "a")
		w.hasNotes("k", "a")
	})
}

func TestACallThatIsTooSlowIsNotToBeRetried(t *testing.T) {
	withMember(t, func(w *world) {
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		defer cancel()
		if _, err := w.callAt(ctx, 0, w.newCall("k", "sleep 1h")); !isFinal(err) {
			t.Errorf("the call gets %#v", err)
		}
	})
}

func TestResentCallsAreForgottenAfterTheWindow(t *testing.T) {
	withMember(t, func(w *world) {
		w.is(w.send(0, resent(w.newCall("k", "note a"))), "a")
		w.pass(testLimits.OnceWindow)
		w.do("k", "note b", "a b")
		if r, _ := decodeRecord(w.stored(at("k")).value); r.Resent != nil {
			t.Errorf("the record still has the calls %q", r.Resent)
		}
	})
}

func TestAThirdAttemptGetsALargeAnswerOnlyIfItReads(t *testing.T) {
	withMember(t, func(w *world) {
		w.start(1)
		large := strings.Repeat("x", resentAnswerBytesMax+1)
		write, read := resent(w.newCall("k", "note "+large)), resent(w.newCall("k", "look"))
		w.is(w.send(0, write), large)
		w.is(w.send(0, read), large)
		w.is(w.send(1, write), kind(replica.KindUnknown))
		w.is(w.send(1, read), large)
		w.hasNotes("k", large)
	})
}

func TestAResentReadIsAnsweredIfNothingCanBeWritten(t *testing.T) {
	withMember(t, func(w *world) {
		full := strings.Repeat("x", storeValueMax)
		w.write(at("k"), []byte(`{"ringd_entity":1,"state":{"Notes":["`+full+`"]}}`))
		w.is(w.send(0, resent(w.newCall("k", "look"))), full)
		w.is(w.send(0, resent(w.newCall("k", "note a"))), kind(replica.KindInvalid))
	})
}

func TestAMergingEntityRunsNoResentCall(t *testing.T) {
	withMerging(t, func(w *world) {
		call := w.newCall("k", "note a")
		w.is(w.send(0, call), "a")
		w.do("k", "delete", "a")
		w.is(w.send(0, resent(call)), kind(replica.KindUnknown))
		w.do("k", "look", "")
	})
}
