package keeper

import "time"

const (
	// queueDelayMax is the queueing delay above which the rate is halved. Timers alone cause up to a millisecond.
	queueDelayMax = 2 * time.Millisecond
	// adjustEvery is the time between two adjustments. The queueing delay is measured as often.
	adjustEvery = 50 * time.Millisecond
	// rateGrowth is the factor by which an adjustment raises the rate. It takes seven seconds to double it, so that few
	// requests meet a rate that is too high.
	rateGrowth = 1.005
	// The rate stays above lowestShare of the limit, and above lowestRate. A member that is always busy has to finish its
	// repairs too.
	lowestShare = 1.0 / 8
	lowestRate  = 8 << 20
	// forgetAfter is the pause in background work after which it begins at the lowest rate again.
	forgetAfter = 5 * time.Second
	// idleAfter is the pause between requests after which the rate no longer applies.
	idleAfter = 2 * time.Second
	// timerSlack is how late an op may come back without losing a part of the rate.
	timerSlack = 2 * time.Millisecond
)

// adaptiveRate finds the rate at which background work does not delay clients. It allows no bursts, and applies only while
// the member has requests.
type adaptiveRate struct {
	queueDelay func() time.Duration
	limit      float64 // transfer_rate

	bytesPerSecond float64
	adjustedAt     time.Time
	// servedAt is when the member was last seen to have requests.
	servedAt time.Time
	// paidAt is when the rate has made up for all bytes that were taken.
	paidAt time.Time
}

// current returns the rate, and whether it applies.
func (a *adaptiveRate) current(now time.Time) (bytesPerSecond float64, applies bool) {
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
	return a.bytesPerSecond, true
}

func (a *adaptiveRate) adjust(now time.Time, delay time.Duration) {
	switch {
	case now.Sub(a.adjustedAt) > forgetAfter:
		a.bytesPerSecond = 0
	case delay > queueDelayMax:
		a.bytesPerSecond /= 2
	default:
		a.bytesPerSecond *= rateGrowth
	}
	a.bytesPerSecond = max(min(a.bytesPerSecond, a.limit), a.limit*lowestShare, lowestRate)
	a.adjustedAt = now
}

// take is like handoff.Throttle.Take.
func (a *adaptiveRate) take(now time.Time, bytes int) time.Duration {
	bytesPerSecond, applies := a.current(now)
	if !applies {
		return 0
	}
	if now.Before(a.paidAt) {
		return a.paidAt.Sub(now)
	}
	late := min(now.Sub(a.paidAt), timerSlack)
	a.paidAt = now.Add(timeFor(float64(bytes), bytesPerSecond) - late)
	return 0
}
