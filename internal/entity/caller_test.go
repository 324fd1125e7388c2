package entity

import (
	"context"
	"testing"
	"time"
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
