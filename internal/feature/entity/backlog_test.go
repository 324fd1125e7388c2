package entity

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/internal/monitor/reading"
)

var fanIn = flag.Int("ringd.senders", 300, "the number of senders in TestFanIn")

func (w *world) writes() int { return w.count("put") + w.count("add") + w.count("remove") }

// countMessages makes each receiver keep the number of its messages as its only note. It refuses them
// while the result is true.
func (w *world) countMessages() *atomic.Bool {
	refuses := new(atomic.Bool)
	w.services[0].Messages["m"] = func(_ context.Context, typed any, _ Envelope, _ []byte) error {
		if refuses.Load() {
			return errors.New("not now")
		}
		e := typed.(*scripted)
		n, _ := strconv.Atoi(strings.Join(e.Notes, ""))
		e.Notes = []string{strconv.Itoa(n + 1)}
		return nil
	}
	return refuses
}

func TestFanIn(t *testing.T) {
	for _, refusal := range []time.Duration{0, 5 * time.Minute} {
		withMessages(t, func(w *world) {
			refuses := w.countMessages()
			refuses.Store(refusal > 0)
			for i := range *fanIn {
				w.do(fmt.Sprint("a", i), "send b x", "")
			}
			w.pass(refusal)
			refuses.Store(false)
			w.pass(2 * failedRetryMax)
			w.hasNotes("b", fmt.Sprint(*fanIn))
			w.hasDrained("a0", "b")
			w.hasNotes("b", fmt.Sprint(*fanIn))
			each := float64(w.writes()) / float64(*fanIn)
			w.t.Logf("refused for %v: %.1f writes for each message", refusal, each)
			if each > 15 {
				w.t.Error("that is more than 15")
			}
		})
	}
}

func TestWaitingMessagesCostNoWritesAndBoundedReads(t *testing.T) {
	for _, c := range []struct{ senders, receivers, retriesPerSecond int }{{200, 1, 8}, {800, 800, 64}} {
		withMessages(t, func(w *world) {
			refuses := w.countMessages()
			refuses.Store(true)
			for i := range c.senders {
				w.do(fmt.Sprint("a", i), fmt.Sprintf("send b%d x", i%c.receivers), "")
			}
			w.pass(15 * time.Second)
			w.forgetOps()
			const seconds, readsPerRetry = 20, 3
			w.pass(seconds * time.Second)
			if w.writes() > 0 || w.count("get") > seconds*c.retriesPerSecond*readsPerRetry {
				t.Errorf("%+v: waiting has cost %d writes and %d reads", c, w.writes(), w.count("get"))
			}
			w.hasMetrics(fmt.Sprint("deliveries_pending ", c.senders), "oldest_message_seconds 34")
			if late := w.problems(reading.MessagesLate); late.Count != c.senders {
				t.Errorf("%+v: the late ones are %+v", c, late)
			}

			refuses.Store(false)
			w.do("new", "send b0 x", "")
			w.pass(time.Millisecond)
			if len(w.recordOf("new").Outbox) > 0 {
				t.Errorf("%+v: a new message waits behind the retries", c)
			}
			w.pass(30 * time.Second)
			w.hasMetrics("deliveries_pending 0", "oldest_message_seconds 0")
			w.hasProblems(reading.MessagesLate, "0:")
		})
	}
}

func TestWaitingMessagesOutliveTheirMember(t *testing.T) {
	for _, losesIndex := range []bool{false, true} {
		withMessages(t, func(w *world) {
			w.first.Store(1) // so that member 1 has done its repair of the index
			w.pass(2 * markEvery)
			w.first.Store(0)
			w.do("a", "send b 1:needs_open, send b 2, send c never:fail", "")
			w.pass(time.Minute)
			w.stop(0)
			w.first.Store(1)
			if losesIndex {
				w.locked(func() { clear(w.sets) })
				w.stop(1)
				w.start(1)
			}
			w.pass(time.Minute)
			w.forgetOps()
			w.pass(time.Minute)
			w.hasCounts("put 0, add 0")
			w.is(w.send(1, w.newCall("b", "note open")), "open")
			w.pass(failedRetryMax)
			w.hasNotes("b", "open 1 2")

			r := w.recordOf("a")
			_ = json.Unmarshal(mailbox.RemovalPatch(r.Outbox[0].ID), &r)
			value, _ := r.encode()
			w.write(at("a"), value)
			w.hasDrained("a", "b", "c")
		})
	}
}

