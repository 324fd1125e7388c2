package entity

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/internal/monitor/reading"
)

// crashing is a world in which the timer "crash" kills member 0.
type crashing struct {
	*world
	// crashes is guarded by the store's lock.
	crashes []time.Time
}

func withCrashes(t *testing.T, test func(*crashing)) {
	t.Helper()
	inWorld(t, func(w *world) {
		c, run := &crashing{world: w}, w.services[0].OnTimer
		w.services[0].OnTimer = func(ctx context.Context, typed any, timer string) error {
			if e := typed.(*scripted); timer == "crash" && !slices.Contains(e.Notes, "fixed") {
				time.Sleep(10 * time.Millisecond) // other timers that are due begin meanwhile
				w.locked(func() { c.crashes = append(c.crashes, time.Now()) })
				e.runner.host.cancel() // the member stores nothing more
			}
			w.runs.Add(1)
			return run(ctx, typed, timer)
		}
		w.start(0)
		test(c)
	})
}

// supervise lets d pass, and restarts the member after each crash. It returns the times of all crashes.
func (c *crashing) supervise(d, downtime time.Duration) (crashes []time.Time) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		c.pass(time.Second)
		if c.members[0].Load().ctx.Err() != nil {
			c.stop(0)
			c.pass(downtime)
			c.start(0)
		}
	}
	c.locked(func() { crashes = slices.Clone(c.crashes) })
	return crashes
}

func (w *world) hasAttempts(key string, want int) {
	w.t.Helper()
	if r, err := decodeRecord(w.stored(at(key)).value); err != nil || len(r.Attempts) != want {
		w.t.Errorf("entity %s has the attempts %v, want %d: %v", key, r.Attempts, want, err)
	}
}

func TestATimerThatCrashesItsMemberIsDelayedMoreEachTime(t *testing.T) {
	withCrashes(t, func(c *crashing) {
		c.do("k", "in 1s crash, in 5s other", "")
		crashes := c.supervise(8*time.Minute, time.Second)
		if len(crashes) != 5 {
			t.Fatalf("the member has crashed at %v, want 5 times", crashes)
		}
		for i, least := range []time.Duration{10 * time.Second, 40 * time.Second, 160 * time.Second} {
			if got := crashes[i+2].Sub(crashes[i+1]); got < least-time.Millisecond || got > 2*least+pollEvery {
				t.Errorf("delay %d is %v, want %v to twice that", i, got, least)
			}
		}
		c.hasNotes("k", "other")

		// Neither a restart nor a call that sets the timer again ends the delay or the alarm.
		c.stop(0)
		c.start(0)
		c.do("k", "in 1s crash", "other")
		if len(c.supervise(time.Minute, time.Second)) != 5 {
			t.Error("the member has crashed again")
		}
		c.hasProblems(reading.EntityFailing, "1: k")
		if c.events(event.TimerInterrupted, "key=k timer=crash attempts=4") == 0 {
			t.Error("no event names the timer")
		}
	})
}

func TestTheDelayOfATimerEnds(t *testing.T) {
	for script, notes := range map[string]string{"note fixed": "fixed crash", "cancel crash": "", "delete": ""} {
		withCrashes(t, func(c *crashing) {
			c.do("k", "in 1s crash", "")
			c.supervise(9*time.Second, time.Second)
			c.hasAttempts("k", 1)
			c.send(0, c.newCall("k", script))
			c.pass(2 * crashDelayMin)
			c.hasNotes("k", notes)
			c.hasAttempts("k", 0)
			c.hasProblems(reading.EntityFailing, "0:")
		})
	}
}

func TestTheDelayOfATimerIsBounded(t *testing.T) {
	withMember(t, func(w *world) {
		a := w.members[0].Load().nextAttempt(mailbox.Attempt{Count: 1000})
		if delay := time.Duration(a.RetryAt-now()) * time.Millisecond; delay < time.Hour || delay > 2*time.Hour {
			t.Errorf("the delay is %v", delay)
		}
	})
}

// The first two crashes interrupt all timers. Later ones hit few, even if the member was down for longer than the delays.
func TestInnocentTimersGetAwayFromOneThatCrashes(t *testing.T) {
	for _, downtime := range []time.Duration{time.Second, time.Minute} {
		withCrashes(t, func(c *crashing) {
			c.do("k", "in 1s crash", "")
			for i := range 100 {
				c.do(fmt.Sprint(i), "in 1s t:sleep_20ms", "")
			}
			c.runs.Store(0)
			c.supervise(4*downtime+time.Minute, downtime) // the fourth crash has a delay above the downtime
			fired := 0
			for i := range 100 {
				fired += len(notesIn(c.stored(at(fmt.Sprint(i))).value))
			}
			if runs := c.runs.Load(); fired < 80 || runs > 360 {
				t.Errorf("with a downtime of %v, %d of 100 timers have fired, in %d runs", downtime, fired, runs)
			}
		})
	}
}

func TestASecondCopyLetsAnAttemptEnd(t *testing.T) {
	withMember(t, func(w *world) {
		w.start(1)
		w.do("k", "in -1m t:sleep_4s", "")
		w.pass(time.Millisecond)
		w.hasAttempts("k", 1)
		w.first.Store(1)
		w.pass(4 * time.Second)
		w.hasNotes("k", "t")
		w.hasAttempts("k", 0)
	})
}

func TestATimerIsNotDelayedIfOnlyItsWriteHasFailed(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in -1m t:sleep_1s", "")
		w.pass(time.Millisecond)
		w.failNext("put", fault{end: refused})
		w.pass(pollEvery + 2*time.Second)
		w.hasNotes("k", "t")
		w.hasEvents(event.TimerStuck, "key=k", 1)
	})
}

func TestATimerFiresIfItsRecordHasNoRoomForAnAttempt(t *testing.T) {
	withMember(t, func(w *world) {
		note := strings.Repeat("x", storeValueMax-150)
		w.do("k", "in -1m t:delete, note "+note, note)
		w.pass(time.Millisecond)
		w.hasNotes("k", "")
	})
}
