package liveness

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func TestHealthIsThatOfTheBestMajority(t *testing.T) {
	well := replica.Answer{Message: replica.PingAnswer{}}
	slow := replica.Answer{Message: replica.PingAnswer{LastSync: time.Second}}
	hung := replica.Answer{Message: replica.PingAnswer{Unsynced: time.Minute}}
	stalled := replica.Answer{Message: replica.PingAnswer{Unsynced: 2 * time.Second}}
	slower := replica.Answer{Message: replica.PingAnswer{LastSync: time.Second, Unsynced: 2 * time.Second}}
	for name, c := range map[string]struct {
		outcomes    [3]replica.Event
		after       time.Duration
		sendsFrames bool
		want        Health
	}{
		"one is paused":       {[3]replica.Event{well, well}, time.Second, false, Healthy},
		"two are paused":      {[3]replica.Event{well}, AnswerWithin, false, Failed},
		"two were just asked": {[3]replica.Event{well}, 0, false, Healthy},
		"two have busy links": {[3]replica.Event{well}, time.Minute, true, Healthy},
		"one is slow":         {[3]replica.Event{well, well, slow}, 0, true, Healthy},
		"slow and down":       {[3]replica.Event{well, slow, replica.Lost{}}, 0, true, Slow},
		"hung and down":       {[3]replica.Event{well, hung, replica.Lost{}}, 0, true, Failed},
		"fast disks stall":    {[3]replica.Event{well, stalled, stalled}, 0, true, Failed},
		"slow disks go on":    {[3]replica.Event{well, slower, slower}, 0, true, Slow},
		"that was long ago":   {[3]replica.Event{well, hung, replica.Lost{}}, time.Minute, false, Healthy},
	} {
		var d Detector
		now := time.Now()
		owners := d.Ping(now, OwnerWait{Owners: []ring.MemberID{{1}, {2}, {3}}})
		for i, outcome := range c.outcomes {
			if outcome != nil {
				d.Observe(owners[i], outcome, 0)
			}
		}
		now = now.Add(c.after)
		var heardAt time.Time
		if c.sendsFrames {
			heardAt = now
		}
		if got := d.Health(now, owners, []time.Time{heardAt, heardAt, heardAt}); got != c.want {
			t.Errorf("%s: the health is %d, want %d", name, got, c.want)
		}
	}
}

func TestSlowOwnersThatFallSilentHaveFailed(t *testing.T) {
	var d Detector
	now := time.Now()
	w := OwnerWait{Owners: []ring.MemberID{{1}, {2}, {3}}}
	for _, id := range d.Ping(now, w) {
		d.Observe(id, replica.Answer{Message: replica.PingAnswer{}}, slowFrom)
	}
	d.Ping(now, w)
	if got := d.Health(now.Add(stalledAfter), w.Owners, []time.Time{now, now, now}); got != Failed {
		t.Errorf("the health is %d", got)
	}
}

func TestACoordinatorIsAvoidedOnlyIfTheOthersAreBetter(t *testing.T) {
	well := replica.Answer{Message: replica.PingAnswer{}}
	slow := replica.Answer{Message: replica.PingAnswer{LastSync: 300 * time.Millisecond}}
	for name, c := range map[string]struct {
		outcomes [3]replica.Event // the coordinator's comes first
		after    time.Duration
		want     Health
	}{
		"all are well":        {[3]replica.Event{well, well, well}, 0, Healthy},
		"its disk is slow":    {[3]replica.Event{slow, well, well}, 0, Slow},
		"another is as slow":  {[3]replica.Event{slow, slow, well}, 0, Healthy},
		"that was long ago":   {[3]replica.Event{slow, well, well}, time.Minute, Healthy},
		"it was just asked":   {[3]replica.Event{nil, well, well}, 0, Healthy},
		"it is paused":        {[3]replica.Event{nil, well, well}, AnswerWithin, Failed},
		"it can't be reached": {[3]replica.Event{replica.Lost{}, well, well}, 0, Failed},
	} {
		var d Detector
		now := time.Now()
		owners := d.Ping(now, OwnerWait{Owners: []ring.MemberID{{1}, {2}, {3}}})
		for i, outcome := range c.outcomes {
			if outcome != nil {
				d.Observe(owners[i], outcome, 0)
			}
		}
		if got := d.CoordinatorHealth(now.Add(c.after), owners[0], owners, time.Time{}); got != c.want {
			t.Errorf("%s: the health is %d, want %d", name, got, c.want)
		}
	}
}
