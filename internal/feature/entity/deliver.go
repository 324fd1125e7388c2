package entity

import (
	"context"
	"encoding/json"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

const (
	// deliverWithin is the timeout of a delivery, unless the sender's service allows its calls more.
	deliverWithin = time.Minute
	// After a failure, a message waits for about as long as it is old, but within these bounds.
	failedRetryMin = time.Second
	failedRetryMax = 10 * time.Second
	// A delivery that has failed quickAttempts times is repeated from a retryQueue. From the age oldAfter
	// on, it uses a second one. So messages that fail for good don't prolong a short outage of others.
	quickAttempts = 3
	oldAfter      = 2 * time.Minute
	// yieldAfter is the age of a message after its first attempt from which new calls yield to messages. It is
	// well below retryAfter, from which on a message costs more.
	yieldAfter = 2 * time.Second
	// messageLateAfter is the age from which an undelivered message counts as late.
	messageLateAfter = 30 * time.Second
)

// deliverer delivers the messages of one service's entities, and prunes their inboxes. It works
// outside the entities' calls, so entities that send to each other can't deadlock. It keeps nothing
// that the records lack: a wake-up repeats whatever it drops.
type deliverer struct {
	r       *serviceRunner
	pending *deliverySet
	// newRetries and oldRetries run the deliveries that keep failing, and jobs all other work.
	newRetries, oldRetries *retryQueue
	jobs                   *jobQueue
	// prunes counts the jobs that prune an inbox.
	prunes atomic.Int32
}

// delivery is the work for a message that is its receiver's first in an outbox. It lasts until the
// sender has removed that message.
type delivery struct {
	deliveryID
	partition ring.PartitionID
	to        mailbox.Address
	name      string
	sentAt    int64

	// The rest belongs to the one attempt that is in progress.
	failures int
	// unstored is the outcome of the last call, until the sender has stored it.
	unstored *deliveryAnswer
}

func newDeliverer(r *serviceRunner) *deliverer {
	share := max(r.def.Limits.CallsMax/4, 1)
	return &deliverer{
		r:          r,
		pending:    newDeliverySet(),
		newRetries: newRetryQueue(max(share/2, 1)),
		oldRetries: newRetryQueue(max(share/2, 1)),
		jobs:       newJobQueue(share),
	}
}

// run does the deliverer's work until ctx ends.
func (d *deliverer) run(ctx context.Context) {
	var all sync.WaitGroup
	for _, q := range []*jobQueue{d.jobs, d.newRetries.jobs, d.oldRetries.jobs} {
		all.Go(func() { q.run(ctx, d.r.host.workers) })
	}
	all.Go(func() { d.keepSweeping(ctx) })
	clock.Every(ctx, pollEvery, d.reportBacklog)
	all.Wait()
}

// deliver begins a delivery for each of the given messages of e. Each must be its receiver's first.
func (d *deliverer) deliver(e *entity, heads ...mailbox.Message) {
	for _, m := range heads {
		v := &delivery{deliveryID: deliveryID{e.Key, m.ID}, partition: e.partition, to: m.To, name: m.Name, sentAt: m.SentAt}
		if d.pending.add(v) {
			d.enqueue(v)
		}
	}
}

// enqueue queues the next attempt of v.
func (d *deliverer) enqueue(v *delivery) {
	attempt := func(ctx context.Context) <-chan struct{} { return d.attempt(ctx, v) }
	switch {
	case v.failures < quickAttempts:
		d.jobs.add(job{v.to, func(ctx context.Context) { attempt(ctx) }})
	case d.ageOf(v) < oldAfter:
		d.newRetries.add(v.to, attempt)
	default:
		d.oldRetries.add(v.to, attempt)
	}
}

// attempt calls the receiver, and has the sender store the outcome. It does not wait for the sender,
// which may be busy. The returned channel is closed if the delivery ends with this attempt.
func (d *deliverer) attempt(ctx context.Context, v *delivery) <-chan struct{} {
	ended := make(chan struct{})
	end := func() {
		d.pending.remove(v)
		close(ended)
	}
	if v.failures > 0 && d.r.timers.isSuspended() {
		end()
		return ended
	}
	if v.unstored == nil {
		answer, err := d.call(ctx, v)
		if ctx.Err() != nil {
			return ended
		}
		if err != nil {
			answer = deliveryAnswer{Refused: v.message, Error: err.Error(), isLost: replica.KindOf(err) == replica.KindUnknown}
		}
		hasArrivedLate := v.failures == 0 && answer.Refused == "" && d.ageOf(v) >= yieldAfter
		if hasArrivedLate && !answer.HasSlowHandler {
			d.r.limiter.yieldToMessages()
		}
		d.report(v, answer)
		if _, isLimited := asRateRefusal(err); isLimited {
			d.retryLater(v) // no turn has paid for storing this outcome
			return ended
		}
		v.unstored = &answer
	}
	isRemoved := false
	d.r.updateMailbox(v.partition, v.key, mailboxUpdate{
		apply: func(b *mailbox.Mailbox) {
			b.Outbox = d.withOutcome(b.Outbox, v)
			isRemoved = b.Outbox.Head(v.to).ID != v.message
		},
		done: func(err error) {
			if err == nil && isRemoved {
				end()
				return
			}
			if err == nil || replica.KindOf(err) == replica.KindInvalid { // only deliveries can shrink a full record
				v.unstored = nil
			}
			d.retryLater(v)
		},
	})
	return ended
}

// withOutcome returns the sender's outbox after the last call of v. A repeated failure changes nothing.
func (d *deliverer) withOutcome(o mailbox.Outbox, v *delivery) mailbox.Outbox {
	answer := v.unstored
	o = o.Without(answer.Handled)
	switch head := o.Head(v.to); {
	case head.ID == "":
		return o
	case head.ID != v.message:
		o = o.Postponed(v.to, d.r.host.earliest()+retryAfter.Milliseconds())
	case answer.isLost && !head.IsAlone:
		o = o.Retrying(v.to)
	}
	if answer.HasReturned {
		o = o.Returned(answer.Refused)
	}
	// The text may differ each time, so it is stored only when the number of failures has doubled.
	if bits.OnesCount(uint(v.failures+1)) == 1 {
		o = o.Failed(answer.Refused, answer.Error)
	}
	return o
}

// retryLater queues the next attempt of v after a pause. Jitter keeps one failing message from always
// coming before the others of its receiver.
func (d *deliverer) retryLater(v *delivery) {
	v.failures++
	hasNoRoom := v.failures == quickAttempts && d.pending.roomForRetries(v.to) < 0
	// Near the limit, deliveries alternate. Otherwise those that fail for good would keep the others out.
	makesRoom := v.failures > quickAttempts && d.pending.isCrowded(v.to)
	if hasNoRoom || makesRoom {
		d.pending.remove(v)
		return
	}
	pause := min(max(d.ageOf(v), failedRetryMin), failedRetryMax)
	pause -= time.Duration(d.r.host.random() % uint64(pause/2))
	time.AfterFunc(pause, func() { d.enqueue(v) })
}

func (d *deliverer) ageOf(v *delivery) time.Duration {
	return time.Duration(d.r.host.earliest()-v.sentAt) * time.Millisecond
}

// call tells the receiver of v that the sender has messages for it.
func (d *deliverer) call(ctx context.Context, v *delivery) (answer deliveryAnswer, _ error) {
	sender, err := json.Marshal(mailbox.Sender{BucketType: d.r.def.BucketType, From: d.r.addressOf(v.key)})
	if err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, max(deliverWithin, d.r.writeWithin()))
	defer cancel()
	got, err := d.r.host.router.Call(ctx, replica.Call{
		Service: v.to.Service,
		Target:  replica.TargetMessages,
		Key:     v.to.Key,
		Method:  v.name,
		Body:    sender,
		Request: causal.RequestID(client.NewRequestID()),
	})
	if err != nil {
		return answer, err
	}
	err = json.Unmarshal(got.Body, &answer)
	return answer, err
}

// report counts the outcome of a call. It tells operators of a failure once the message is older
// than a failover takes.
func (d *deliverer) report(v *delivery, answer deliveryAnswer) {
	r := d.r
	r.metrics.Delivered.Add(float64(len(answer.Handled)))
	if answer.Refused == "" {
		return
	}
	r.metrics.Undelivered.Inc()
	if d.ageOf(v) >= reportAfter {
		event.MessageUndelivered.Report(r.host.log, "service", r.def.Name, "key", v.key,
			"to", v.to.Service, "to_key", v.to.Key, "id", answer.Refused, "error", answer.Error)
		r.problems.add(reading.EntityFailing, v.key, "its message is refused, or can't be delivered")
	}
}

// reportBacklog sets the metrics of the pending deliveries, and reports those that are late.
func (d *deliverer) reportBacklog() {
	all := d.pending.all()
	var oldest time.Duration
	for _, v := range all {
		age := d.ageOf(v)
		oldest = max(oldest, age)
		if age >= messageLateAfter {
			d.r.problems.add(reading.MessagesLate, v.key, "its message has not arrived")
		}
	}
	d.r.metrics.Deliveries.Set(float64(len(all)))
	d.r.metrics.MessageAge.Set(oldest.Seconds())
}
