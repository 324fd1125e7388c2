package entity

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// firesIn checks that the notes of an entity change exactly after d.
func (w *world) firesIn(d time.Duration, key, before, after string) {
	w.t.Helper()
	w.pass(d - time.Nanosecond)
	w.hasNotes(key, before)
	w.pass(time.Nanosecond)
	w.hasNotes(key, after)
}

// wakeUp sends a wake-up to member 0.
func (w *world) wakeUp(key string, wk wakeUpEntry) string {
	call := w.newCall(key, wk.element(key))
	call.Target = replica.TargetTimers
	return w.send(0, call)
}

func TestATimerFiresOnTime(t *testing.T) {
	for _, d := range []time.Duration{time.Millisecond, time.Second, horizon, horizon + time.Millisecond, time.Minute} {
		withMember(t, func(w *world) {
			w.do("k", fmt.Sprintf("in %v t", d), "")
			w.firesIn(d, "k", "", "t")
			w.pass(2 * pollEvery)
			w.hasNotes("k", "t")
			w.hasCounts("put 2, add 1, remove 1")
			w.hasWakes(0)
		})
	}
	withMember(t, func(w *world) {
		w.do("k", "in 1500us t", "")
		w.firesIn(2*time.Millisecond, "k", "", "t")
	})
}

func TestTimersFireInTheOrderOfTheirTimesAndNames(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in 1s d, in 1s c, in 1s b, in 1s a, in -1s f, in -2s g, in -1000000h h, in 2s e:in_1s_again", "")
		w.firesIn(time.Second, "k", "h g f", "h g f a b c d")
		w.firesIn(2*time.Second, "k", "h g f a b c d e", "h g f a b c d e again")
		w.hasWakes(0)
	})
}

func TestATimerIsMovedOrCancelled(t *testing.T) {
	withMember(t, func(w *world) {
		for key, script := range map[string]string{"later": "in 20s t", "earlier": "in 1s t", "cancelled": "cancel t", "deleted": "delete"} {
			w.do(key, "in 2s t", "")
			w.do(key, script, "")
		}
		w.hasWakes(2)
		w.firesIn(time.Second, "earlier", "", "t")
		w.forgetOps()
		w.firesIn(19*time.Second, "later", "", "t")
		w.hasCounts("put 2") // the wake-ups that were retired have not come
		w.hasNotes("cancelled", "")
		w.hasNotes("deleted", "")
		w.hasWakes(0)
	})
}

// JSON would store all such names as U+FFFD, so that only one of the timers would outlive a reload.
func TestATimerWhoseNameIsNotUTF8IsRefused(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in 1s \xfe, in 2s \xff", kind(replica.KindInternal))
		w.hasWakes(0)
	})
}

func TestATimerInTheFarFutureDoesNotFire(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "never t", "")
		w.pass(time.Minute)
		w.hasNotes("k", "")
	})
}

func TestARefusedWriteLeavesNoWakeUp(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in 1h t, grow", "invalid: the entity's state can't be stored")
		w.hasWakes(0)

		// The wake-up of the stored record stays, whether the refused record has shared it or not.
		w.do("k", "in 1m kept", "")
		for _, script := range []string{"in 1h later, grow", "in 30s earlier, grow"} {
			w.do("k", script, "invalid: the entity's state can't be stored")
			w.hasWakes(1)
		}
		w.firesIn(time.Minute, "k", "", "kept")
	})
}

func TestAHandlerSeesItsTimers(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].OnTimer = func(_ context.Context, typed any, _ string) error {
			e := typed.(*scripted)
			_, isSet := e.Timer("t")
			at, isOtherSet := e.Timer("other")
			e.Notes = []string{fmt.Sprint(isSet, isOtherSet, time.Until(at))}
			return nil
		}
		w.start(0)
		w.do("k", "in 1s t, in 1m other", "")
		w.firesIn(time.Second, "k", "", "false true 59s")
	})
}

func TestATimerThatDeletesItsEntity(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "note a, in 1s t:delete, in 2s u", "a")
		w.firesIn(time.Second, "k", "a", "")
		w.hasWakes(0)
		w.do("k", "look", "")
	})
}

