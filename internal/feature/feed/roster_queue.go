package feed

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// rosterQueues lets a member's readers share their writes of a group's roster. If each reader ran its own
// compare-and-set, the conflicts would grow with the square of their number, until none could renew its
// lease. The zero value is ready, and safe for concurrent use.
type rosterQueues struct {
	mu struct {
		sync.Mutex
		// byRoster has only the queues in which a change waits.
		byRoster map[replica.Key]*rosterQueue
	}
}

// rosterQueue has the changes of one roster that wait at a member.
type rosterQueue struct {
	// turn is a semaphore of capacity 1. Its holder writes all changes that wait.
	turn chan struct{}
	// waiting is guarded by rosterQueues.mu.
	waiting []*rosterChange
}

// rosterChange is one caller's change of a roster.
type rosterChange struct {
	apply func(groupRoster) (groupRoster, error)
	// done is closed once the change is stored, or has refused itself with err.
	done chan struct{}
	err  error
	// hasLeft is set once the caller no longer waits. It is guarded by rosterQueues.mu.
	hasLeft bool
}

// change updates the roster in k like strictKey.change. The callback may run in another goroutine, but
// not after the call has returned. It must not block.
func (qs *rosterQueues) change(ctx context.Context, k strictKey, apply func(groupRoster) (groupRoster, error)) error {
	c := &rosterChange{apply: apply, done: make(chan struct{})}
	q := qs.enter(k.name(), c)
	defer qs.leave(k.name(), c)
	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		return replica.Errorf(replica.KindUnavailable, "waiting for the group's other readers: %v", ctx.Err())
	case q.turn <- struct{}{}:
	}
	if err := qs.takeTurn(ctx, k, q, c); err != nil {
		return err
	}
	return c.err
}

func (qs *rosterQueues) enter(roster replica.Key, c *rosterChange) *rosterQueue {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if qs.mu.byRoster == nil {
		qs.mu.byRoster = make(map[replica.Key]*rosterQueue)
	}
	q := qs.mu.byRoster[roster]
	if q == nil {
		q = &rosterQueue{turn: make(chan struct{}, 1)}
		qs.mu.byRoster[roster] = q
	}
	q.waiting = append(q.waiting, c)
	return q
}

func (qs *rosterQueues) leave(roster replica.Key, c *rosterChange) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	c.hasLeft = true
	q := qs.mu.byRoster[roster]
	q.waiting = slices.DeleteFunc(q.waiting, func(other *rosterChange) bool { return other == c })
	if len(q.waiting) == 0 {
		delete(qs.mu.byRoster, roster)
	}
}

func (c *rosterChange) isDone() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// takeTurn stores the caller's change together with the others that wait, and passes the turn on. After an
// error, the others still wait, because the cause may be the end of ctx.
func (qs *rosterQueues) takeTurn(ctx context.Context, k strictKey, q *rosterQueue, own *rosterChange) error {
	passOn := func() { <-q.turn }
	if own.isDone() {
		passOn()
		return nil
	}
	// Choose the changes before the read. Otherwise one might judge a roster that is older than its call.
	qs.mu.Lock()
	batch := slices.DeleteFunc(slices.Clone(q.waiting), (*rosterChange).isDone)
	qs.mu.Unlock()
	var lastAttempt time.Time
	err := k.change(ctx, func(encoded []byte) (any, error) {
		lastAttempt = clock.Now()
		return qs.applyAll(batch, decodeRoster(encoded))
	})
	if err != nil {
		passOn()
		return err
	}
	for _, c := range batch {
		close(c.done)
	}
	if len(batch) == 1 {
		passOn()
		return nil
	}
	// Leave the key free for about one read and one write. Otherwise the member that is closest to the key
	// would win every conflict.
	time.AfterFunc(2*clock.Now().Sub(lastAttempt), passOn)
	return nil
}

// applyAll returns r after all changes that succeed, or errUnchanged if there is none.
func (qs *rosterQueues) applyAll(batch []*rosterChange, r groupRoster) (groupRoster, error) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	outcome := errUnchanged
	for _, c := range batch {
		if c.hasLeft {
			continue
		}
		next, err := c.apply(r)
		c.err = err
		switch err {
		case nil:
			r = next
			outcome = nil
		case errUnchanged:
			c.err = nil
		}
	}
	return r, outcome
}