func TestSenderWithAWaitingMessageTakesOverThoseOfAnotherCopy(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send c never:fail", "")
		w.first.Store(1)
		w.is(w.send(1, w.newCall("a", "send b 1:needs_open")), "")
		w.pass(time.Minute)
		w.stop(1)
		w.first.Store(0)
		w.do("b", "note open", "open")
		w.pass(2 * failedRetryMax)
		w.hasNotes("b", "open 1")
	})
}

func TestMessageWaitsOnlyOnceItsSenderIsListed(t *testing.T) {
	withMessages(t, func(w *world) {
		w.first.Store(1) // so that member 1 has done its repair of the index
		w.pass(2 * markEvery)
		w.first.Store(0)
		w.do("a", "send b 1:needs_open", "")
		w.failNext("add", fault{end: refused})
		w.pass(3 * retryAfter)
		w.stop(0)
		w.first.Store(1)
		w.is(w.send(1, w.newCall("b", "note open")), "open")
		w.pass(failedRetryMax)
		w.hasNotes("b", "open 1")
	})
}

func TestDeliveryGoesOnAfterItsSendersQueueWasFull(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1:sleep_1s, send b 2", "")
		go w.send(0, w.newCall("a", "sleep 2s"))
		w.pass(time.Millisecond)
		for range testLimits.QueueMax {
			go w.send(0, w.newCall("a", "look"))
		}
		w.pass(failedRetryMax)
		w.hasNotes("b", "1 2")
	})
}

func TestRetriesOfMessagesWaitForTheEndOfARestore(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1:needs_open", "")
		w.pass(2 * retryAfter)
		r := w.newRestorer()
		r.goOn("s")
		w.pass(2 * markEvery)
		w.do("b", "note open", "open")
		for range failedRetryMax / markEvery {
			r.goOn()
			w.pass(markEvery)
		}
		w.hasNotes("b", "open")
		w.pass(afterRestore)
		w.hasNotes("b", "open 1")
	})
}

func TestReceiversShareTheReadsOfTheirSender(t *testing.T) {
	const receivers = 200
	withMessages(t, func(w *world) {
		var script strings.Builder
		for i := range receivers {
			fmt.Fprintf(&script, "send %d x, ", i)
		}
		var reads atomic.Int32
		w.setFaults(func(o op) fault {
			if o.key == "a" && o.name == "get" {
				reads.Add(1)
			}
			receiver, _ := strconv.Atoi(o.key)
			return fault{delay: time.Duration(receiver) * 100 * time.Microsecond}
		})
		w.do("a", script.String(), "")
		w.pass(time.Second)
		if left := len(w.recordOf("a").Outbox); left > 0 || reads.Load() > 10 {
			t.Errorf("%d messages are left after %d reads of their sender", left, reads.Load())
		}
	})
}

// isMostlyFree checks that an entity answers at least half of its calls at once.
func (w *world) isMostlyFree(key string) {
	w.t.Helper()
	const calls = 120
	var prompt atomic.Int32
	for range calls {
		go func() {
			began := time.Now()
			w.send(0, w.newCall(key, "look"))
			if time.Since(began) == 0 {
				prompt.Add(1)
			}
		}()
		w.pass(time.Second)
	}
	if prompt.Load() < calls/2 {
		w.t.Errorf("entity %s has answered %d of %d calls at once", key, prompt.Load(), calls)
	}
}

func TestHangingMessagesLeaveTheirReceiverTime(t *testing.T) {
	withMessages(t, func(w *world) {
		for i := range 4 {
			w.do(fmt.Sprint("a", i), "send b x:sleep_1h", "")
		}
		w.do("c", "send b 1, send b x:sleep_1h", "")
		w.pass(time.Minute)
		w.isMostlyFree("b")
		w.do("d", "send b 2", "")
		w.pass(testLimits.Timeout)
		if notes := notesIn(w.stored(at("b")).value); !strings.Contains(fmt.Sprint(notes), "2") {
			t.Errorf("a new message has not arrived: %v", notes)
		}
	})
}

func TestMessageThatTimesOutHoldsUpNoEarlierOneAndLeavesNoAttempt(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1, send b x:sleep_1h", "")
		w.pass(2 * time.Minute)
		w.hasNotes("b", "1")
		w.forgetOps()
		w.pass(time.Minute)
		w.hasCounts("put 0, add 0")
	})
}

func TestHangingTimersLeaveTheirEntityTime(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in 1s a:sleep_1h, in 1s b:sleep_1h, in 1s c:sleep_1h", "")
		w.pass(time.Minute)
		w.isMostlyFree("k")
	})
}