func TestATimerThatFailsFiresAgainLater(t *testing.T) {
	for _, failure := range []string{"needs_ready", "fail", "grow", "sleep_1m", "delete,_fail"} {
		inWorld(t, func(w *world) {
			run := w.services[0].OnTimer
			w.services[0].OnTimer = func(ctx context.Context, e any, timer string) error {
				if len(e.(*scripted).Notes) > 1 {
					timer, _, _ = strings.Cut(timer, ":")
				}
				return run(ctx, e, timer)
			}
			w.start(0)
			call := w.newCall("k", "")
			call.Method = "set"
			w.services[0].Methods["set"] = func(_ context.Context, e any, _ []byte) ([]byte, error) {
				e.(*scripted).SetTimer("t:cancel_next,_"+failure, time.Now())
				return nil, e.(*scripted).run(w.t.Context(), "note a, in 1ms next")
			}
			w.is(w.send(0, call), "")
			if failure == "sleep_1m" {
				w.pass(testLimits.Timeout)
			}
			w.firesIn(timerRetry, "k", "a next", "a next t")
			w.hasEvents(event.TimerFailed, "key=k timer=t:", 1)
			w.hasEvents(event.TimerStuck, "", 0)
			w.hasWakes(0)
			w.hasMetrics(`timers_total{outcome="ok"} 2`, `timers_total{outcome="failed"} 1`)
		})
	}
}

// Each step of a wake-up fails in each way, while the member stays alive. Both timers take effect once.
func TestAStepOfAWakeUpFails(t *testing.T) {
	for _, step := range []string{"page", "get", "add", "put", "has", "remove"} {
		for _, end := range []end{refused, dropped, unanswered, late} {
			t.Run(fmt.Sprintf("%s is %s", step, end), func(t *testing.T) {
				withMember(t, func(w *world) {
					w.do("k", "note a, in 8s t, in 15s u", "a")
					w.pass(4 * time.Second)
					isFailing := true
					w.setFaults(func(o op) (none fault) {
						if o.name == step && isFailing {
							return fault{time.Second, end}
						}
						return none
					})
					w.pass(8 * time.Second)
					w.locked(func() { isFailing = false })
					w.pass(2*pollEvery + time.Second)
					w.hasNotes("k", "a t u")
					w.do("k", "look", "a t u")
					w.hasWakes(0)
					w.hasEvents(event.TimerFailed, "", 0)
					w.hasEvents(event.TimerStuck, "", 0)
					w.hasEvents(event.TimerIndexFailed, "", 0)
					w.hasEvents(event.TimersRepaired, "", 0)
				})
			})
		}
	}
}

func TestAWakeUpStaysWhileTheRecordMayRelyOnIt(t *testing.T) {
	for _, script := range []string{"cancel t", "in 1s earlier", "delete"} {
		for _, end := range []end{refused, dropped} {
			withMember(t, func(w *world) {
				w.do("k", "in 10s t", "")
				w.failNext("put", fault{end: end})
				w.send(0, w.newCall("k", script))
				w.firesIn(10*time.Second, "k", "", "t")
				w.hasWakes(0)
			})
		}
	}
}

func TestAnotherMemberTakesTheTimersOver(t *testing.T) {
	withMember(t, func(w *world) {
		w.start(1)
		for i := range 100 {
			w.do(fmt.Sprint(i), "in 1s near, in 20s far", "")
		}
		w.stop(0)
		w.first.Store(1)
		w.pass(time.Second + overdueAfter + pollEvery)
		for i := range 100 {
			w.hasNotes(fmt.Sprint(i), "near")
		}
		w.firesIn(19*time.Second-overdueAfter-pollEvery, "7", "near", "near far")
		w.hasWakes(0)
	})
}

func TestOnlyOneMemberReadsTheIndexAndOnlyItsBeginning(t *testing.T) {
	withMember(t, func(w *world) {
		w.start(1)
		for i := range 9 {
			w.index("k", wakeUpEntry{Due: now() + time.Hour.Milliseconds(), Nonce: uint32(i)})
		}
		w.pass(time.Millisecond)
		w.forgetOps()
		w.pass(pollEvery)
		pages := make(map[int]int)
		w.locked(func() {
			for _, o := range w.ops {
				if o.key != markKey && o.key != waitingKey {
					pages[o.member]++
				}
			}
		})
		if pages[0] != timerShards || pages[1] != 0 {
			t.Errorf("the members have made these numbers of requests: %v", pages)
		}
	})
}

// The set of the index begins with pages of removed and foreign elements, and ends with a page that is exactly full.
func TestTheIndexIsReadPastEmptyAndFullPages(t *testing.T) {
	for removed := range 2*storePage + 1 {
		withMember(t, func(w *world) {
			w.index("k", w.plant("k", 10*time.Second))
			w.locked(func() {
				w.addLocked(shardPlace("s", "k"), "\x00short")
				for i := range removed {
					w.sets[shardPlace("s", "k")][wakeUpEntry{1, uint32(i)}.element("k")] = 0
				}
			})
			w.firesIn(10*time.Second, "k", "saved", "saved t")
		})
	}
}

