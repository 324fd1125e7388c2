package maintenance

import (
	"math/bits"
	"time"
)

const (
	// queueDelayMax is the queueing delay of client requests above which a sample counts as
	// slow. Timer inaccuracy alone accounts for up to a millisecond.
	queueDelayMax = 2 * time.Millisecond
	// A delay is lasting if slowSamplesMin of the last samplesKept samples are slow. Only then does a slow
	// sample halve the rate. A single one may have met a flush, a garbage collection or a large request.
	samplesKept    = 10
	slowSamplesMin = 4
	// adjustEvery is the time between two adjustments of the rate of background work. The queueing
	// delay is measured at the same interval.
	adjustEvery = 50 * time.Millisecond
	// rateGrowth is the factor by which an adjustment raises the rate. Doubling takes seven seconds, so
	// that an overshoot delays only a few requests.
	rateGrowth = 1.005
	// The rate of background work never falls below lowestShare times transfer_rate, or below
	// lowestRate bytes per second. This lets even a constantly busy member finish its repairs.
	lowestShare = 1.0 / 8
	lowestRate  = 8 << 20
	// rebuildShare replaces lowestShare during a rebuild, because data has too few copies until it ends.
	rebuildShare = 1.0 / 2
	// forgetAfter is how long background work may be idle before the rate is reset to its minimum.
	forgetAfter = 5 * time.Second
	// idleAfter is how long after the last client request the adaptive rate stops applying.
	idleAfter = 2 * time.Second
	// timerSlack is how late a throttled op may wake up without losing throughput.
	timerSlack = 2 * time.Millisecond
)

// adaptiveRate finds the rate at which background work does not delay clients. It applies
// only while the member has requests.
type adaptiveRate struct {
	queueDelay func() time.Duration
	limit      float64 // the transfer_rate setting, in bytes per second

	bytesPerSecond float64
	adjustedAt     time.Time
	// slowSamples has a bit for each recent sample of the delay, the newest lowest. It is set for a slow one.
	slowSamples uint
	// servedAt is when the member was last seen to have requests.
	servedAt time.Time
}

// current returns the current rate for background work, which is at least the given share of the limit.
// The second result is false if the member has had no recent client requests, so that the rate does not
// apply.
func (a *adaptiveRate) current(now time.Time, share float64) (bytesPerSecond float64, applies bool) {
	delay := a.queueDelay()
	if delay > 0 {
		a.servedAt = now
	}
	if now.Sub(a.servedAt) > idleAfter {
		return 0, false
	}
	if now.Sub(a.adjustedAt) >= adjustEvery {
		a.adjust(now, delay)
	}
	a.bytesPerSecond = max(min(a.bytesPerSecond, a.limit), a.limit*share, lowestRate)
	return a.bytesPerSecond, true
}

func (a *adaptiveRate) adjust(now time.Time, delay time.Duration) {
	isSlow := delay > queueDelayMax
	a.slowSamples = a.slowSamples << 1 % (1 << samplesKept)
	if isSlow {
		a.slowSamples |= 1
	}
	switch {
	case now.Sub(a.adjustedAt) > forgetAfter:
		a.bytesPerSecond = 0
		a.slowSamples = 0
	case !isSlow:
		a.bytesPerSecond *= rateGrowth
	case bits.OnesCount(a.slowSamples) >= slowSamplesMin:
		a.bytesPerSecond /= 2
	}
	a.adjustedAt = now
}

// evenPace spreads messages evenly, without bursts.
type evenPace struct {
	// paidAt is the earliest time at which another message may be sent, given the bytes sent so far.
	paidAt time.Time
}

// wait returns how long the next message has to wait.
func (p *evenPace) wait(now time.Time) time.Duration { return max(p.paidAt.Sub(now), 0) }

// charge counts a message that is sent now.
func (p *evenPace) charge(now time.Time, bytes int, bytesPerSecond float64) {
	late := min(now.Sub(p.paidAt), timerSlack)
	p.paidAt = now.Add(timeFor(float64(bytes), bytesPerSecond) - late)
}
