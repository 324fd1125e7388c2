package coordinator

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// lag measures how long work waits for its turn in this member: for a processor, and for earlier messages to
// the same vnode.
type lag struct {
	// ask sends a probe that waits for a processor and a vnode as a client's request does, but causes no work. It calls done
	// when the probe has passed the queues. See ProbeQueues.
	ask func(done func())

	mu struct {
		sync.Mutex
		since time.Time     // when the open measurement should have begun; zero if none is open
		sum   time.Duration // of the n measurements since the last take
		n     int
	}
}

// look begins a measurement, unless the last one is still open. The argument late is the delay of the caller's
// timer, which counts as waiting, too.
func (l *lag) look(now time.Time, late time.Duration) {
	l.mu.Lock()
	open := !l.mu.since.IsZero()
	if !open {
		l.mu.since = now.Add(-late)
	}
	l.mu.Unlock()
	if !open {
		l.ask(l.done)
	}
}

func (l *lag) done() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.sum += clock.Now().Sub(l.mu.since)
	l.mu.n++
	l.mu.since = time.Time{}
}

// take returns the average of the measurements since the last call. If the open measurement already takes
// longer than that, take returns its time.
func (l *lag) take(now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	mean := l.mu.sum / time.Duration(max(l.mu.n, 1))
	l.mu.sum, l.mu.n = 0, 0
	if !l.mu.since.IsZero() {
		mean = max(mean, now.Sub(l.mu.since))
	}
	return mean
}

// longAgo is a deadline that has passed.
var longAgo = time.Unix(1, 0)

// ProbeQueues sends a vnode a request whose deadline has passed, and calls done when the vnode has refused it.
// So done is called after the time that a request waits for this vnode, and the vnode does no work. Each call
// takes the next partition. A gateway has no vnodes, and calls done at once.
func (c *Coordinator) ProbeQueues(done func()) {
	if c.pool == nil {
		done()
		return
	}
	p := ring.PartitionID(c.turns.Add(1) % uint32(c.node.State().Ring.Partitions()))
	c.AskLocal(replica.Envelope{From: c.self, To: c.self, Partition: p, Deadline: longAgo, Message: replica.Status{}},
		func(answer replica.Envelope) {
			if f, ok := answer.Message.(replica.Failure); ok && f.Err.Kind == replica.KindOverloaded {
				time.AfterFunc(f.Err.RetryAfter, done) // the vnode's mailbox is full
				return
			}
			done()
		})
}
