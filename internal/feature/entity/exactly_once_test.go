package entity

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/clientseries"
)

var withSeries = retention{window: 5 * time.Minute, keyedWindow: 2 * time.Hour}

// busyLog is the log of an entity whose calls take a millisecond each.
type busyLog struct {
	dedupLog
	now int64
}

// call returns "ran", "remembered", or the kind of the refusal.
func (l *busyLog) call(id causal.RequestID, answerBytes int) string {
	l.now++
	if _, found, err := l.find(id, l.now, withSeries); err != nil {
		return replica.KindOf(err).String()
	} else if found {
		return "remembered"
	}
	with, _ := l.with(id, replica.CallAnswer{Body: make([]byte, answerBytes)})
	l.dedupLog = with.trimmed(l.now, withSeries)
	return "ran"
}

func (l *busyLog) take(p *clientseries.Pool) causal.RequestID {
	return p.Take("k", time.UnixMilli(l.now))
}

func TestABusyEntityKnowsTheOutcomeOfARetry(t *testing.T) {
	for isKeyed, retryAfter := range map[bool]time.Duration{false: 4 * time.Minute, true: time.Hour} {
		l, pool := &busyLog{now: 1 << 40}, &clientseries.Pool{IsKeyed: isKeyed}
		lost, unanswered := l.take(pool), l.take(pool)
		l.call(unanswered, 4000)
		l.now += retryAfter.Milliseconds()
		for n := range onceCallsMax + 10 {
			id := l.take(pool)
			if got := l.call(id, 4000) + l.call(idAt(l.now, n), 300); got != "ranran" {
				t.Fatalf("other calls: %s", got)
			}
			pool.Release("k", id)
		}
		if a, b := l.call(lost, 0), l.call(unanswered, 0); a != "ran" || b != "remembered" {
			t.Errorf("keyed=%v: the retry of a lost call: %s; that of an unanswered one: %s", isKeyed, a, b)
		}
	}
}

func TestAClockThatIsAheadFailsNoOtherCaller(t *testing.T) {
	l := &busyLog{now: 1 << 40}
	for n := range onceCallsMax + 100 {
		l.call(idAt(l.now+50_000, n), 300)
		if got := l.call(idAt(l.now-100, n), 300); got != "ran" {
			t.Fatalf("call %d from a correct clock: %s", n, got)
		}
	}
}

// A record of release 0.5 has only the fields Calls and Forgotten.
func TestNoCallRunsTwiceAcrossDowngradesAndRestores(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, pools := &busyLog{now: 1 << 40}, []*clientseries.Pool{nil, {}, {IsKeyed: true}}
		var ran []causal.RequestID
		var saved dedupLog
		for n := range 30 {
			l.now += rapid.SampledFrom([]int64{0, 0, 200_000, -200_000}).Draw(t, "step")
			id := idAt(l.now, n)
			if pool := pools[rapid.IntRange(0, 2).Draw(t, "pool")]; pool != nil {
				id = l.take(pool)
				if rapid.Bool().Draw(t, "answered") {
					pool.Release("k", id)
				}
			}
			if l.call(id, rapid.SampledFrom([]int{1, onceAnswerBytesMax}).Draw(t, "bytes")) == "ran" {
				ran = append(ran, id)
			}
			switch rapid.IntRange(0, 9).Draw(t, "event") {
			case 7:
				l.dedupLog = dedupLog{Calls: l.Calls, Forgotten: l.Forgotten}
			case 8:
				saved = l.dedupLog
			case 9:
				l.dedupLog = saved.joined(l.dedupLog)
			}
			for _, id := range ran {
				_, found, err := l.find(id, l.now, withSeries)
				if !found && (err == nil || id.Time().UnixMilli() > l.Forgotten) {
					t.Fatalf("call %x could run again: %v", id, err)
				}
			}
		}
	})
}
