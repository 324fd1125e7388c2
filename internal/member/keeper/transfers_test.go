package keeper

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/replica"
)

// pause is an op that waits until a time, and for no answer.
type pause struct{ until time.Time }

func (p pause) Step(now time.Time, _ replica.Event) handoff.Effects {
	return handoff.Effects{Tick: p.until, Finished: !now.Before(p.until)}
}

func (pause) Progress() handoff.Progress { return handoff.Progress{} }

// TestWaitingIsNoSilence: an op that waits for a time does not fail because no answer comes.
func TestWaitingIsNoSilence(t *testing.T) {
	t.Parallel()
	node, _ := nodetest.Idle(t)
	synctest.Test(t, func(t *testing.T) {
		if err := newTransfers(nil, node, 64<<10).run(t.Context(), 0, pause{time.Now().Add(4 * answerWithin)}); err != nil {
			t.Error(err)
		}
	})
}

// silentOp is an op that waits for an answer which never comes.
type silentOp struct{ pause }

func (silentOp) Step(time.Time, replica.Event) handoff.Effects { return handoff.Effects{} }

func TestTransferWithoutAnswersFails(t *testing.T) {
	node, _ := nodetest.Idle(t)
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		failsWith(t, "silence", newTransfers(nil, node, 1).run(t.Context(), 0, silentOp{}), replica.KindUnknown)
		equal(t, "waited", time.Since(began), answerWithin)
	})
}

// TestThrottle: the throttle keeps to the rate. An op that has to wait reserves nothing, because it may end
// before its turn.
func TestThrottle(t *testing.T) {
	const perSecond, object = 64 << 10, 1 << 20
	tr := newTransfers(nil, nil, perSecond)
	now := time.Now()
	end := now.Add(time.Hour)
	sent := 0
	for now.Before(end) {
		wait := tr.Take(now, object)
		if wait == 0 {
			sent += object
			continue
		}
		for range 8 {
			tr.Take(now, object)
		}
		now = now.Add(wait)
	}
	if most := 3600*perSecond + object; sent > most || sent < most-2*object {
		t.Errorf("%d bytes went in an hour, and %d may", sent, most)
	}
}

// A message above the burst counts against the rate, too. A waiting op soon asks again, and then gets the new rate.
func TestThrottleFollowsTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTransfers(nil, nil, 64<<10)
		equal(t, "first wait", tr.Take(time.Now(), 2*burstMin), 0)
		equal(t, "second wait", tr.Take(time.Now(), 1), askAgain)
		tr.setRate(4 * burstMin)
		time.Sleep(askAgain)
		equal(t, "wait at the new rate", tr.Take(time.Now(), 1), 0)
	})
}