func TestRetriesOfTimersHaveABoundedRate(t *testing.T) {
	const timers = 500
	withMember(t, func(w *world) {
		var isMended atomic.Bool
		w.services[0].OnTimer = func(context.Context, any, string) error {
			if isMended.Load() {
				return nil
			}
			return errors.New("not now")
		}
		for i := range timers {
			w.do(fmt.Sprint(i), "in 1s t", "")
		}
		w.pass(time.Minute)
		w.forgetOps()
		w.pass(50 * time.Second)
		if n := w.count("put"); n > 50*21 {
			t.Errorf("%d timers were retried in 50 seconds", n)
		}
		isMended.Store(true)
		w.pass(30 * time.Second)
		w.hasMetrics(fmt.Sprint(`timers_total{outcome="ok"} `, timers))
	})
}

// failOnDemand makes the handlers of messages and timers fail for the entities whose keys begin with
// "broken", and for all others while the result is true. Each failure takes the given time.
func (w *world) failOnDemand(takes time.Duration) *atomic.Bool {
	refuses := new(atomic.Bool)
	handle := func(ctx context.Context, typed any) error {
		e := typed.(*scripted)
		if strings.HasPrefix(e.Key, "broken") {
			clock.Sleep(ctx, takes)
			return errors.New("never")
		}
		if refuses.Load() {
			return errors.New("not now")
		}
		e.Notes = append(e.Notes, "done")
		return nil
	}
	w.services[0].Messages = map[string]func(context.Context, any, Envelope, []byte) error{
		"m": func(ctx context.Context, typed any, _ Envelope, _ []byte) error { return handle(ctx, typed) },
	}
	w.services[0].OnTimer = func(ctx context.Context, typed any, _ string) error { return handle(ctx, typed) }
	return refuses
}

func TestBrokenReceiversDontProlongAShortOutageOfAnother(t *testing.T) {
	for name, c := range map[string]struct {
		broken       int
		takes, since time.Duration
	}{
		"hanging": {120, time.Hour, 95 * time.Second},
		"many":    {1000, 0, oldAfter + 20*time.Second},
	} {
		withMessages(t, func(w *world) {
			w.services[0].Limits.Timeout = 20 * time.Second
			refuses := w.failOnDemand(c.takes)
			for i := range c.broken {
				w.do(fmt.Sprint("a", i), fmt.Sprintf("send broken%d x", i), "")
			}
			w.pass(c.since)
			for i := range 3 {
				receiver := fmt.Sprint(name, i)
				refuses.Store(true)
				w.do("sender", "send "+receiver+" x", "")
				w.pass(5 * time.Second)
				refuses.Store(false)
				w.pass(6 * time.Second) // a pause is at most the message's age
				w.hasNotes(receiver, "done")
			}
		})
	}
}

func TestFailingFirstAttemptsKeepNoRetryOut(t *testing.T) {
	withMessages(t, func(w *world) {
		w.do("a", "send b 1:needs_open", "")
		w.pass(time.Millisecond)
		w.do("b", "note open", "open")
		w.do("c", "send b x:sleep_1h", "")
		w.pass(testLimits.Timeout + 3*failedRetryMin)
		w.hasNotes("b", "open 1")
	})
}

func TestTimersWaitOnlyForTheirOwnFailures(t *testing.T) {
	withMember(t, func(w *world) {
		refuses := w.failOnDemand(0)
		for i := range 500 {
			w.do(fmt.Sprint("broken", i), "in 1s t", "")
		}
		w.pass(time.Minute)
		notes := ""
		for range 3 { // each success makes the entity forget its failures
			refuses.Store(true)
			w.do("k", "in 1s t", notes)
			w.pass(timerRetry + 2*time.Second)
			refuses.Store(false)
			w.pass(timerRetry)
			notes = strings.TrimSpace(notes + " done")
			w.hasNotes("k", notes)
		}
	})
}

func TestMessagesThatFailForGoodMakeRoomForOthers(t *testing.T) {
	const limit, retriesToOneMax = 512, 512 / 8
	withMessages(t, func(w *world) {
		pending := w.members[0].Load().runners["s"].deliverer.pending
		pending.mu.Lock()
		pending.mu.limit = limit
		pending.mu.Unlock()
		for i := range retriesToOneMax {
			w.do(fmt.Sprint("a", i), "send b x:fail", "")
		}
		w.pass(time.Minute)
		w.do("z", "send b 1:needs_open", "")
		w.pass(time.Minute)
		w.do("b", "note open", "open")
		w.pass(2 * time.Minute)
		w.hasNotes("b", "open 1")
	})
}
