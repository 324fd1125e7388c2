package maintenance

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

const (
	// burstMin is the smallest burst that the limiter allows, in bytes. It is enough for the largest message.
	burstMin = 32 << 20
	// askAgain is the longest that a throttled transfer waits before it checks the throttle again. The
	// rate may have changed by then.
	askAgain = time.Second
	// yieldingShare is the share of transfer_rate that work of low priority keeps beside a rebuild. With
	// none, a rebuild that never ends would stop all backups and moves.
	yieldingShare = 1.0 / 8
	// rebuildPauseMax is how long a rebuild still counts as running after its last message.
	rebuildPauseMax = 3 * time.Second
	// limitKeptFor is how long the cause of a wait is reported as a job's limit.
	limitKeptFor = 2 * askAgain
	// scannedBytesMax is the most that a vnode scans for one request. The vnode then answers with
	// replica.AskAgain, and the caller must ask it to continue.
	scannedBytesMax = 4 << 20
)

// throttle is the I/O budget of a member's background work. It enforces transfer_rate, and lowers
// the rate further while that work delays clients. It implements handoff.PriorityThrottle.
type throttle struct {
	mu struct {
		sync.Mutex
		limiter  *rate.Limiter // counts bytes; its burst is at least burstMin
		adaptive adaptiveRate
		// adapted paces all work at the adaptive rate, and yielding paces work of low priority beside a rebuild.
		adapted, yielding evenPace
		// droveRebuildAt is when a rebuild last asked for bytes. servedRebuildAt is when a vnode last read a page
		// for one.
		droveRebuildAt, servedRebuildAt time.Time
		// waits has the last wait of each priority.
		waits map[handoff.Priority]throttleWait
	}
}

// throttleWait says when the throttle has delayed work, and why.
type throttleWait struct {
	at    time.Time
	limit reports.TransferLimit
}

// newThrottle returns a throttle with the given rate limit. The function queueDelay returns the
// recent queueing delay of the member's requests, or 0 if there were none.
func newThrottle(bytesPerSecond int64, queueDelay func() time.Duration) *throttle {
	t := new(throttle)
	t.mu.limiter = rate.NewLimiter(0, 0)
	t.mu.adaptive.queueDelay = queueDelay
	t.mu.waits = make(map[handoff.Priority]throttleWait)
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
	return t.At(handoff.PriorityNormal).Take(now, bytes)
}

// At implements handoff.PriorityThrottle.
func (t *throttle) At(p handoff.Priority) handoff.Throttle { return rankedThrottle{t, p} }

// rankedThrottle is the throttle for work of one priority.
type rankedThrottle struct {
	throttle *throttle
	priority handoff.Priority
}

func (r rankedThrottle) Take(now time.Time, bytes int) time.Duration {
	t := r.throttle
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.priority == handoff.PriorityRebuild {
		t.mu.droveRebuildAt = now
	}
	wait, limit := t.takeLocked(now, bytes, r.priority)
	if wait > 0 {
		t.mu.waits[r.priority] = throttleWait{at: now, limit: limit}
	}
	return min(wait, askAgain)
}

// takeLocked charges the bytes, or returns how long they have to wait and why.
func (t *throttle) takeLocked(now time.Time, bytes int, p handoff.Priority) (time.Duration, reports.TransferLimit) {
	limiter := t.mu.limiter
	transferRate := float64(limiter.Limit())
	drivesRebuild := now.Sub(t.mu.droveRebuildAt) < rebuildPauseMax
	servesRebuild := now.Sub(t.mu.servedRebuildAt) < rebuildPauseMax
	yields := p == handoff.PriorityLow && (drivesRebuild || servesRebuild)
	if wait := t.mu.yielding.wait(now); yields && wait > 0 {
		return wait, reports.LimitRebuild
	}
	if owed := -limiter.TokensAt(now); owed > 0 {
		return timeFor(owed, transferRate) + time.Millisecond, reports.LimitRate // never 0, which would mean "send now"
	}
	share := lowestShare
	if drivesRebuild {
		share = rebuildShare
	}
	if adapted, applies := t.mu.adaptive.current(now, share); applies {
		switch wait := t.mu.adapted.wait(now); {
		case wait > 0 && adapted < transferRate:
			return wait, reports.LimitClients
		case wait > 0:
			return wait, reports.LimitRate
		}
		t.mu.adapted.charge(now, bytes, adapted)
	}
	if yields {
		t.mu.yielding.charge(now, bytes, transferRate*yieldingShare)
	}
	limiter.ReserveN(now, min(bytes, limiter.Burst()))
	return 0, ""
}

// serveRebuild notes that a vnode has read a page for a rebuild, which another member's throttle may pace.
func (t *throttle) serveRebuild(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.servedRebuildAt = now
}

// limitOf returns what has recently held back work of the given priority. The last argument is the
// setting transfer_rate, of which an overloaded member uses only a share.
func (t *throttle) limitOf(now time.Time, p handoff.Priority, setting int64) reports.TransferLimit {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := t.mu.waits[p]
	switch {
	case now.Sub(last.at) > limitKeptFor:
		return reports.LimitMembers
	case last.limit == reports.LimitRate && t.mu.limiter.Limit() < rate.Limit(setting):
		return reports.LimitClients
	}
	return last.limit
}

// await charges the given number of bytes to the I/O budget. It blocks until the budget allows
// that, or until ctx ends.
func (t *throttle) await(ctx context.Context, p handoff.Priority, bytes int) {
	for {
		wait := t.At(p).Take(clock.Now(), bytes)
		if wait == 0 || !clock.Sleep(ctx, wait) {
			return
		}
	}
}

// AwaitBudget charges the given number of bytes of a backup or a purge to the I/O budget of background
// work. It blocks until the budget allows that, or until ctx ends.
func (mr *Runner) AwaitBudget(ctx context.Context, bytes int) {
	if mr.store == nil {
		// Apply the current transfer_rate here. Run normally does, but gateways never call Run.
		mr.throttle.setRate(mr.node.State().Settings.TransferRate)
	}
	mr.throttle.await(ctx, handoff.PriorityLow, bytes)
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