// A slow copy has added its wake-up, and has yet to store the record. The wake-up comes to another copy.
func TestAWakeUpOvertakesTheWriteThatReliesOnIt(t *testing.T) {
	for before, want := range map[string]string{"look": "t", "note a": "a t", "once": "t"} {
		withMember(t, func(w *world) {
			w.start(1)
			w.send(0, w.newCall("k", before))
			w.failNext("put", fault{delay: testLimits.Timeout - time.Second})
			slow := w.begin(1, "k", "in 0s t")
			slow(strings.TrimSuffix(strings.TrimSuffix(want, "t"), " "))
			w.pass(30 * time.Second)
			w.hasNotes("k", want)
			w.hasWakes(0)
			w.hasEvents(event.TimersRepaired, "", 0)
		})
	}
}

func TestAWakeUpNeverWritesAnEntityThatHasNoState(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("deleted", "once, delete", "")
		w.forgetOps()
		for _, key := range []string{"absent", "deleted"} {
			w.index(key, wakeUpEntry{Due: now(), Nonce: 2})
		}
		w.pass(30 * time.Second)
		w.hasCounts("put 0, get 4")
		w.hasWakes(0)
	})
}

// The wake-up may be the last trace of a timer, so it stays until the step that replaces it has succeeded.
func TestAStepOfDismissingAWakeUpFails(t *testing.T) {
	for _, c := range []struct{ key, step string }{{"absent", "add"}, {"k", "has"}, {"k", "add"}, {"k", "put"}} {
		withMember(t, func(w *world) {
			w.plant("k", time.Hour)
			stray := wakeUpEntry{Due: now(), Nonce: 4}
			w.index(c.key, stray)
			w.failNext(c.step, fault{end: refused})
			w.is(w.wakeUp(c.key, stray), kind(replica.KindUnavailable))
			w.hasCounts("remove 0")
			w.is(w.wakeUp(c.key, stray), "")
			w.hasCounts("remove 1")
			w.hasWakes(1)
		})
	}
}

func TestAMalformedWakeUpIsRefused(t *testing.T) {
	withMember(t, func(w *world) {
		call := w.newCall("k", strings.Repeat("x", wakeBytes))
		call.Target = replica.TargetTimers
		w.is(w.send(0, call), kind(replica.KindInvalid))
	})
}

func TestSettingATimerDoesNotTrustTheWakeUpOfALoadedRecord(t *testing.T) {
	for _, before := range []string{"look", "in 1h old"} {
		withMember(t, func(w *world) {
			w.do("k", before, "")
			w.plant("k", -time.Minute)
			w.failNext("has", fault{end: refused})
			w.do("k", "in 20s t", kind(replica.KindUnavailable))
			w.forgetOps()
			w.do("k", "note a", "saved a")
			w.hasCounts("has 0")
			w.do("k", "in 20s t", "saved a")
			w.do("k", "in 10s t", "saved a")
			w.hasCounts("has 1, add 1")
			w.firesIn(10*time.Second, "k", "saved a", "saved a t")
		})
	}
}

// A member of an older version of the program has no handler for timers.
func TestAMemberWithoutTimersKeepsThem(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("k", "in 10s t", "")
		w.services = []*Definition{w.strictService("s")}
		w.services[0].OnTimer = nil
		w.start(1)
		w.is(w.send(1, w.newCall("k", "note a")), "a")
		w.is(w.send(1, w.newCall("k", "in 1s u")), kind(replica.KindInternal))
		w.is(w.send(1, replica.Call{Service: "s", Key: "k", Target: replica.TargetTimers}), kind(replica.KindNotOwner))
		w.do("other", "in 1s t", "")
		w.is(w.send(1, w.newCall("other", "cancel t")), "")
		w.firesIn(10*time.Second, "k", "a", "a t")
	})
}

func TestATimerWaitsUntilItsTimeHasCertainlyCome(t *testing.T) {
	for _, doubt := range []time.Duration{2 * time.Second, 24 * time.Hour} {
		for reader := range 2 { // the member that reads the index may be sure of the time
			withMember(t, func(w *world) {
				w.start(1)
				w.route.Store(new(func(_ int, key string) int { return map[bool]int{false: reader}[key == "k"] }))
				w.do("k", "in 1s t", "")
				w.doubt[0].Store(int64(doubt))
				if doubt < time.Minute {
					w.firesIn(time.Second+doubt, "k", "", "t")
					return
				}
				w.forgetOps()
				w.pass(20 * time.Second)
				w.hasCounts("put 0, add 0")
				w.doubt[0].Store(0)
				w.pass(pollEvery)
				w.hasNotes("k", "t")
			})
		}
	}
}

