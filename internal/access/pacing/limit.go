package pacing

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/clock"
)

// limitSet holds the rate limits by name. Its maps are immutable.
type limitSet struct{ users, bucketTypes map[string]*rateLimit }

// SetRates replaces all rate limits. A rate of 0 is no limit. An unchanged limit keeps its balance.
func (p *Pacer) SetRates(users, bucketTypes map[string]int) {
	old := p.limits.Load()
	p.limits.Store(&limitSet{updateLimits(old.users, users), updateLimits(old.bucketTypes, bucketTypes)})
}

func updateLimits(old map[string]*rateLimit, rates map[string]int) map[string]*rateLimit {
	limits := make(map[string]*rateLimit)
	for name, rate := range rates {
		if l := old[name]; l != nil && l.perSecond == rate {
			limits[name] = l
		} else if rate > 0 {
			limits[name] = newLimit(rate)
		}
	}
	for name, l := range old {
		l.isReplaced.Store(limits[name] != l)
	}
	return limits
}

func (p *Pacer) limitsOf(t admission.Ticket) (user, bucketType *rateLimit) {
	all := p.limits.Load()
	return all.users[t.User], all.bucketTypes[t.BucketType]
}

// rateLimit is the rate limit of one user or bucket type. A nil limit allows everything.
type rateLimit struct {
	perSecond int
	// isReplaced frees the pages that still wait for this limit.
	isReplaced atomic.Bool
	// firstWaiter is a semaphore held by the page at the head of the wait queue.
	firstWaiter chan struct{}
	// nextStream lets only one page of a Stream into that queue. Other scans wait for a limited time,
	// so behind many streams they would never begin.
	nextStream chan struct{}

	mu struct {
		sync.Mutex
		// Requests and pages each get the whole rate. A scan keeps its balance at zero, so with a
		// common balance one export would get all other requests refused.
		requests, pages *admission.RateLimiter
	}
}

func newLimit(perSecond int) *rateLimit {
	l := &rateLimit{perSecond: perSecond, firstWaiter: make(chan struct{}, 1), nextStream: make(chan struct{}, 1)}
	l.mu.requests = admission.NewRateLimiter(perSecond, admission.DefaultConfig())
	l.mu.pages = admission.NewRateLimiter(perSecond, admission.DefaultConfig())
	return l
}

func (l *rateLimit) take(work int) (retryAfter time.Duration, ok bool) {
	if l == nil {
		return 0, true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	ok = l.mu.requests.Take(clock.Now(), work)
	return l.mu.requests.RetryAfter(), ok
}

func (l *rateLimit) charge(work int) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.requests.Charge(clock.Now(), work)
}

// recheckEvery is how soon a waiting page notices a refund.
const recheckEvery = 20 * time.Millisecond

// awaitPage waits until the rate allows a page, or ctx ends. It charges the expected work as a deposit,
// so that the waiting pages don't all begin at once. settlePage corrects a wrong expectation.
func (l *rateLimit) awaitPage(ctx context.Context, kind ScanKind, expected int) (deposit int, ok bool) {
	if l == nil {
		return 0, true
	}
	if kind == Stream {
		select {
		case l.nextStream <- struct{}{}:
			defer func() { <-l.nextStream }()
		case <-ctx.Done():
			return 0, false
		}
	}
	select {
	case l.firstWaiter <- struct{}{}:
		defer func() { <-l.firstWaiter }()
	case <-ctx.Done():
		return 0, false
	}
	for delay := l.pageDelay(); delay > 0 && !l.isReplaced.Load(); delay = l.pageDelay() {
		if !clock.Sleep(ctx, min(delay, recheckEvery)) {
			return 0, false
		}
	}
	l.settlePage(0, expected)
	return l.priceOf(expected), true
}

func (l *rateLimit) pageDelay() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.pages.Delay(clock.Now())
}

// settlePage charges the work of a page, less its deposit.
func (l *rateLimit) settlePage(deposit, work int) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.pages.Charge(clock.Now(), l.priceOf(work)-deposit)
}

// priceOf returns what a page is charged. Its request has paid for the first unit. No page costs more
// than a second, because clients give up on a silent stream.
func (l *rateLimit) priceOf(work int) int { return min(work-1, l.perSecond) }
