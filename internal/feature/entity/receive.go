package entity

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// batchWithin is how long a delivery begins further handlers. So a batch of slow handlers neither
// runs into the timeout, nor holds up the receiver's calls.
const batchWithin = 50 * time.Millisecond

var (
	errMirror = replica.Errorf(replica.KindUnavailable,
		"this site has only a mirror of the sender's or the receiver's bucket type")
	errInboxFull = replica.Errorf(replica.KindOverloaded,
		"the receiver's inbox is full, until other senders have removed their delivered messages")
)

// deliveryAnswer is a receiver's answer to a delivery. It is sent between members as JSON.
type deliveryAnswer struct {
	// Handled has the ids of the messages that have taken effect, now or earlier.
	Handled []string `json:"handled,omitempty"`
	// Refused is the id of the message whose handler has failed with Error, if any.
	Refused string `json:"refused,omitempty"`
	Error   string `json:"error,omitempty"`
	// HasReturned is true if that handler has run, and so has not crashed its member.
	HasReturned bool `json:"returned,omitempty"`
	// HasSlowHandler is true if the handlers have taken longer than the read of the sender, or if another
	// handler has just blocked the receiver. Less load on the store would then hardly speed it up.
	HasSlowHandler bool `json:"slow,omitempty"`
	// isLost is true if the sender's member has made up the answer, because the outcome is unknown.
	isLost bool
}

// handlerTimeout is the error of a delivery whose first handler has used up all the time.
type handlerTimeout struct {
	error
	message string
}

func (e handlerTimeout) Unwrap() error { return e.error }

// isDelivery reports whether t tells its entity that a sender has messages for it.
func (t *queuedCall) isDelivery() bool {
	return t.Target == replica.TargetMessages && !t.isMailboxUpdate
}

// checkDelivery returns an error if this member can't take a delivery. The call's method is the name
// of its first message.
func (r *serviceRunner) checkDelivery(call replica.Call) error {
	switch {
	case r.def.Messages[call.Method] == nil:
		return r.errNoMessageHandler(call.Method)
	case r.timers.isMirror():
		return errMirror
	}
	return nil
}

func (r *serviceRunner) errNoMessageHandler(name string) error {
	return replica.ReasonNoMethod.Errorf("service %q receives no message %.64q; it receives: %s",
		r.def.Name, name, namesOf(r.def.Messages))
}

// answerDelivery is serviceRunner.call for a delivery.
func (r *serviceRunner) answerDelivery(
	ctx context.Context, p ring.PartitionID, call replica.Call, traceparent string,
) (replica.CallAnswer, error) {
	answer, err := r.call(ctx, p, call, traceparent)
	if late, ok := errors.AsType[handlerTimeout](err); ok {
		answer.Body, err = json.Marshal(deliveryAnswer{
			Refused: late.message, Error: late.Error(), HasReturned: true, HasSlowHandler: true,
		})
	}
	return answer, err
}

// needsRecordFor reports whether the entity has to store an empty record before it runs t. An absent
// key has no version. So a write on that condition would succeed even if another copy had handled
// the same messages, and its record had expired since.
func (e *entity) needsRecordFor(t *queuedCall) bool { return t.isDelivery() && !e.isStored }

// receive is runOn for a delivery. It takes the messages from the sender's stored record, which it
// reads after the entity's own. So a late delivery finds no message that the entity has forgotten.
func (e *entity) receive(ctx context.Context, t *queuedCall, before entityRecord) (r callResult, err error) {
	var sender mailbox.Sender
	if err := json.Unmarshal(t.Body, &sender); err != nil {
		return r, replica.Invalid("body", "does not name a sender: %v", err)
	}
	began := clock.Now()
	outbox, err := e.runner.host.readOutbox(ctx, sender)
	if err != nil {
		return r, err
	}
	t.outboxReadTime = time.Since(began)
	old := before.Inbox.From(sender)
	needed, batch := outbox.Next(e.runner.addressOf(e.Key), old.IDs)
	entry := mailbox.InboxEntry{Sender: sender, IDs: needed}
	if before.Inbox.With(entry).Size() >= mailbox.InboxBytesMax {
		e.runner.deliverer.prune(e, before.Inbox)
		if len(needed) == 0 {
			return r, errInboxFull
		}
		batch = nil // the answer lets this sender make room
	}
	if len(batch) > 0 && batch[0].Error != "" && clock.Now().Before(e.retries.messagesFrom) {
		r.next = before
		r.answer.Body, err = json.Marshal(deliveryAnswer{Handled: needed, Refused: batch[0].ID, Error: batch[0].Error})
		return r, err
	}
	if len(batch) > 0 && batch[0].IsAlone {
		entry.Begun = batch[0].ID
		if old.Begun == entry.Begun {
			entry.Attempt = old.Attempt
		}
		if entry.Attempt.Host != e.runner.host.id {
			return e.runner.host.beginMessageAttempt(entry, before)
		}
	}
	return e.handleBatch(ctx, t, batch, entry, before)
}

