package coord

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
)

// The waiters of a lock list their ids in a second key, the queue. The queue only makes the lock
// fair. Whatever it says, the lock's own key decides who holds the lock.
const (
	// waitersMax bounds the queue to 7 KB. Further waiters enter it when there is room.
	waitersMax = 256
	// waitersTTL is how long the key that lists a lock's waiters lasts after its last change. If it
	// expires, the waiters that are still alive add themselves again.
	waitersTTL = 24 * time.Hour

	// skipAfter is how long a lock may stay free before the other waiters assume that the first waiter
	// has died, and skip it. Each waiter adds skipStagger per place in the queue, so that the first
	// live waiter gets the lock.
	skipAfter   = time.Second
	skipStagger = 20 * time.Millisecond

	// pollMin and pollMax set the pause between a waiter's polls. The pause is shorter near the
	// front of the queue, and if the queue has moved recently. Far from the front it may exceed
	// pollMax, but for a waiter in the queue it never exceeds skipAfter, so that the waiter is not
	// skipped.
	pollMin = 4 * time.Millisecond
	pollMax = 250 * time.Millisecond
	// enterPauseMax is the longest pause of a waiter that repeatedly fails to enter the queue.
	enterPauseMax = 2 * time.Second
	// troubleAfter is how long polls must fail before a waiter that gives up returns their error
	// instead of ErrLocked.
	troubleAfter = time.Second
)

// queuePosition is a candidate's position in the lock's queue, as of its last poll.
type queuePosition struct {
	// mayBeListed is true if the queue may have the candidate's id.
	mayBeListed bool
	// ahead is how many waiters come before the candidate, and first is the id of the first one.
	ahead int
	first string
	// moved is the time at which the head of the queue last changed.
	moved time.Time
	// free is the time since which the candidate has seen the lock free, with the same waiter at the
	// head of the queue. It is zero if the lock is held.
	free time.Time
	// advanced is the time at which the candidate's place in the queue last changed. The field pace is
	// how long its last advance took, divided by the number of places gained.
	advanced time.Time
	pace     time.Duration
	// enterPause is the pause after a failure to enter the queue. It doubles with each failure, and
	// is 0 after a success.
	enterPause time.Duration
}

// observe records the state of the queue and the lock.
func (p *queuePosition) observe(now time.Time, id string, queue []string, isFree bool) {
	ahead := slices.Index(queue, id)
	if ahead < 0 {
		ahead = len(queue)
	}
	if ahead < p.ahead {
		p.pace = now.Sub(p.advanced) / time.Duration(p.ahead-ahead)
	}
	if ahead != p.ahead {
		p.ahead, p.advanced = ahead, now
	}
	first := id
	if len(queue) > 0 {
		first = queue[0]
	}
	if first != p.first {
		p.first = first
		p.moved = now
		p.free = time.Time{}
	}
	if !isFree {
		p.free = time.Time{}
	} else if p.free.IsZero() {
		p.free = now
	}
}

// mayAcquire reports whether the candidate should take the lock now.
func (p *queuePosition) mayAcquire(now time.Time) bool {
	return !p.free.IsZero() && (p.ahead == 0 || now.Sub(p.free) >= skipAfter+time.Duration(p.ahead)*skipStagger)
}

// recordEntry records whether the candidate got into the queue. Entering fails if the queue is full
// or another waiter changed it concurrently.
func (p *queuePosition) recordEntry(isListed bool) {
	if isListed {
		p.enterPause = 0
	} else {
		p.enterPause = clock.Backoff{Min: pollMin, Max: enterPauseMax}.Next(p.enterPause)
	}
}

// pause returns the delay before the next poll: about half the time that the candidate will need to
// reach second place. Waiters far back thus poll rarely, so the number of polls per handover of the
// lock grows little with the length of the queue.
func (p *queuePosition) pause(now time.Time) time.Duration {
	ahead := time.Duration(p.ahead)
	pause := (ahead+1)*pollMin + max(now.Sub(p.moved)/4, (ahead-1)*p.pace/2)
	longest := min(max(pollMax, 2*ahead*pollMin), skipAfter)
	return jittered(max(min(pause, longest), p.enterPause))
}

