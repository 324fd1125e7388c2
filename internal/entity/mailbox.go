package entity

import (
	"reflect"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// reviewEvery is how often an entity whose mailbox is not empty is woken up. It then prunes its
	// inbox, and notices what an operator has removed.
	reviewEvery = 30 * time.Second
	// pruneEveryBytes is the growth after which an inbox is pruned without waiting for the review.
	pruneEveryBytes = 4 << 10
	// retryTogether is how early a retry may begin, to share the write of another. So many failing
	// receivers cost their sender one wake-up in that time.
	retryTogether = time.Second
)

// scheduleReview sets the time of the next review in a mailbox that is about to be stored.
func (h *Host) scheduleReview(b *mailbox.Mailbox) {
	switch {
	case !b.HasMessages():
		b.ReviewAt = 0
	case b.ReviewAt == 0:
		b.ReviewAt = h.earliest() + reviewEvery.Milliseconds()
	}
}

// mailboxStored begins the work that follows from e.record, which has just replaced a record with the
// given mailbox. If this member dies first, the entity's wake-up does the same later.
func (e *entity) mailboxStored(before mailbox.Mailbox) {
	d := e.runner.deliverer
	if d == nil || !e.record.HasMessages() {
		return
	}
	d.deliver(e, e.record.Outbox.ReadyAfter(before.Outbox))
	if e.record.Inbox.Size()/pruneEveryBytes > before.Inbox.Size()/pruneEveryBytes {
		d.prune(e, e.record.Inbox)
	}
}

// wakeMailbox handles a wake-up for which the entity's mailbox is due. It stores the retries, and that
// write begins them.
func (e *entity) wakeMailbox() error {
	r, now := e.runner, e.runner.host.earliest()
	next := e.record
	for to, m := range e.record.Outbox.Heads() {
		switch {
		case m.RetryAt > now+retryTogether.Milliseconds():
		case r.deliverer.isDelivering(e.Key, m.ID):
			next.Outbox = next.Outbox.Postponed(to, now+retryAfter.Milliseconds())
		default:
			next.Outbox = next.Outbox.Retrying(to, now+retryAfter.Milliseconds())
		}
	}
	if next.ReviewAt <= now {
		next.ReviewAt = 0
		r.deliverer.prune(e, next.Inbox)
	}
	err := e.storeWoken(next)
	if err != nil && replica.KindOf(err) == replica.KindInvalid {
		// The record has no room for the retries, and only deliveries can shrink it.
		r.deliverer.deliver(e, next.Outbox.ReadyAfter(e.record.Outbox))
	}
	return err
}

// mailboxUpdate changes a mailbox. It may be applied to any later version of the entity's record.
type mailboxUpdate func(*mailbox.Mailbox)

// updateMailbox has an entity store an update in its own turn, so that the write conflicts with
// none of its calls. It does not wait. An update may get lost: the entity's next wake-up then repeats
// the work that has led to it.
func (r *serviceRunner) updateMailbox(p ring.PartitionID, key string, update mailboxUpdate) {
	if r.joinMailboxUpdate(p, key, update) {
		return
	}
	t := &queuedCall{
		Call:            replica.Call{Service: r.def.Name, Target: replica.TargetMessages, Key: key, Method: "Mailbox"},
		deadline:        clock.Now().Add(r.writeWithin()),
		isMailboxUpdate: true,
		updates:         []mailboxUpdate{update},
		done:            make(chan struct{}),
	}
	t.Request = causal.RequestID(client.NewRequestID())
	_, _ = r.enqueue(p, t)
}

// joinMailboxUpdate adds an update to one that waits in the entity's queue, and reports whether
// there was one. So the answers of many receivers don't fill the queue.
func (r *serviceRunner) joinMailboxUpdate(p ring.PartitionID, key string, update mailboxUpdate) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.mu.entities[p][key]
	if e == nil {
		return false
	}
	for i := max(e.begun, 1); i < len(e.queue); i++ {
		if t := e.queue[i]; t.isMailboxUpdate {
			t.updates = append(t.updates, update)
			return true
		}
	}
	return false
}

// applyUpdates is runOn for the updates of a mailbox.
func applyUpdates(updates []mailboxUpdate, before entityRecord) callResult {
	next := before
	for _, update := range updates {
		update(&next.Mailbox)
	}
	return callResult{next: next, needsWrite: !reflect.DeepEqual(next.Mailbox, before.Mailbox)}
}
