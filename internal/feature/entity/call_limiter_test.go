package entity

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

// serveOneAtATime makes the store need the given time for each request for a record, one after the other.
func (w *world) serveOneAtATime(each time.Duration) {
	var busyUntil time.Time
	w.locked(func() {
		w.faults = func(o op) fault {
			if o.bucketType != StrictType {
				return fault{}
			}
			busyUntil = later(busyUntil, time.Now()).Add(each)
			return fault{delay: time.Until(busyUntil)}
		}
	})
}

// flood calls a new entity at fixed intervals, answered or not. It returns how many calls have succeeded
// within their timeout of two seconds.
func (w *world) flood(calls int, every time.Duration) int {
	var succeeded atomic.Int32
	var callers sync.WaitGroup
	for i := range calls {
		callers.Go(func() {
			ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Second)
			defer cancel()
			if _, err := w.callAt(ctx, 0, w.newCall(fmt.Sprint("flood", i), "note x")); err == nil {
				succeeded.Add(1)
			}
		})
		time.Sleep(every)
	}
	callers.Wait()
	return int(succeeded.Load())
}

// The store has time for 10 calls a second, and 30 arrive. A call takes 1.2 s, so one that has waited for
// half of its timeout would be late.
func TestFloodOfCallsKeepsItsThroughput(t *testing.T) {
	withMember(t, func(w *world) {
		w.activeCallsMax.Store(12)
		w.serveOneAtATime(50 * time.Millisecond)
		if got := w.flood(600, time.Second/30); got < 170 {
			t.Errorf("%d calls have succeeded in 20 s, want about 200", got)
		}
	})
}

func TestTimersAndCallsShareAnOverloadedMember(t *testing.T) {
	const timers = 150
	withMember(t, func(w *world) {
		for i := range timers {
			w.do(fmt.Sprint("a", i), "in 1s fired", "")
		}
		w.activeCallsMax.Store(2)
		w.serveOneAtATime(10 * time.Millisecond)
		w.pass(time.Second)
		if got := w.flood(100, 10*time.Millisecond); got < 15 || got > 30 {
			t.Errorf("%d calls have succeeded beside the timers, want a quarter of about 100", got)
		}
		w.pass(10 * time.Second)
		for i := range timers {
			w.hasNotes(fmt.Sprint("a", i), "fired")
		}
	})
}

func TestCallThatWaitsIsRefusedOrBegins(t *testing.T) {
	withMember(t, func(w *world) {
		w.activeCallsMax.Store(1)
		w.locked(func() {
			w.faults = func(o op) fault {
				if o.key == "hangs" {
					return fault{delay: 4 * time.Second}
				}
				return fault{}
			}
		})
		hanging := w.begin(0, "hangs", "")
		patient := w.begin(0, "patient", "note x")
		ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Second)
		defer cancel()
		began := time.Now()
		_, err := w.callAt(ctx, 0, w.newCall("hasty", "note x"))
		if replica.KindOf(err) != replica.KindOverloaded || time.Since(began) != time.Second {
			t.Errorf("after %v, the call gets %v; want an overload after half of its timeout", time.Since(began), err)
		}

		if pause := replica.AsError(err).RetryAfter; pause != time.Second {
			t.Errorf("the caller is told to wait for %v, want as long as the call has waited", pause)
		}

		w.hasNotes("patient", "")
		w.activeCallsMax.Store(2)
		w.pass(recheckEvery)
		w.hasNotes("patient", "x")
		patient("x")
		hanging("")
		w.hasNotes("hasty", "")
	})
}

func TestMessageBeginsBeforeWaitingCalls(t *testing.T) {
	withMessages(t, func(w *world) {
		w.activeCallsMax.Store(1)
		w.serveOneAtATime(10 * time.Millisecond)
		var callers sync.WaitGroup
		callers.Go(func() { w.do("sender", "send receiver arrived", "") })
		w.pass(15 * time.Millisecond)
		callers.Go(func() { w.flood(40, 0) })
		w.pass(300 * time.Millisecond)
		w.hasNotes("receiver", "arrived")
		callers.Wait()
	})
}

// A receiver reads its senders one after the other, so its deliveries slow down with each call that is
// active beside it. They wait in the senders' members, where the limiter does not see them.
func TestCallsYieldToTheMessagesOfAPopularReceiver(t *testing.T) {
	const senders = 1500
	withMessages(t, func(w *world) {
		w.activeCallsMax.Store(16)
		w.serveOneAtATime(5 * time.Millisecond)
		var sent atomic.Int32
		var callers sync.WaitGroup
		for i := range senders {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Second)
				defer cancel()
				if _, err := w.callAt(ctx, 0, w.newCall(fmt.Sprint("sender", i), "send receiver x")); err == nil {
					sent.Add(1)
				}
			})
			time.Sleep(time.Second / 60)
		}
		callers.Wait()
		arrived := len(notesIn(w.stored(at("receiver")).value))
		if waiting := int(sent.Load()) - arrived; arrived < 700 || waiting > 200 {
			t.Errorf("%d messages have arrived and %d wait, want about 850 and 100", arrived, waiting)
		}
	})
}