func TestATimerThatIsSetWithoutKnowingTheTimeFiresOnceThatIsKnown(t *testing.T) {
	withMember(t, func(w *world) {
		w.doubt[0].Store(int64(24 * time.Hour))
		w.do("k", "in 5s t", "")
		w.doubt[0].Store(0)
		w.firesIn(5*time.Second, "k", "", "t")
	})
}

func TestATimerWhoseEntityCantBeLoadedIsReported(t *testing.T) {
	for _, value := range []string{`{"ringd_entity":3}`, `{"ringd_entity":1,"state":{"Notes":7}}`} {
		withMember(t, func(w *world) {
			w.do("k", "in 1s t", "")
			good := w.stored(at("k")).value
			w.write(at("k"), []byte(value))
			w.pass(time.Second)
			w.hasEvents(event.TimerStuck, "service=s key=k", 1)
			w.hasMetrics(`timers_total{outcome="failed"} 1`)
			w.hasCounts("put 1")
			w.write(at("k"), good)
			w.pass(overdueAfter + pollEvery)
			w.hasNotes("k", "t")
		})
	}
}

func TestAStoreThatKeepsFailingIsReported(t *testing.T) {
	for step, k := range map[string]*event.Kind{"get": event.TimerStuck, "put": event.TimerStuck, "page": event.TimerIndexFailed} {
		withMember(t, func(w *world) {
			w.do("k", "in 1s t", "")
			w.failAll(step)
			w.pass(reportAfter - time.Millisecond)
			w.hasEvents(k, "", 0)
			if w.pass(2 * pollEvery); w.events(k, "the store fails") == 0 {
				t.Errorf("nothing is reported while each %s fails", step)
			}
			w.setFaults(nil)
			w.pass(pollEvery)
			w.hasNotes("k", "t")
			reported := w.events(k, "")
			w.failAll(step)
			w.pass(2 * pollEvery)
			w.hasEvents(k, "", reported)
		})
	}
}

// More wake-ups than fit into memory keep failing, slowly. They are in the set of the good one, and before it.
func TestWakeUpsThatKeepFailingDontHoldUpOthers(t *testing.T) {
	withMember(t, func(w *world) {
		w.locked(func() {
			for i := range scheduledMax + firingMax {
				w.addLocked(shardPlace("s", "k"), wakeUpEntry{Due: 1, Nonce: 2}.element(fmt.Sprint("broken", i)))
			}
		})
		w.setFaults(func(o op) (none fault) {
			if strings.HasPrefix(o.key, "broken") {
				return fault{time.Second, unanswered}
			}
			return none
		})
		w.index("k", w.plant("k", 0))
		w.pass(pollEvery)
		if n := w.count("get"); n > 3*firingMax {
			t.Errorf("%d wake-ups have begun within three seconds", n)
		}
		w.pass((scheduledMax/firingMax + 2) * time.Second)
		w.hasNotes("k", "saved t")
	})
}

// The machine's clock shows an hour less than the latest time that it may be, which turns out to be right.
func TestATimerThatIsCountedFromNowIsNotEarlyAtAMemberWhoseClockIsBehind(t *testing.T) {
	withMember(t, func(w *world) {
		w.doubt[0].Store(int64(time.Hour))
		w.do("k", "after 10s t", "")
		w.doubt[0].Store(-int64(time.Hour))
		w.pass(horizon)
		w.hasNotes("k", "")
		w.pass(2 * pollEvery)
		w.hasNotes("k", "t")
	})
}

// The former home has scheduled one timer, and has another in its index. The third has come as a copy.
func TestTimersWaitWhileTheirTypeIsAMirror(t *testing.T) {
	withMember(t, func(w *world) {
		w.do("near", "in 1s t", "")
		w.do("far", "in 20s t", "")
		w.isMirror.Store(true)
		w.plant("copy", time.Second)
		w.forgetOps()
		w.pass(repairEveryMin + time.Minute)
		w.hasCounts("put 0, add 0, scan 0")

		w.isMirror.Store(false)
		w.pass(2 * pollEvery)
		w.hasNotes("near", "t")
		w.hasNotes("far", "t")
		w.hasNotes("copy", "saved t")
	})
}
