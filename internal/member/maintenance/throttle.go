package maintenance

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

const (
	// burstMin is the smallest burst that the limiter allows, in bytes. It is enough for the largest message.
	burstMin = 32 << 20
	// askAgain is the longest that a throttled transfer waits before it checks the throttle again. The
	// rate may have changed by then.
	askAgain = time.Second
	// messagesPerSecond sets the size of throttled messages: each gets 1/messagesPerSecond of the
	// bytes allowed per second, so that it delays the next message only briefly. A message may be
	// larger if unused budget has accumulated: see MessageBytes.
	messagesPerSecond = 16
	// scannedBytesMax is the most that a vnode scans for one request. The vnode then answers with
	// replica.AskAgain, and the caller must ask it to continue.
	scannedBytesMax = 4 << 20
)

// throttle is the I/O budget of a member's background work. It enforces transfer_rate, and lowers
// the rate further while that work delays clients. It implements handoff.SizingThrottle.
type throttle struct {
	mu struct {
		sync.Mutex
		limiter  *rate.Limiter // counts bytes; its burst is at least burstMin
		adaptive adaptiveRate
	}
}

// newThrottle returns a throttle with the given rate limit. The function queueDelay returns the
// recent queueing delay of the member's requests, or 0 if there were none.
func newThrottle(bytesPerSecond int64, queueDelay func() time.Duration) *throttle {
	t := new(throttle)
	t.mu.limiter = rate.NewLimiter(0, 0)
	t.mu.adaptive.queueDelay = queueDelay
	t.setRate(bytesPerSecond)
	return t
}

func (t *throttle) setRate(bytesPerSecond int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.limiter.Limit() == rate.Limit(bytesPerSecond) {
		return
	}
	t.mu.limiter.SetLimit(rate.Limit(bytesPerSecond))
	t.mu.limiter.SetBurst(max(int(bytesPerSecond), burstMin))
	t.mu.adaptive.limit = float64(bytesPerSecond)
}

// Take asks for permission to send the given number of bytes. It returns 0 if the caller may send
// now, and otherwise how long to wait before asking again. A message may overdraw the budget, and
// later messages then wait until the debt is paid. A caller that must wait is not charged, because
// its transfer may end before it sends.
func (t *throttle) Take(now time.Time, bytes int) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	limiter := t.mu.limiter
	if owed := -limiter.TokensAt(now); owed > 0 {
		wait := timeFor(owed, float64(limiter.Limit()))
		return min(wait+time.Millisecond, askAgain) // never 0, which would mean "send now"
	}
	if wait := t.mu.adaptive.take(now, bytes); wait > 0 {
		return min(wait, askAgain)
	}
	limiter.ReserveN(now, min(bytes, limiter.Burst()))
	return 0
}

// MessageBytes returns a message size that, at the current rate, delays the next message only
// briefly.
func (t *throttle) MessageBytes(now time.Time) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	bytes := max(t.mu.limiter.TokensAt(now), float64(t.mu.limiter.Limit())/messagesPerSecond)
	if perSecond, applies := t.mu.adaptive.current(now); applies {
		bytes = min(bytes, perSecond/messagesPerSecond)
	}
	return int(min(bytes, burstMin))
}

// await charges the given number of bytes to the I/O budget. It blocks until the budget allows
// that, or until ctx ends.
func (t *throttle) await(ctx context.Context, bytes int) {
	for {
		wait := t.Take(clock.Now(), bytes)
		if wait == 0 || !clock.Sleep(ctx, wait) {
			return
		}
	}
}

// AwaitBudget charges the given number of bytes to the I/O budget of background work. It blocks
// until the budget allows that, or until ctx ends.
func (mr *Runner) AwaitBudget(ctx context.Context, bytes int) {
	if mr.store == nil {
		// Apply the current transfer_rate here. Run normally does, but gateways never call Run.
		mr.throttle.setRate(mr.node.State().Settings.TransferRate)
	}
	mr.throttle.await(ctx, bytes)
}

// ThrottleScan slows a scan down by delaying the vnode's answer, which it passes to then(). It does
// not block. Only an answer that tells the requester to continue (replica.AskAgain) is delayed,
// until the I/O budget allows more. The delay ends before the request's deadline, because the vnode
// would otherwise count as failed.
func (mr *Runner) ThrottleScan(deadline time.Time, answer replica.Message, then func(replica.Message)) {
	failure, _ := answer.(replica.Failure)
	drivesScan := failure.Err != nil && failure.Err.RetryAfter == replica.AskAgain
	if drivesScan && time.Until(deadline) > 2*askAgain {
		if wait := mr.throttle.Take(clock.Now(), scannedBytesMax); wait > 0 {
			time.AfterFunc(wait, func() { mr.ThrottleScan(deadline, answer, then) })
			return
		}
	}
	then(answer)
}

func timeFor(bytes, bytesPerSecond float64) time.Duration {
	return time.Duration(bytes / bytesPerSecond * float64(time.Second))
}
