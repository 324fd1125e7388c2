package store

import (
	"context"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

const (
	// collectAfter is the delay between a change to a keyset and its garbage collection, so that one
	// collection covers many changes.
	collectAfter = 5 * time.Second
	// gcQueueMax bounds the keysets in a gcQueue. Keysets that don't fit are found by the next periodic
	// search.
	gcQueueMax = 100_000
)

// A gcQueue holds the Redis keysets that may have garbage pages, and the time at which to
// collect each keyset's garbage. It is safe for concurrent use.
type gcQueue struct {
	mu struct {
		sync.Mutex
		due map[keyset.ID]time.Time
	}
}

// add schedules garbage collection for a keyset. The argument from is the earliest time at which the
// keyset may have garbage. It reports false if the queue is full.
func (q *gcQueue) add(id keyset.ID, from time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.due == nil {
		q.mu.due = make(map[keyset.ID]time.Time)
	}
	at := from.Add(collectAfter)
	before, isQueued := q.mu.due[id]
	movesUp := isQueued && at.Before(before)
	fits := !isQueued && len(q.mu.due) < gcQueueMax
	if movesUp || fits {
		q.mu.due[id] = at
	}
	return isQueued || fits
}

// takeDue sleeps for collectAfter, and then removes and returns the keysets that are due for garbage
// collection. It reports false if ctx is canceled.
func (q *gcQueue) takeDue(ctx context.Context) (ids []keyset.ID, continues bool) {
	if !clock.Sleep(ctx, collectAfter) {
		return nil, false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	now := clock.Now()
	for id, at := range q.mu.due {
		if !now.Before(at) {
			ids = append(ids, id)
			delete(q.mu.due, id)
		}
	}
	return ids, true
}