// beginMessageAttempt returns the record with the next attempt for the message entry.Begun. While the
// delay of the last attempt lasts, it refuses the message instead.
func (h *Host) beginMessageAttempt(entry mailbox.InboxEntry, before entityRecord) (r callResult, err error) {
	r.next = before
	answer := deliveryAnswer{Handled: entry.IDs}
	last := entry.Attempt
	if delay := h.delayAfter(last); delay > 0 {
		answer.Refused = entry.Begun
		answer.Error = fmt.Sprintf("the handler may have crashed its member (%d times), and runs again in %v",
			last.Count, delay.Round(time.Second))
	} else {
		entry.Attempt = h.nextAttempt(last)
		r.next.Inbox = before.Inbox.With(entry)
		r.needsWrite = true
		r.beginsAttempt = true
	}
	r.answer.Body, err = json.Marshal(answer)
	return r, err
}

// handleBatch handles the messages of the delivery t, until one fails. The entry is their sender's.
func (e *entity) handleBatch(
	ctx context.Context, t *queuedCall, batch mailbox.Outbox, entry mailbox.InboxEntry, before entityRecord,
) (r callResult, err error) {
	answer := deliveryAnswer{Handled: entry.IDs}
	r.next = before
	r.needsWrite = entry.Begun != "" // even a failure ends the attempt
	began := clock.Now()
	for i, m := range batch {
		next, failure := e.handleMessage(ctx, entry.From, m, r.next)
		if unstored, ok := failure.(unstoredIDError); ok {
			if replica.KindOf(unstored.error) != replica.KindInvalid { // otherwise the record has no room for the id
				return r, unstored.error
			}
		}
		if failure != nil {
			answer.Refused = m.ID
			answer.Error = failure.Error()
			answer.HasReturned = true
			if m.Error != "" { // failing first attempts must not keep all retries out
				e.retries.messageRetryFailed(began)
			}
			if i == 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
				e.endAttemptLater(entry)
				return r, handlerTimeout{failure, m.ID}
			}
			if ctx.Err() != nil {
				return r, failure // there is no time left for a write
			}
			if err := e.restore(r.next); err != nil {
				return r, err
			}
			break
		}
		answer.Handled = append(answer.Handled, m.ID)
		r.next = next
		r.next.freedBytes += e.runner.freedBy(m, entry.Sender)
		r.needsWrite = true
		t.published.add(e.takePublished())
		if time.Since(began) >= batchWithin || t.published.bytes >= publishedBytesMax {
			break
		}
	}
	answer.HasSlowHandler = time.Since(began) > t.outboxReadTime || began.Sub(e.blockedUntil) < yieldAfter
	if r.needsWrite {
		r.next.Inbox = before.Inbox.With(mailbox.InboxEntry{Sender: entry.Sender, IDs: answer.Handled})
	}
	r.answer.Body, err = json.Marshal(answer)
	return r, err
}

// endAttemptLater removes the entry's attempt from the inbox, in a call of its own. Otherwise messages that
// time out would fill the inbox.
func (e *entity) endAttemptLater(entry mailbox.InboxEntry) {
	if entry.Begun == "" {
		return
	}
	e.runner.updateMailbox(e.partition, e.Key, mailboxUpdate{apply: func(b *mailbox.Mailbox) {
		if present := b.Inbox.From(entry.Sender); present.Attempt == entry.Attempt {
			b.Inbox = b.Inbox.With(mailbox.InboxEntry{Sender: entry.Sender, IDs: present.IDs})
		}
	}})
}

// handleMessage runs the handler of a message, and returns the resulting record. After an error, the
// caller has to restore the state in memory.
func (e *entity) handleMessage(
	ctx context.Context, from mailbox.Address, m mailbox.Message, before entityRecord,
) (entityRecord, error) {
	handler := e.runner.def.Messages[m.Name]
	if handler == nil {
		return before, e.runner.errNoMessageHandler(m.Name)
	}
	e.undelivered = before.Outbox
	handle := func(ctx context.Context) ([]byte, error) {
		return nil, handler(ctx, e.typed, Envelope{ID: m.ID, FromService: from.Service, FromKey: from.Key}, m.Body)
	}
	answer, err := e.runWithStoredID(ctx, m.Name, m.ID, messageIDsOf, before.Timers, handle)
	switch {
	case err != nil:
		return before, err
	case answer.Failed:
		return before, errors.New(string(answer.Body))
	}
	return e.outcome(before, false)
}

// Envelope describes a message to its handler. See service.Envelope.
type Envelope struct{ ID, FromService, FromKey string }

func (r *serviceRunner) addressOf(key string) mailbox.Address {
	return mailbox.Address{Service: r.def.Name, Key: key}
}
