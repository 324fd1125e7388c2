package entity

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
)

// attempts returns the first attempt of a call and a later one, as the Go client sends them.
func (w *world) attempts(key, script string) (first, later replica.Call) {
	first = w.newCall(key, script)
	first.Once = true
	later = resent(first)
	first.IsFirst = true
	return first, later
}

func TestAFirstAttemptThatOnlyReadsWritesNothing(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "note a", "a")
		w.forgetOps()
		for script, want := range map[string]string{"look": "a", "note b, fail": "failed: failed at [a b]"} {
			first, _ := w.attempts("k", script)
			w.is(w.send(0, first), want)
			w.hasCounts("get 1, put 0")
		}
	})
}

func TestAttemptsTakeEffectOnceInAnyOrder(t *testing.T) {
	withMember(t, func(w *world) {
		w.start(1)
		first, later := w.attempts("k", "note a")
		w.is(w.send(0, first), "a")
		w.is(w.send(1, later), "a")
		w.hasNotes("k", "a")

		first, later = w.attempts("l", "delete") // there is nothing to delete yet
		w.is(w.send(0, later), "")
		w.do("l", "note later", "later")
		w.is(w.send(1, first), "")
		w.hasNotes("l", "later")
	})
}

func TestALaterAttemptIsRememberedWhileTheFirstRuns(t *testing.T) {
	withMember(t, func(w *world) {
		first, later := w.attempts("k", "sleep 1s")
		go w.send(0, first)
		synctest.Wait()
		w.is(w.send(0, later), "")
		if calls, runs := w.recordOf("k").count(), w.runs.Load(); calls != 1 || runs != 1 {
			t.Errorf("the entity remembers %d calls after %d runs", calls, runs)
		}
	})
}

func TestAResultThatIsTooLargeToRememberIsAnswered(t *testing.T) {
	large := strings.Repeat("x", onceAnswerBytesMax+1)
	inWorld(t, func(w *world) {
		w.services[0].Methods["do"] = func(ctx context.Context, e any, script []byte) ([]byte, error) {
			return []byte(large), e.(*scripted).run(ctx, string(script))
		}
		w.start(0)
		w.start(1)
		first, later := w.attempts("k", "note a")
		w.is(w.send(0, first), large)
		w.is(w.send(0, later), large)
		w.is(w.send(1, later), kind(replica.KindUnknown))
		_, read := w.attempts("k", "look")
		w.is(w.send(0, read), large)
		w.is(w.send(1, read), large)
		w.hasNotes("k", "a")
	})
}

func TestAFirstAttemptFromAWrongClockIsRefusedDefinitely(t *testing.T) {
	withMember(t, func(w *world) {
		first, _ := w.attempts("k", "note a")
		first.Request = idAt(now()-time.Hour.Milliseconds(), 0)
		w.is(w.send(0, first), kind(replica.KindInvalid))
	})
}

func TestRememberedAnswersMakeRoomForTheState(t *testing.T) {
	answer, note := strings.Repeat("a", storeValueMax/8), strings.Repeat("n", storeValueMax/2)
	inWorld(t, func(w *world) {
		w.services[0].Methods["do"] = func(ctx context.Context, e any, script []byte) ([]byte, error) {
			return []byte(answer), e.(*scripted).run(ctx, string(script))
		}
		w.start(0)
		w.start(1)
		var retries []replica.Call
		notes := []string{note, "a", "b", "c", "d", "e"}
		for _, n := range notes {
			first, later := w.attempts("k", "note "+n)
			w.is(w.send(0, first), answer)
			retries = append(retries, later)
		}
		w.is(w.send(1, retries[0]), kind(replica.KindUnknown))
		w.is(w.send(1, retries[len(retries)-1]), answer)
		w.hasNotes("k", strings.Join(notes, " "))
	})
}
