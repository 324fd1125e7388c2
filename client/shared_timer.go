package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// sharedTimerPeriod is how long a request may wait on the client's shared timer before it starts
// its own. Most requests are answered sooner.
const sharedTimerPeriod = 50 * time.Millisecond

// sharedTimer is a single timer for many requests that wait for their first answer. A request that it
// wakes continues with its own timer, so deadlines stay exact. It does not run while the client is
// idle. It is safe for concurrent use.
type sharedTimer struct {
	next     atomic.Pointer[sharedTimerTick]
	renewing sync.Mutex
}

type sharedTimerTick struct {
	at   time.Duration // since the client's start
	done <-chan struct{}
}

// tick returns a channel that is closed after the given delay, and at most slack later, unless an
// earlier call had a longer delay. It is also closed with ctx, which has to be the client's context.
func (s *sharedTimer) tick(ctx context.Context, now, delay, slack time.Duration) <-chan struct{} {
	if r := s.next.Load(); r != nil && now+delay < r.at {
		return r.done
	}
	s.renewing.Lock()
	defer s.renewing.Unlock()
	if r := s.next.Load(); r != nil && now+delay < r.at {
		return r.done
	}
	ctx, end := context.WithCancel(ctx)
	time.AfterFunc(delay+slack, end)
	s.next.Store(&sharedTimerTick{at: now + delay + slack, done: ctx.Done()})
	return ctx.Done()
}

// awaitFirst waits for the reply to the request's first attempt, using a shared timer.
// It does not wait if a retry, a hedge or the deadline could be due before that timer fires. It
// returns false if there is no reply yet.
func (d *requestDriver) awaitFirst(ctx context.Context) (attemptResult, bool) {
	if len(d.open) == 0 {
		return attemptResult{}, false
	}
	if after := d.median().lateAfter(); after > 0 && !d.head.write && d.eligibleOwners() > 1 {
		return d.awaitRead(ctx, after)
	}
	if d.next() <= d.first.began+sharedTimerPeriod {
		return attemptResult{}, false
	}
	return d.awaitReply(ctx, d.c.sharedTimer.tick(d.c.ctx, d.first.began, 0, sharedTimerPeriod))
}

// awaitReply waits for a reply. It returns false if tick is closed or ctx ends first.
func (d *requestDriver) awaitReply(ctx context.Context, tick <-chan struct{}) (attemptResult, bool) {
	select {
	case r := <-d.replies:
		return r, true
	case <-tick:
	case <-ctx.Done():
	}
	return attemptResult{}, false
}
