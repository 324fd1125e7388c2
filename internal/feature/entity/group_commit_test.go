package entity

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
)

// queueUp has the entity "k" store the note "a", which takes a second, and queues calls behind that. The next write has the
// given fault. The returned function checks the outcomes of the calls.
func (w *world) queueUp(next fault, scripts ...string) (want func(...string)) {
	w.do("k", "look", "")
	w.failNext("put", fault{time.Second, served})
	first := w.begin(0, "k", "note a")
	var wants []func(string)
	for _, script := range scripts {
		wants = append(wants, w.begin(0, "k", script))
	}
	w.failNext("put", next)
	return func(outcomes ...string) {
		w.t.Helper()
		first("a")
		for i, outcome := range outcomes {
			wants[i](outcome)
		}
	}
}

var works = fault{end: served}

func TestWaitingCallsShareAWrite(t *testing.T) {
	unknown, invalid, internal := kind(replica.KindUnknown), kind(replica.KindInvalid), kind(replica.KindInternal)
	for name, c := range map[string]struct {
		write             fault
		scripts, outcomes []string
		stored, counts    string
	}{
		"changes": {works, []string{"note b", "look", "once, note c"}, []string{"a b", "a b", "a b c"}, "a b c", "get 1, put 2"},
		"looks":   {works, []string{"look", "look", "fail"}, []string{"a", "a", "failed: failed at [a]"}, "a", "get 2, put 1"},
		"an error": {
			works, []string{"note b", "note x, in 1h t, fail", "note c"}, []string{"a b", "failed: failed at [a b x]", "a b c"}, "a b c", "put 2, add 0",
		},
		"a panic":      {works, []string{"note b", "note x, panic", "note c"}, []string{"a b", internal, "a b c"}, "a b c", "put 3"},
		"a deletion":   {works, []string{"note b", "delete", "note c"}, []string{"a b", "a b", "c"}, "c", "put 2"},
		"timers":       {works, []string{"in 2h t", "in 1h u", "in 1m v", "cancel v"}, []string{"a", "a", "a", "a"}, "a", "put 2, add 1"},
		"at most once": {works, []string{"note b", "note c", "at most once, note d"}, []string{"a b", "a b c", "a b c d"}, "a b c d", "put 3"},
		"too large":    {works, []string{"note b", "grow", "note c"}, []string{"a b", invalid, "a b c"}, "a b c", "add 0"},
		"a lost write": {fault{end: dropped}, []string{"note b", "look", "note c"}, []string{unknown, unknown, unknown}, "a", "put 2"},
	} {
		t.Run(name, func(t *testing.T) {
			withMember(t, func(w *world) {
				w.queueUp(c.write, c.scripts...)(c.outcomes...)
				w.hasCounts(c.counts)
				w.hasNotes("k", c.stored)
				w.do("k", "look", c.stored)
			})
		})
	}
}

func TestCallsOfASharedWriteAreRepeatedAfterAConflict(t *testing.T) {
	for script, outcomes := range map[string][]string{"note b": {"saved b", "saved b"}, "look": {"saved", "saved"}} {
		withMember(t, func(w *world) {
			want := w.queueUp(works, "sleep 1ms, "+script, "look")
			w.pass(time.Second + time.Microsecond)
			w.plant("k", time.Hour)
			want(outcomes...)
		})
	}
}

func TestASharedWriteRemembersEachExactlyOnceCall(t *testing.T) {
	withMember(t, func(w *world) {
		want := w.queueUp(fault{end: unanswered}, "note b")
		once := w.newCall("k", "once, note c")
		w.is(w.send(0, once), kind(replica.KindUnknown))
		want(kind(replica.KindUnknown))
		w.is(w.send(0, once), "a b c")
		w.hasNotes("k", "a b c")
	})
}

func TestASlowHandlerHoldsUpNoEarlierCall(t *testing.T) {
	withMember(t, func(w *world) {
		began, want := time.Now(), w.queueUp(works, "note b, in 1h t", "sleep 3s, note c, in 2h u")
		if want("a b"); time.Since(began) > 2*time.Second {
			t.Errorf("the call is answered after %v", time.Since(began))
		}
		w.hasNotes("k", "a b")
		w.do("k", "look", "a b c")
		w.hasCounts("put 3, add 1, remove 0")
	})
}

func TestASlowHandlerRunsAgainIfTheWriteBeforeItFails(t *testing.T) {
	withMember(t, func(w *world) {
		w.queueUp(fault{end: refused}, "note b", "sleep 1s, note c")(kind(replica.KindUnavailable), "a c")
		w.hasNotes("k", "a c")
	})
}

func TestASlowHandlerHoldsUpNoCallThatIsRepeated(t *testing.T) {
	withMember(t, func(w *world) {
		began, want := time.Now(), w.queueUp(works, "sleep 1ms, note b", "sleep 3s, note c")
		w.pass(time.Second + time.Microsecond)
		w.plant("k", time.Hour)
		if want("saved b"); time.Since(began) > 2*time.Second {
			t.Errorf("the call is answered after %v", time.Since(began))
		}
		w.do("k", "look", "saved b c")
	})
}

// A few callers let the queue run empty again and again, just as their next calls come.
func TestCallsThatComeAsASharedWriteEndsRunOnce(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "note a", "a")
		var callers sync.WaitGroup
		for range 4 {
			callers.Go(func() {
				for range 2000 {
					w.do("k", "look", "a")
				}
			})
		}
		callers.Wait()
	})
}

// Each call copies the log, so a log that grows makes a busy entity ever slower.
func TestTheLogStaysWithinItsLimitsWhileCallsWait(t *testing.T) {
	answer := strings.Repeat("x", onceAnswerBytesMax)
	inWorld(t, func(w *world) {
		w.hasLargeValues = true
		w.services[0].Methods["do"] = func(ctx context.Context, e any, script []byte) ([]byte, error) {
			return []byte(answer), e.(*scripted).run(ctx, string(script))
		}
		w.start(0)
		w.do("k", "note a", answer)
		w.begin(0, "k", "sleep 10ms")
		oldest := w.newCall("k", "once, sleep 10ms")
		answered := make(chan string)
		go func() { answered <- w.send(0, oldest) }()
		synctest.Wait()
		for range 2 * onceBytesMax / onceAnswerBytesMax {
			w.begin(0, "k", "once, sleep 10ms")
		}
		w.is(<-answered, answer)
		w.is(w.send(0, oldest), kind(replica.KindUnknown))
	})
}
