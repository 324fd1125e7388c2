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
type limitSet struct {
	users, bucketTypes map[string]*rateLimit
	// background has a second limit for each of bucketTypes, for entities' timers and messages. Their backlog
	// keeps a balance at zero, so with a common one it would get all other requests refused.
	background map[string]*rateLimit
}

// typesFor returns the limits of the bucket types that apply to t.
func (s *limitSet) typesFor(t admission.Ticket) map[string]*rateLimit {
	if t.IsBackground {
		return s.background
	}
	return s.bucketTypes
}

// SetRates replaces all rate limits. A rate of 0 is no limit. An unchanged limit keeps its balance.
func (p *Pacer) SetRates(users, bucketTypes map[string]int) {
	old := p.limits.Load()
	p.limits.Store(&limitSet{
		users:       updateLimits(old.users, users),
		bucketTypes: updateLimits(old.bucketTypes, bucketTypes),
		background:  updateLimits(old.background, bucketTypes),
	})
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
	// firstWaiter is a semaphore held by the page at the head of the wait queue. Whole scans have a queue
	// of their own.
	firstWaiter, firstWhole chan struct{}
	// nextStream lets only one page of a Stream into that queue. Other scans wait for a limited time,
	// so behind many streams they would never begin.
	nextStream chan struct{}
	// nextOfSource has such a semaphore for each source of Pacer.AwaitTurn, so that the sources alternate.
	nextOfSource sync.Map

	mu struct {
		sync.Mutex
		// Requests and pages each get the whole rate. A scan keeps its balance at zero, so with a
		// common balance one export would get all other requests refused.
		requests, pages *admission.RateLimiter
		// large is for work of any size that can't be split: a request above one second of the rate, or
		// a Whole scan. Only this balance can have a long debt, which delays only further such work.
		large *admission.RateLimiter
	}
}

func newLimit(perSecond int) *rateLimit {
	l := &rateLimit{
		perSecond:   perSecond,
		firstWaiter: make(chan struct{}, 1),
		firstWhole:  make(chan struct{}, 1),
		nextStream:  make(chan struct{}, 1),
	}
	l.mu.requests = admission.NewRateLimiter(perSecond, admission.DefaultConfig())
	l.mu.pages = admission.NewRateLimiter(perSecond, admission.DefaultConfig())
	l.mu.large = admission.NewRateLimiter(perSecond, admission.DefaultConfig())
	return l
}

// take charges the work of a request, unless the rate is used up.
func (l *rateLimit) take(work int) (ok bool) {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := clock.Now()
	if work <= l.perSecond {
		return l.mu.requests.Take(now, work)
	}
	if l.mu.large.Delay(now) > 0 || !l.mu.requests.Take(now, l.perSecond) {
		return false
	}
	l.mu.large.Charge(now, work)
	return true
}

// covers reports whether the balance for requests is at least the given work.
func (l *rateLimit) covers(work int) bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.requests.Covers(clock.Now(), work)
}

// retryAfter returns how long a refused request should wait. Without other requests, take succeeds then.
func (l *rateLimit) retryAfter(work int) time.Duration {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := clock.Now()
	delay := l.mu.requests.Delay(now)
	if work > l.perSecond {
		delay = max(delay, l.mu.large.Delay(now))
	}
	return max(delay+time.Millisecond, l.mu.requests.RetryAfter()) // the delay is rounded down
}

// charge charges work that can't be refused, or refunds negative work. It leaves at most a second of debt.
func (l *rateLimit) charge(work int) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.requests.Charge(clock.Now(), work)
	l.mu.requests.LimitDebt()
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
	head := l.firstWaiter
	if kind == Whole {
		head = l.firstWhole
	}
	select {
	case head <- struct{}{}:
		defer func() { <-head }()
	case <-ctx.Done():
		return 0, false
	}
	for delay := l.pageDelay(kind); delay > 0 && !l.isReplaced.Load(); delay = l.pageDelay(kind) {
		if !clock.Sleep(ctx, min(delay, recheckEvery)) {
			return 0, false
		}
	}
	l.settlePage(kind, 0, expected)
	return l.priceOf(expected), true
}

func (l *rateLimit) pagesLocked(kind ScanKind) *admission.RateLimiter {
	if kind == Whole {
		return l.mu.large
	}
	return l.mu.pages
}

func (l *rateLimit) pageDelay(kind ScanKind) time.Duration {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pagesLocked(kind).Delay(clock.Now())
}

// settlePage charges the work of a page, less its deposit.
func (l *rateLimit) settlePage(kind ScanKind, deposit, work int) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pagesLocked(kind).Charge(clock.Now(), l.priceOf(work)-deposit)
}

// priceOf returns what a page is charged. Its request has paid for the first unit. No page costs more
// than a second, because clients give up on a silent stream.
func (l *rateLimit) priceOf(work int) int { return min(work-1, l.perSecond) }
