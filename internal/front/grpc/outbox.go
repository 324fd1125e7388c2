package grpc

import (
	"sync"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// queuedResponse is an answer that waits to be sent.
type queuedResponse struct {
	response *ringdv1.PipelineResponse
	bytes    int64
}

// outboxMax bounds the answers in an outbox. It allows an answer for every request that a stream
// may have in flight, and as many refusals.
const outboxMax = 2 * pipelineMax

// outbox is the queue of a stream's answers. It needs memory only for the answers that are in it,
// so that an idle stream costs little. Any goroutine may put answers into it, and one goroutine
// takes them out.
type outbox struct {
	mu struct {
		sync.Mutex
		waiting []queuedResponse
		closed  bool
	}
	changed sync.Cond // signalled when the outbox stops being empty or full, or is closed; uses mu
}

func newOutbox() *outbox {
	o := new(outbox)
	o.changed.L = &o.mu
	return o
}

// put adds an answer. It blocks while the outbox is full.
func (o *outbox) put(a queuedResponse) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.mu.waiting) >= outboxMax {
		o.changed.Wait()
	}
	o.addLocked(a)
}

// offer adds an answer if the outbox is not full, and reports whether it did.
func (o *outbox) offer(a queuedResponse) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.mu.waiting) >= outboxMax {
		return false
	}
	o.addLocked(a)
	return true
}

func (o *outbox) addLocked(a queuedResponse) {
	o.mu.waiting = append(o.mu.waiting, a)
	if len(o.mu.waiting) == 1 {
		o.changed.Broadcast()
	}
}

// close closes the outbox. Once it is drained, o.take returns an empty slice. No answers may be
// added after the call.
func (o *outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.closed = true
	o.changed.Broadcast()
}

// take waits until there are answers, and returns all of them. Once the outbox is closed and empty,
// it returns nothing. The caller passes the result of the previous call as the argument, so that its memory
// is reused.
func (o *outbox) take(last []queuedResponse) []queuedResponse {
	clear(last)
	if cap(last) > responsesMax {
		last = nil // don't keep a slice that has grown large during a burst
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.mu.waiting) == 0 && !o.mu.closed {
		o.changed.Wait()
	}
	all := o.mu.waiting
	o.mu.waiting = last[:0]
	if len(all) >= outboxMax {
		o.changed.Broadcast()
	}
	return all
}
