package entity

import (
	"context"
	"reflect"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// reviewEvery is how often an entity whose inbox is not empty is woken up to prune it.
	reviewEvery = 30 * time.Second
	// pruneEveryBytes is the growth after which an inbox is pruned without waiting for the review.
	pruneEveryBytes = 4 << 10
	// retryTogether is how early a message may count as due, to share the write of another. So many
	// failing receivers cost their sender one wake-up in that time.
	retryTogether = time.Second
)

// scheduleReview sets the time of the next review in a mailbox that is about to be stored.
func (h *Host) scheduleReview(b *mailbox.Mailbox) {
	switch {
	case len(b.Inbox) == 0:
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
	d.deliver(e, e.record.Outbox.ReadyAfter(before.Outbox)...)
	if e.record.Inbox.Size()/pruneEveryBytes > before.Inbox.Size()/pruneEveryBytes {
		d.prune(e, e.record.Inbox)
	}
}

// wakeMailbox handles the wake-up w, which is for the entity's mailbox. The messages that are due become
// waiting ones, so they cause no further wake-up in time.
func (e *entity) wakeMailbox(ctx context.Context, w wakeUpEntry) (err error) {
	r, now := e.runner, e.runner.host.earliest()
	next := e.record
	next.Outbox = e.resumeDeliveries(next.Outbox.WaitingBy(now + retryTogether.Milliseconds()))
	if next.ReviewAt <= now {
		next.ReviewAt = 0
		r.deliverer.prune(e, next.Inbox)
	}
	if w == e.record.Wake {
		err = e.storeWoken(next)
	} else if needsMailboxWrite(e.record, next) {
		err = e.store(ctx, next)
	}
	if err != nil && replica.KindOf(err) == replica.KindInvalid {
		// The record has no room for the retries, and only deliveries can shrink it.
		r.deliverer.deliver(e, next.Outbox.ReadyAfter(e.record.Outbox)...)
	}
	return err
}

// resumeDeliveries finds the waiting messages that this member is not delivering. Their last attempt may
// have crashed a member. So it returns o with their batches marked, and the write of that begins them.
// Those that have the mark begin at once.
func (e *entity) resumeDeliveries(o mailbox.Outbox) mailbox.Outbox {
	d := e.runner.deliverer
	if !o.HasWaiting() || e.runner.timers.isSuspended() {
		return o
	}
	for to, m := range o.Heads() {
		switch {
		case !m.IsWaiting, d.pending.has(deliveryID{e.Key, m.ID}), d.pending.roomForRetries(to) <= 0:
		case m.IsAlone:
			d.deliver(e, m)
		default:
			o = o.Retrying(to)
		}
	}
	return o
}

// needsMailboxWrite reports whether next has another mailbox than before, or needs other entries in the
// timer index, as it does after an operator has removed a waiting message.
func needsMailboxWrite(before, next entityRecord) bool {
	isListed := next.Waiting != wakeUpEntry{}
	lacksWake := next.needsWake() && !next.isArmed()
	return lacksWake || isListed != next.Outbox.HasWaiting() || !reflect.DeepEqual(next.Mailbox, before.Mailbox)
}

// mailboxUpdate is a change of a mailbox.
type mailboxUpdate struct {
	// apply makes the change. It may be called repeatedly, with any later version of the mailbox.
	apply func(*mailbox.Mailbox)
	// done, if not nil, learns whether the last result of apply is stored. It must not block.
	done func(error)
}

func (u mailboxUpdate) finish(err error) {
	if u.done != nil {
		u.done(err)
	}
}

// updateMailbox has an entity store an update in a call of its own, so that the write conflicts with
// none of its calls. It does not wait.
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
	if _, err := r.enqueue(p, t); err != nil {
		update.finish(err)
	}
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
func (e *entity) applyUpdates(updates []mailboxUpdate, before entityRecord) callResult {
	next := before
	for _, update := range updates {
		update.apply(&next.Mailbox)
	}
	next.Outbox = e.resumeDeliveries(next.Outbox) // the sweep skips a sender that has any delivery
	return callResult{next: next, needsWrite: needsMailboxWrite(before, next)}
}