// A handler may wait for a call of another entity.
func TestHandlerKeepsNoCallFromBeginning(t *testing.T) {
	withMember(t, func(w *world) {
		w.activeCallsMax.Store(1)
		slow := w.begin(0, "a", "sleep 3s, note x")
		began := time.Now()
		w.do("b", "note y", "y")
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the call has waited for %v", waited)
		}
		slow("x")
	})
}

// serveInParallel makes the store need the given time for each request for a record, however many there are.
func (w *world) serveInParallel(each time.Duration) {
	w.setFaults(func(o op) (f fault) {
		if o.bucketType == StrictType {
			f.delay = each
		}
		return f
	})
}

// closedLoop has each caller run a script at its own entity for five seconds. It returns how many calls have succeeded.
func (w *world) closedLoop(callers int, script string) int {
	var succeeded atomic.Int32
	var all sync.WaitGroup
	end := time.Now().Add(5 * time.Second)
	for i := range callers {
		all.Go(func() {
			for time.Now().Before(end) {
				ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Second)
				if _, err := w.callAt(ctx, 0, w.newCall(fmt.Sprint("loop", i), script)); err == nil {
					succeeded.Add(1)
				}
				cancel()
			}
		})
	}
	all.Wait()
	return int(succeeded.Load())
}

// callsBeside returns how many healthy calls succeed before and after some entities send the given message.
func (w *world) callsBeside(senders int, message string) (before, after int) {
	w.activeCallsMax.Store(16)
	w.serveInParallel(100 * time.Millisecond)
	before = w.closedLoop(12, "note x")
	for i := range senders {
		w.do(fmt.Sprint("sender", i), "send receiver "+message, "")
	}
	w.pass(3 * time.Second)
	return before, w.closedLoop(12, "note x")
}

func TestCallsDoNotYieldToRefusedMessages(t *testing.T) {
	withMessages(t, func(w *world) {
		before, after := w.callsBeside(20, "x:fail")
		if after < before*3/4 {
			t.Errorf("%d calls have succeeded beside refused messages, and %d before", after, before)
		}
	})
}

// The messages wait for their handler, so fewer calls don't speed them up.
func TestCallsDoNotYieldToASlowHandler(t *testing.T) {
	withMessages(t, func(w *world) {
		w.activeCallsMax.Store(16)
		w.serveInParallel(100 * time.Millisecond)
		before := w.closedLoop(12, "note x")
		var all sync.WaitGroup
		for i := range 60 {
			all.Go(func() { w.do(fmt.Sprint("sender", i), "send receiver x:sleep_300ms", "") })
		}
		all.Wait()
		w.pass(3 * time.Second)
		after := w.closedLoop(12, "note x")
		if after < before*3/4 {
			t.Errorf("%d calls have succeeded beside a slow receiver, and %d before", after, before)
		}
	})
}

// The messages wait for the receiver's calls, which are slow or hang.
func TestCallsDoNotYieldToMessagesForABlockedReceiver(t *testing.T) {
	for _, script := range []string{"sleep 2500ms", "sleep 1h"} {
		withMessages(t, func(w *world) {
			w.activeCallsMax.Store(16)
			w.serveInParallel(100 * time.Millisecond)
			before := w.closedLoop(12, "note x")
			var all sync.WaitGroup
			defer all.Wait()
			all.Go(func() {
				for i := range 20 {
					if i%2 == 0 {
						all.Go(func() { w.send(0, w.newCall("receiver", script)) })
					}
					all.Go(func() { w.send(0, w.newCall(fmt.Sprint("sender", i), "send receiver x")) })
					time.Sleep(time.Second)
				}
			})
			time.Sleep(5 * time.Second)
			after := w.closedLoop(12, "note x") + w.closedLoop(12, "note x")
			if after < 2*before*9/10 {
				t.Errorf("%s: %d calls have succeeded beside the receiver, and %d before", script, after, 2*before)
			}
		})
	}
}

// The store has time for 100 requests a second, and a call needs four.
func TestInnerCallOfABegunCallIsAdmitted(t *testing.T) {
	inWorld(t, func(w *world) {
		var innerFailed atomic.Int32
		do := w.services[0].Methods["do"]
		w.services[0].Methods["do"] = func(ctx context.Context, e any, script []byte) ([]byte, error) {
			if key := e.(*scripted).Key; strings.HasPrefix(key, "flood") {
				inner := w.newCall("inner"+key, "note y")
				inner.Nested = IsInHandler(ctx)
				if _, err := w.callAt(ctx, 0, inner); err != nil {
					innerFailed.Add(1)
					return nil, err
				}
			}
			return do(ctx, e, script)
		}
		w.start(0)
		w.pass(2 * time.Second)
		w.activeCallsMax.Store(16)
		w.serveOneAtATime(10 * time.Millisecond)
		if got := w.flood(1000, time.Second/50); got < 400 {
			t.Errorf("%d calls were answered in 20 s, want about 500", got)
		}
		if innerFailed.Load() > 25 {
			t.Errorf("%d calls have begun, and then failed because their inner call was refused", innerFailed.Load())
		}
	})
}
