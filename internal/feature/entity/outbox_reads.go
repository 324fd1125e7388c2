package entity

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/replica"
)

// An outbox with at least fanOutMin receivers is read again only after pausePerReceiver for each. So the
// larger it is, the more receivers share each read.
const (
	fanOutMin        = 32
	pausePerReceiver = 250 * time.Microsecond
)

// outboxReads lets the receivers at a member share their reads of a sender. The zero value is ready.
type outboxReads struct {
	mu struct {
		sync.Mutex
		// next has an entry for each sender for which Host.serveReads runs: the read that has not begun
		// yet, or nil. A receiver must not share a read that has begun, which may be older than its record.
		next map[mailbox.Sender]*outboxRead
	}
}

type outboxRead struct {
	done   chan struct{} // closed when outbox and err are set
	outbox mailbox.Outbox
	err    error
}

// join returns the next read of a sender. If isFirst is true, the caller has to start Host.serveReads.
func (o *outboxReads) join(s mailbox.Sender) (_ *outboxRead, isFirst bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.next == nil {
		o.mu.next = make(map[mailbox.Sender]*outboxRead)
	}
	read, isServed := o.mu.next[s]
	if read == nil {
		read = &outboxRead{done: make(chan struct{})}
		o.mu.next[s] = read
	}
	return read, !isServed
}

// begin takes the next read of a sender. It returns nil if no receiver waits for one.
func (o *outboxReads) begin(s mailbox.Sender) *outboxRead {
	o.mu.Lock()
	defer o.mu.Unlock()
	read := o.mu.next[s]
	o.mu.next[s] = nil
	if read == nil {
		delete(o.mu.next, s)
	}
	return read
}

// readOutbox returns a sender's stored outbox, from a linearizable read that begins after the call.
func (h *Host) readOutbox(ctx context.Context, s mailbox.Sender) (mailbox.Outbox, error) {
	read, isFirst := h.outboxes.join(s)
	if isFirst {
		if !h.background.Enter() {
			return nil, ErrNotRunning
		}
		h.workers.Do(func() {
			defer h.background.Leave()
			h.serveReads(s)
		})
	}
	select {
	case <-read.done:
		return read.outbox, read.err
	case <-ctx.Done():
		return nil, replica.Errorf(replica.KindUnavailable,
			"the outbox of key %q of service %q can't be read in time", s.From.Key, s.From.Service)
	}
}

// serveReads reads a sender's outbox for as long as receivers wait for it.
func (h *Host) serveReads(s mailbox.Sender) {
	for read := h.outboxes.begin(s); read != nil; read = h.outboxes.begin(s) {
		read.outbox, read.err = h.getOutbox(s)
		close(read.done)
		if receivers := len(read.outbox.Heads()); receivers >= fanOutMin {
			clock.Sleep(h.ctx, time.Duration(receivers)*pausePerReceiver)
		}
	}
}

// getOutbox makes one linearizable read of a sender's outbox.
func (h *Host) getOutbox(s mailbox.Sender) (mailbox.Outbox, error) {
	if h.router.IsMirror(s.BucketType) {
		return nil, errMirror // a mirror may be behind
	}
	ctx, cancel := context.WithTimeout(exempt.From(h.ctx, exempt.RequestRate), replica.DefaultTimeout)
	defer cancel()
	found, err := h.client.BucketType(s.BucketType).Bucket(s.From.Service).Get(ctx, s.From.Key)
	if found.Context == nil && err != nil {
		return nil, errorOf(err,
			fmt.Sprintf("the outbox of key %q of service %q can't be read", s.From.Key, s.From.Service), false)
	}
	if len(found.Siblings) == 0 {
		return nil, nil
	}
	record, err := decodeRecord(found.Siblings[0].Value)
	if err != nil {
		return nil, permanentErrorf("key %q of service %q holds a value that is not an entity record: %v",
			s.From.Key, s.From.Service, err)
	}
	return record.Outbox, nil
}
