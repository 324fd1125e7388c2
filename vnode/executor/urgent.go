package executor

import (
	"sync"

	"github.com/ringd/ringd/vnode"
)

// urgentQueue has the events of joint writes that have begun. It refuses none while it is open, because
// their keys would stay held. Each joint write has at most one event here, and began in a bounded mailbox.
type urgentQueue struct {
	// isReady has an element while there may be events.
	isReady chan struct{}
	mu      struct {
		sync.Mutex
		events   []vnode.Event
		isClosed bool
	}
}

func newUrgentQueue() *urgentQueue { return &urgentQueue{isReady: make(chan struct{}, 1)} }

// add queues e. The error is ErrClosed.
func (q *urgentQueue) add(e vnode.Event) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.isClosed {
		return ErrClosed
	}
	q.mu.events = append(q.mu.events, e)
	select {
	case q.isReady <- struct{}{}:
	default:
	}
	return nil
}

// take moves all events to the end of the given slice.
func (q *urgentQueue) take(events []vnode.Event) []vnode.Event {
	q.mu.Lock()
	defer q.mu.Unlock()
	events = append(events, q.mu.events...)
	clear(q.mu.events)
	q.mu.events = q.mu.events[:0]
	return events
}

// close is like take, and makes the queue refuse further events.
func (q *urgentQueue) close(events []vnode.Event) []vnode.Event {
	q.mu.Lock()
	q.mu.isClosed = true
	q.mu.Unlock()
	return q.take(events)
}
