package coordinator

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/ring"
)

// The estimates converge to the mean and the 95th percentile, and the mean of a member fades without answers.
func TestLatencies(t *testing.T) {
	l, id, now := newLatencyTracker(), ring.MemberID{1}, time.Now()
	for i := range 5000 {
		now = now.Add(time.Second)
		l.observe(now, id, time.Duration(1+i*37%100)*time.Millisecond, singleRead, true)
	}
	got := l.of(now, id)
	if mean, p95 := got.mean.Milliseconds(), got.p95.Milliseconds(); mean < 45 || mean > 55 || p95 < 85 || p95 > 120 {
		t.Errorf("answers of 1 to 100 ms: %+v", got)
	}
	for range 2 {
		equal(t, "mean after two half-lives", l.of(now.Add(2*halfLife), id).mean, got.mean/4)
	}
	equal(t, "another member", l.of(now, ring.MemberID{2}), peerLatency{})
	l.overdue(now, id)
	equal(t, "mean of an overdue member", l.of(now, id).mean, lostLatency)
}

func TestOnlyUsualReadsSetTheStallThreshold(t *testing.T) {
	for _, c := range []struct {
		kind, judged requestKind
		slowAnswers  int
		isStalled    bool
	}{
		{otherRequest, singleRead, 200, true},
		{singleRead, singleRead, 10, true},
		{singleRead, singleRead, 200, false},
		{batchRead, singleRead, 200, true},
		{batchRead, batchRead, 200, false},
	} {
		l, id, now := newLatencyTracker(), ring.MemberID{1}, time.Now()
		for range c.slowAnswers {
			l.observe(now, id, 100*time.Millisecond, c.kind, true)
		}
		l.asked(now, id)
		latency := l.of(now, id)
		equal(t, fmt.Sprint(c), latency.isStalled(now.Add(5*time.Millisecond), c.judged), c.isStalled)
	}
}

// A quiet time saves up only a bounded number of hedged reads.
func TestAllowance(t *testing.T) {
	for reads, want := range map[int]int{3: 0, 4: 1, 11: 2, 1000: 3} {
		a, hedged := &hedgeBudget{share: 0.25, most: 3}, 0
		for range reads {
			a.earn(1)
		}
		for ; a.has() && hedged <= want; hedged++ {
			a.take(1)
		}
		equal(t, fmt.Sprint("hedges after ", reads), hedged, want)
	}
}

// The lag is the mean of the probes since the last take, or the age of a probe that still waits.
func TestLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var probes []func()
		l := &queueDelayMeter{ask: func(done func()) { probes = append(probes, done) }}
		l.startProbe(time.Now(), time.Second)
		time.Sleep(2 * time.Second)
		l.startProbe(time.Now(), 0)
		equal(t, "probes", len(probes), 1)
		equal(t, "while a probe waits", l.take(time.Now()), 3*time.Second)
		probes[0]()
		l.startProbe(time.Now(), time.Second)
		probes[1]()
		l.startProbe(time.Now(), time.Second)
		equal(t, "mean", l.take(time.Now()), 2*time.Second)
		probes[2]()
		equal(t, "next mean", l.take(time.Now()), time.Second)
		equal(t, "without probes", l.take(time.Now()), 0)
	})
}
