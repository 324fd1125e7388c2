package entity

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/monitor/reading"
)

func TestSlowHandlersDontHoldUpOtherTimers(t *testing.T) {
	for _, isCallSlow := range []bool{false, true} {
		withMember(t, func(w *world) {
			for i := range firingMax + 10 {
				if isCallSlow {
					w.do(fmt.Sprint(i), "in 1ms t", "")
					defer w.begin(0, fmt.Sprint(i), "sleep 4100ms")("") // ends between two polls
				} else {
					w.do(fmt.Sprint(i), "in 1ms t:sleep_4s", "")
				}
			}
			w.do("k", "in 2ms t", "")
			w.pass(2 * slowAfter)
			w.hasNotes("k", "t")
			w.forgetOps()
			w.pass(4 * time.Second)
			for i := range firingMax + 10 {
				w.hasNotes(fmt.Sprint(i), "t")
			}
			w.hasCounts(fmt.Sprint("remove ", firingMax+10)) // the polls have queued no duplicates
			w.hasWakes(0)
		})
	}
}

func TestMoreSlowTimersThanCallsMaxLeaveRoomForOthers(t *testing.T) {
	inWorld(t, func(w *world) {
		w.services[0].Limits.CallsMax = 8
		w.start(0)
		for i := range 24 {
			w.do(fmt.Sprint(i), "in 1s t:sleep_1m", "")
		}
		for range 50 { // until each has run once
			w.pass(time.Second)
			w.do("k", "look", "")
		}
		for i := range 20 {
			key := fmt.Sprint("k", i)
			w.do(key, "in 1001ms t", "")
			w.firesIn(1001*time.Millisecond, key, "", "t")
		}
		if late := w.problems(reading.TimersLate); late.Count == 0 {
			t.Error("no timer is reported as late")
		}
	})
}
