package entity

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

const (
	// deliverWithin is the timeout of a delivery, unless the sender's service allows its calls more.
	deliverWithin = time.Minute
	// After a failure, a message waits for as long as it is old, but within these bounds.
	failedRetryMin = time.Second
	failedRetryMax = 10 * time.Second
)

// deliverer delivers the messages of one service's entities, and prunes their inboxes. It works
// outside the entities' turns, so entities that send to each other can't deadlock. It keeps nothing
// that the records lack: a wake-up repeats whatever it drops.
type deliverer struct {
	r    *serviceRunner
	jobs *jobQueue
}

func newDeliverer(r *serviceRunner) *deliverer {
	return &deliverer{r: r, jobs: newJobQueue(max(r.def.Limits.CallsMax/4, 1))}
}

// deliver begins a delivery for each of the given messages of e. Each must be its receiver's first.
func (d *deliverer) deliver(e *entity, heads mailbox.Outbox) {
	p, key := e.partition, e.Key
	for _, m := range heads {
		m.Body = nil // the receiver reads it from the store
		d.jobs.add(&job{
			id:    jobID{key, m.ID},
			group: m.To,
			run:   func(ctx context.Context) { d.attempt(ctx, p, key, m) },
		})
	}
}

// isDelivering reports whether the delivery of an entity's message waits or runs at this member.
func (d *deliverer) isDelivering(key, id string) bool { return d.jobs.has(jobID{key, id}) }

// attempt makes one delivery, which begins with m, and has the sender store its outcome.
func (d *deliverer) attempt(ctx context.Context, p ring.PartitionID, key string, m mailbox.Message) {
	answer, err := d.call(ctx, key, m)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		answer = deliveryAnswer{Refused: m.ID, Error: err.Error()}
	}
	now := d.r.host.earliest()
	age := time.Duration(now-m.SentAt) * time.Millisecond
	d.report(key, m.To, answer, age)
	pause := min(max(age, failedRetryMin), failedRetryMax)
	d.r.updateMailbox(p, key, func(b *mailbox.Mailbox) {
		b.Outbox = b.Outbox.Without(answer.Handled)
		b.Outbox = b.Outbox.Postponed(m.To, now+retryAfter.Milliseconds())
		b.Outbox = b.Outbox.Failed(answer.Refused, answer.Error, now+pause.Milliseconds())
	})
}

// call tells the receiver of m that the entity with the given key has messages for it.
func (d *deliverer) call(ctx context.Context, key string, m mailbox.Message) (answer deliveryAnswer, _ error) {
	sender, err := json.Marshal(mailbox.Sender{BucketType: d.r.def.BucketType, From: d.r.addressOf(key)})
	if err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, max(deliverWithin, d.r.writeWithin()))
	defer cancel()
	got, err := d.r.host.router.Call(ctx, replica.Call{
		Service: m.To.Service,
		Target:  replica.TargetMessages,
		Key:     m.To.Key,
		Method:  m.Name,
		Body:    sender,
		Request: causal.RequestID(client.NewRequestID()),
	})
	if err != nil {
		return answer, err
	}
	err = json.Unmarshal(got.Body, &answer)
	return answer, err
}

// report counts the outcome of a delivery. It tells operators of a failure once the message is older
// than a failover takes.
func (d *deliverer) report(key string, to mailbox.Address, answer deliveryAnswer, age time.Duration) {
	r := d.r
	r.metrics.Delivered.Add(float64(len(answer.Handled)))
	if answer.Refused == "" {
		return
	}
	r.metrics.Undelivered.Inc()
	if age >= reportAfter {
		event.MessageUndelivered.Report(r.host.log, "service", r.def.Name, "key", key, "to", to.String(),
			"id", answer.Refused, "error", answer.Error)
		r.problems.add(reading.EntityFailing, key, "its message is refused, or can't be delivered")
	}
}

// prune begins to remove from e's inbox the ids that their senders no longer have.
func (d *deliverer) prune(e *entity, inbox mailbox.Inbox) {
	p, key := e.partition, e.Key
	if len(inbox) == 0 {
		return
	}
	d.jobs.add(&job{
		id:    jobID{key: key},
		group: mailbox.Address{Key: key}, // its own, so that it waits behind no delivery
		run: func(ctx context.Context) {
			gone := d.findRemoved(ctx, inbox)
			if d.r.timers.restores.isInProgress() {
				return // a sender may not have been restored yet
			}
			d.r.updateMailbox(p, key, func(b *mailbox.Mailbox) {
				for _, entry := range gone {
					b.Inbox = b.Inbox.Without(entry.Sender, entry.IDs)
				}
			})
		},
	})
}

// findRemoved returns the ids of an inbox that their senders have removed. It skips senders that
// can't be read.
func (d *deliverer) findRemoved(ctx context.Context, inbox mailbox.Inbox) mailbox.Inbox {
	gone := make(mailbox.Inbox, len(inbox))
	var reads errgroup.Group
	reads.SetLimit(checkingMax)
	for i, entry := range inbox {
		gone[i].Sender = entry.Sender
		reads.Go(func() error {
			if outbox, err := d.r.host.readOutbox(ctx, entry.Sender); err == nil {
				gone[i].IDs = outbox.Lacks(append(slices.Clip(entry.IDs), entry.Begun))
			}
			return nil
		})
	}
	_ = reads.Wait()
	return gone
}
