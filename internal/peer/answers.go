package peer

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/replica"
)

// answerQueue holds the answers of a session until they are sent.
type answerQueue struct {
	mu struct {
		sync.Mutex
		backlog sendBacklog
		closed  bool
	}
}

// close drops the queued answers, and all later answers.
func (a *answerQueue) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.backlog.drop(all)
	a.mu.closed = true
}

// take removes the answers for the next frame from the queue; see sendBacklog.take.
func (a *answerQueue) take(buf []queuedMessage, frameBytes int, large bool) []queuedMessage {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mu.backlog.take(buf, frameBytes, large)
}

// Answer implements Answerer.
func (s *session) Answer(env replica.Envelope) {
	c, a := &s.t.config, &s.answers
	it := queuedMessage{Item: wire.NewItem(env)}
	it.StreamID = env.ID
	it.Env.Deadline = time.Time{} // an answer needs no deadline: the peer has its own
	if it.Bytes > c.MessageBytesMax {
		s.refuseAnswer(&it, tooLarge(it.Bytes, c.MessageBytesMax))
	}
	a.mu.Lock()
	if a.mu.closed {
		a.mu.Unlock()
		return
	}
	waiting := a.mu.backlog.len()
	if bytes := a.mu.backlog.bytes(); s.isTooMuch(&it, bytes, a.mu.backlog.queueFor(&it).bytes) {
		// The peer asks for large objects faster than it reads the answers.
		e := replica.Errorf(replica.KindOverloaded, "member %v dropped the answer, because %d bytes of earlier answers still wait to be sent",
			c.Self, bytes)
		e.RetryAfter = time.Second
		it.Fail(e)
	}
	full := waiting >= c.QueueMessages
	if !full {
		a.mu.backlog.push(it)
	}
	a.mu.Unlock()
	switch {
	case full:
		s.link.counters.queueFull.Add(1)
		s.end(fmt.Errorf("%w: %d are queued", errNotReading, waiting))
	case waiting == 0:
		s.writer.wake.notify()
	}
}

// isTooMuch reports whether an answer has to be refused because too many bytes wait to be sent. The
// argument waiting is the size of all the session's unsent answers, and inQueue is the size of the
// queue that this answer would join. The answer to a write is small, and is never refused.
func (s *session) isTooMuch(it *queuedMessage, waiting, inQueue int) bool {
	const smallBytes = 1 << 10 // refusing an answer up to this size would save little memory
	if it.Bytes > s.t.config.FrameBytes {
		return waiting >= s.t.config.QueueBytes || !s.link.quota.admits(waiting, it.Bytes)
	}
	_, isRead := it.Env.Message.(replica.ReadAnswer)
	return isRead && it.Bytes > smallBytes && !s.link.quota.admits(inQueue, it.Bytes)
}

func (s *session) refuseAnswer(it *queuedMessage, err error) {
	event.AnswerUnsendable.Report(s.t.config.Logger, "peer", s.link.id, "partition", it.Env.Partition, "error", err)
	it.Fail(replica.Errorf(replica.KindInternal, "member %v: the answer can't be sent: %v", s.t.config.Self, err))
}
