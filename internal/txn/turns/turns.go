// Package turns lets the requests of one member use a key in the order of their arrival. The locks
// of transactions have no queue, so if many requests polled for the same lock, some would never get
// it. Safety does not depend on turns.
package turns

import (
	"slices"
	"sync"
	"time"
)

// Queues holds a queue for each key in use. The zero value is ready for use.
type Queues[K comparable] struct {
	mu struct {
		sync.Mutex
		// byKey has the requests for each key in use, in the order of their arrival.
		byKey map[K][]*request
	}
}

type request struct {
	// behind counts the queues in which the request is not the first. ready is closed when none is left.
	behind int
	ready  chan struct{}
}

// Await queues behind all earlier requests for the given keys, and reports whether they finished
// before the deadline. In either case, the caller must call the returned function to leave the
// queues.
func (q *Queues[K]) Await(keys []K, deadline time.Time) (end func(), isInTime bool) {
	return q.AwaitExtendable(keys, func() time.Time { return deadline })
}

// AwaitExtendable is like Await, but the deadline may be extended: each time it is reached, the
// deadline function is called again.
func (q *Queues[K]) AwaitExtendable(keys []K, deadline func() time.Time) (end func(), isInTime bool) {
	own, isFirst := q.join(keys)
	end = func() { q.leave(keys, own) }
	for !isFirst {
		select {
		case <-own.ready:
			isFirst = true
		case <-time.After(time.Until(deadline())):
			if time.Until(deadline()) <= 0 {
				return end, false
			}
		}
	}
	return end, true
}

// join joins the queues of all keys atomically, so that no two requests can wait for each other.
func (q *Queues[K]) join(keys []K) (own *request, isFirst bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.byKey == nil {
		q.mu.byKey = make(map[K][]*request)
	}
	own = &request{ready: make(chan struct{})}
	for _, key := range keys {
		queue := q.mu.byKey[key]
		if len(queue) > 0 {
			if queue[len(queue)-1] == own { // the key is named twice
				continue
			}
			own.behind++
		}
		q.mu.byKey[key] = append(queue, own)
	}
	return own, own.behind == 0
}

// leave removes a request from its queues. Only the first of a queue passes the turn on. Otherwise
// each timeout in a long queue would let one more request compete for the lock.
func (q *Queues[K]) leave(keys []K, own *request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, key := range keys {
		queue := q.mu.byKey[key]
		switch i := slices.Index(queue, own); {
		case i < 0: // the key is named twice
		case len(queue) == 1:
			delete(q.mu.byKey, key)
		case i > 0:
			q.mu.byKey[key] = slices.Delete(queue, i, i+1)
		default:
			q.mu.byKey[key] = queue[1:]
			next := queue[1]
			next.behind--
			if next.behind == 0 {
				close(next.ready)
			}
		}
	}
}
