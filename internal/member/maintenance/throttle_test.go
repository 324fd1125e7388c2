package maintenance

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

func noRequests() time.Duration { return 0 }

// TestThrottle: the throttle keeps to the rate. An op that has to wait reserves nothing, because it may end
// before its turn.
func TestThrottle(t *testing.T) {
	const perSecond, object = 64 << 10, 1 << 20
	tr := newThrottle(perSecond, noRequests)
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
		tr := newThrottle(64<<10, noRequests)
		equal(t, "first wait", tr.Take(time.Now(), 2*burstMin), 0)
		equal(t, "second wait", tr.Take(time.Now(), 1), askAgain)
		tr.setRate(4 * burstMin)
		time.Sleep(askAgain)
		equal(t, "wait at the new rate", tr.Take(time.Now(), 1), 0)
	})
}

// However long a member was idle at a higher rate, only the burst that the manual names passes at once.
func TestLoweredRateHoldsAfterTheBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newThrottle(1<<30, noRequests)
		time.Sleep(time.Hour)
		tr.setRate(1 << 20)
		equal(t, "MiB in the first second", mebibytesPerSecond(t, tr, 1, handoff.PriorityNormal)[0], 32+1)
		equal(t, "MiB in later seconds", mebibytesPerSecond(t, tr, 60, handoff.PriorityNormal)[0], 1)
	})
}

func TestThrottleYieldsToClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var delay time.Duration
		tr := newThrottle(128<<20, func() time.Duration { return delay })
		send := func(d time.Duration) (mebibytes float64) {
			for began := time.Now(); time.Since(began) < d; mebibytes += 0.25 {
				tr.await(t.Context(), handoff.PriorityNormal, 256<<10)
			}
			return mebibytes
		}
		for _, phase := range []struct {
			name                  string
			delay, pause, sending time.Duration // before the measured second
			mebibytes             float64
		}{
			{"no requests", 0, 0, time.Second, 128},
			{"the first requests", time.Millisecond, 0, 0, 17},
			{"requests that don't wait", time.Millisecond, 0, time.Minute, 128},
			{"a later job", time.Millisecond, time.Minute, 0, 17},
			{"that job after a while", time.Millisecond, 0, time.Minute, 128},
			{"requests that wait", 5 * time.Millisecond, 0, time.Second / 2, 16},
			{"requests that always wait", time.Second, 0, time.Minute, 16},
			{"a short pause between requests", 0, 0, 0, 17},
			{"a long pause", 0, 0, 5 * time.Second, 128},
		} {
			delay = phase.delay
			time.Sleep(phase.pause)
			send(phase.sending)
			if got := send(time.Second); got < phase.mebibytes-1 || got > phase.mebibytes+1 {
				t.Errorf("%s: %v MiB in a second, want %v", phase.name, got, phase.mebibytes)
			}
		}
	})
}

func TestOnlyAnswersThatDriveAScanAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &Runner{throttle: newThrottle(scannedBytesMax, noRequests)}
		timeOf := func(answer replica.Message) time.Duration {
			began := time.Now()
			passed := make(chan replica.Message, 1)
			k.ThrottleScan(began.Add(10*time.Second), answer, func(m replica.Message) { passed <- m })
			<-passed
			return time.Since(began).Round(time.Second)
		}
		again := replica.Failure{Err: &replica.Error{Kind: replica.KindOverloaded, RetryAfter: replica.AskAgain}}
		equal(t, "the first page", timeOf(again), 0)
		equal(t, "another answer", timeOf(replica.ExportAnswer{}), 0)
		equal(t, "the second page", timeOf(again), time.Second)
		k.throttle.setRate(64 << 10)
		equal(t, "a page that would miss its deadline", timeOf(again), 8*time.Second)
	})
}

// mebibytesPerSecond sends with all the given priorities at once for some seconds, and returns the rate of each.
func mebibytesPerSecond(t *testing.T, tr *throttle, seconds int, priorities ...handoff.Priority) []int {
	rates := make([]int, len(priorities))
	var sending sync.WaitGroup
	for i, p := range priorities {
		sending.Go(func() {
			messages := 0
			for began := time.Now(); time.Since(began) < time.Duration(seconds)*time.Second; messages++ {
				tr.await(t.Context(), p, 256<<10)
			}
			rates[i] = messages / 4 / seconds
		})
	}
	sending.Wait()
	return rates
}

func TestThrottleIgnoresShortDelays(t *testing.T) {
	for slowInTen, want := range map[int]int{1: 64, 5: 8} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			tr := newThrottle(64<<20, func() time.Duration {
				if int(time.Since(began)/adjustEvery)%10 < slowInTen {
					return 20 * time.Millisecond
				}
				return time.Millisecond
			})
			mebibytesPerSecond(t, tr, 60, handoff.PriorityNormal)
			if got := mebibytesPerSecond(t, tr, 10, handoff.PriorityNormal)[0]; got < want*3/4 || got > want {
				t.Errorf("with %d slow samples in ten, the rate is %d MiB/s, want %d", slowInTen, got, want)
			}
		})
	}
}

func TestRebuildsGoFirst(t *testing.T) {
	const low, rebuild = handoff.PriorityLow, handoff.PriorityRebuild
	synctest.Test(t, func(t *testing.T) {
		var delay time.Duration
		tr := newThrottle(64<<20, func() time.Duration { return delay })
		want := func(what string, limit reports.TransferLimit, least, most int, priorities ...handoff.Priority) {
			t.Helper()
			mebibytesPerSecond(t, tr, 5, priorities...)
			if got := mebibytesPerSecond(t, tr, 2, priorities...)[0]; got < least || got > most {
				t.Errorf("%s: %d MiB/s, want %d to %d", what, got, least, most)
			}
			equal(t, what+": limit", tr.limitOf(time.Now(), priorities[0], 64<<20), limit)
		}
		equal(t, "limit of work that never waits", tr.limitOf(time.Now(), low, 64<<20), reports.LimitMembers)
		want("a backup alone", reports.LimitRate, 63, 65, low)
		want("a rebuild beside moves", reports.LimitRate, 55, 65, rebuild, low, low, low)
		want("a backup after the rebuild", reports.LimitRate, 63, 65, low)
		delay = time.Second
		want("a backup beside clients", reports.LimitClients, 7, 8, low)
		want("a rebuild beside clients", reports.LimitClients, 31, 32, rebuild)
		delay = 0
		tr.setRate(16 << 20)
		want("a rebuild at an overloaded member", reports.LimitClients, 15, 17, rebuild)
	})
}

func TestBackupsYieldAtTheSourceOfARebuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &Runner{throttle: newThrottle(64<<20, noRequests)}
		k.Notice(vnode.Notice{Kind: vnode.NoticeRebuildSource})
		equal(t, "rate", mebibytesPerSecond(t, k.throttle, 2, handoff.PriorityLow)[0], 8)
		equal(t, "limit", k.throttle.limitOf(time.Now(), handoff.PriorityLow, 64<<20), reports.LimitRebuild)
	})
}
