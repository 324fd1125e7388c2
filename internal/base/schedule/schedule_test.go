package schedule

import (
	"math"
	"testing"
	"testing/synctest"
	"time"
)

type bell chan struct{}

func (b bell) Wake() { b <- struct{}{} }

func TestAnEmptyScheduleHasNoTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Schedule
		var kept, removed Appointment
		rung := make(bell, 2)
		s.Set(&kept, rung, time.Now(), time.Now().Add(time.Second))
		s.Set(&removed, rung, time.Now(), time.Now().Add(math.MaxInt64))
		time.Sleep(time.Minute)
		s.Remove(&removed)
		time.Sleep(2 * WaitMax)
		if isSet := s.mu.timer.Stop(); isSet || len(rung) != 1 {
			t.Errorf("%d sleepers were woken, and the timer is set: %v", len(rung), isSet)
		}
	})
}