// wait returns when the candidate has the lock.
func (c *lockCandidate) wait(ctx context.Context) (*Lease, error) {
	localQueue := joinWaitQueue(c.lock.key)
	defer localQueue.leave()
	if err := localQueue.beginPolling(ctx); err != nil {
		return nil, err
	}
	defer localQueue.endPolling(ctx)

	var woke time.Time // when the pause after the last successful poll ended
	for {
		var lease *Lease
		err := retry(ctx, c.lock.attemptTimeout(), func(attempt context.Context) (err error) {
			began := time.Now()
			if lease, err = c.poll(attempt); !hasEnded(ctx) {
				localQueue.recordPoll(began, err)
			}
			return err
		})
		if lease != nil {
			short, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(cleanupTimeout, c.lock.ttl/4))
			c.leaveQueue(short, true)
			cancel()
			return lease, nil
		}
		if err == nil && clock.Sleep(ctx, c.position.pause(time.Now())) {
			woke = time.Now()
			continue
		}
		// A poll that fails only because ctx ended does not indicate a cluster problem, so report
		// ErrLocked.
		if err == nil || (ctx.Err() != nil && time.Since(woke) < troubleAfter) {
			err = fmt.Errorf("%w: %w", ErrLocked, context.Cause(ctx))
		}
		c.giveUp(ctx)
		return nil, err
	}
}

// poll takes the lock if it is the candidate's turn. Otherwise it makes sure that the candidate is
// in the queue, and returns no lease.
func (c *lockCandidate) poll(ctx context.Context) (*Lease, error) {
	waiters, err := c.lock.waiters.read(ctx)
	if err != nil {
		return nil, err
	}
	queue := strings.Fields(string(waiters.value))
	// Save a read of the lock's key if another waiter has just reached the head of the queue: it is
	// that waiter's turn, and too early to skip it.
	var s keyState
	isFree := false
	if len(queue) == 0 || queue[0] == c.id || queue[0] == c.position.first || c.mayHold {
		if s, err = c.lock.key.read(ctx); err != nil {
			return nil, err
		}
		isFree = !s.exists()
	}
	now := time.Now()
	c.position.observe(now, c.id, queue, isFree)
	if c.wrote(s) || c.position.mayAcquire(now) {
		return c.acquire(ctx, s)
	}
	if isListed := slices.Contains(queue, c.id); isListed || len(queue) >= waitersMax {
		c.position.recordEntry(isListed)
		return nil, nil
	}
	c.position.mayBeListed = true
	err = c.lock.setQueue(ctx, waiters, append(queue, c.id))
	c.position.recordEntry(err == nil)
	if errors.Is(err, client.ErrPrecondition) {
		return nil, nil // back off: many quick retries would starve the holder's write to the queue
	}
	return nil, err
}

// leaveQueue removes the candidate from the queue. If the candidate has acquired the lock, it also
// removes the waiters that it has skipped. If leaveQueue fails, the next waiter is delayed by
// skipAfter.
func (c *lockCandidate) leaveQueue(ctx context.Context, hasAcquired bool) {
	hasSkipped := hasAcquired && c.position.ahead > 0
	if !c.position.mayBeListed && !hasSkipped {
		return
	}
	_ = retry(ctx, attemptTimeout, func(ctx context.Context) error {
		waiters, err := c.lock.waiters.read(ctx)
		if err != nil {
			return err
		}
		queue := strings.Fields(string(waiters.value))
		switch i := slices.Index(queue, c.id); {
		case i >= 0 && hasAcquired:
			queue = queue[i+1:]
		case i >= 0:
			queue = slices.Delete(queue, i, i+1)
		case hasSkipped && len(queue) > 0 && queue[0] == c.position.first: // the candidate never got into the full queue
			queue = queue[min(c.position.ahead, len(queue)):]
		default:
			return nil
		}
		return c.lock.setQueue(ctx, waiters, queue)
	})
}

func (l *Lock) setQueue(ctx context.Context, old keyState, queue []string) error {
	if len(queue) == 0 {
		return l.waiters.remove(ctx, old)
	}
	_, err := l.waiters.replace(ctx, old, []byte(strings.Join(queue, "\n")), nil, client.WithTTL(waitersTTL))
	return err
}
