package site

import (
	"context"
	"sync"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/site/pass"
)

// messageBytesMin is the memory overhead of a message, in addition to its encoded size.
const messageBytesMin = 256

// eventQueue collects the events for a session's next step. It is safe for concurrent use.
type eventQueue struct {
	filled wakeSignal
	// memory is the memory limit shared by all connections. A request from the other site counts against it
	// until it is answered.
	memory *memory.Limit

	mu struct {
		sync.Mutex
		events []pass.Event
		held   map[uint64]int64 // reserved bytes by request id; nil once the queue is closed
	}
}

func (s *Service) newEventQueue() *eventQueue {
	q := &eventQueue{filled: newWakeSignal(), memory: s.config.Imports}
	q.mu.held = make(map[uint64]int64)
	return q
}

// put queues an event. It does not block.
func (q *eventQueue) put(e pass.Event) {
	q.mu.Lock()
	q.mu.events = append(q.mu.events, e)
	q.mu.Unlock()
	q.filled.raise()
}

// putMessage queues a message from the other site. For a request, it first waits for memory. Only
// this site's vnodes release that memory, so the two ends can't deadlock.
func (q *eventQueue) putMessage(ctx context.Context, m pass.Message, bytes int) error {
	if !m.IsAnswer {
		n := int64(bytes) + messageBytesMin
		if err := q.memory.Await(ctx, n); err != nil {
			return err
		}
		q.hold(m.ID, n)
	}
	q.put(m)
	return ctx.Err()
}

func (q *eventQueue) take() (events []pass.Event) {
	q.mu.Lock()
	defer q.mu.Unlock()
	events, q.mu.events = q.mu.events, nil
	return events
}

func (q *eventQueue) hold(id uint64, bytes int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.mu.held == nil {
		q.memory.Release(bytes)
		return
	}
	q.mu.held[id] += bytes
}

func (q *eventQueue) release(id uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.memory.Release(q.mu.held[id])
	delete(q.mu.held, id)
}

func (q *eventQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, bytes := range q.mu.held {
		q.memory.Release(bytes)
	}
	q.mu.held = nil
}
