package entity

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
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
