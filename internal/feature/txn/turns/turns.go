// Package turns lets the goroutines of one member wait for their keys. Package queue decides their
// order, and which of them form a batch.
package turns

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/feature/txn/queue"
)

// Queues is a queue.Queue that is safe for concurrent use. The zero value is ready for use.
type Queues[K comparable, T any] struct {
	mu struct {
		sync.Mutex
		queue queue.Queue[K, T]
	}
}

// AwaitAlone queues behind all earlier requests for the given keys, and reports whether they finished
// before the deadline. In either case, the caller must call the returned function.
func (q *Queues[K, T]) AwaitAlone(keys []K, deadline time.Time) (end func(), isInTime bool) {
	r := &queue.Request[K, T]{Keys: keys}
	if q.Await(r, func(queue.Status) time.Time { return deadline }) == queue.Left {
		return func() {}, false
	}
	return func() { q.End(r, nil, nil) }, true
}

// Await queues r if it is new, and returns once it is Leading, Done or Left. It leaves at the time that
// the deadline function returns for its status. That function is asked again when its time has come.
func (q *Queues[K, T]) Await(r *queue.Request[K, T], deadline func(queue.Status) time.Time) queue.Status {
	changed := make(chan struct{}, 1)
	status := q.update(r, func() {
		r.Notify = func() {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
		if r.Status() == queue.New {
			q.mu.queue.Join(r)
		}
	})
	for status == queue.Waiting || status == queue.Following {
		left := time.Until(deadline(status))
		if left <= 0 {
			return q.update(r, func() { q.mu.queue.Leave(r) })
		}
		select {
		case <-changed:
		case <-time.After(left):
		}
		status = q.update(r, func() {})
	}
	return status
}

// End releases the keys of a request that is Leading. See queue.Queue.End.
func (q *Queues[K, T]) End(leader *queue.Request[K, T], alone, again []*queue.Request[K, T]) {
	q.update(leader, func() { q.mu.queue.End(leader, alone, again) })
}

// InUse returns how many of the given keys some request uses or waits for.
func (q *Queues[K, T]) InUse(keys []K) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.queue.InUse(keys)
}

// update calls change under the lock, and returns the status that r then has.
func (q *Queues[K, T]) update(r *queue.Request[K, T], change func()) queue.Status {
	q.mu.Lock()
	defer q.mu.Unlock()
	change()
	return r.Status()
}
