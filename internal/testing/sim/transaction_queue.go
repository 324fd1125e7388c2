package sim

import (
	"time"

	"github.com/ringd/ringd/internal/feature/txn/queue"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/replica"
)

// This file adds a member's queues of transactions to the runs WithBatches and WithJoints.

// transactionQueues holds the queues of one process of a member.
type transactionQueues struct {
	writers, readers queue.Queue[replica.Key, *strict.Queued]
}

func (w *world) hasBatches() bool { return w.config.Workloads == WithBatches || w.hasJoints() }

// runCrowds has several clients contend for one key now and then, so that batches form.
func (w *world) runCrowds() {
	const crowds, clients, length = 6, 6, 500 * time.Millisecond
	for range crowds {
		w.after(w.upTo(w.config.Length), func() {
			for range clients {
				w.newStrictClient().work(func() *strictKey { return w.strictKeys[0] }, 20*time.Millisecond, w.now.Add(length))
			}
		})
	}
}

// transact executes a transaction, in the member's queues if the run has them. Some of the callers leave.
func (h *transactionHost) transact(r *strict.Request) (strict.Result, error) {
	w := h.m.w
	if !w.hasBatches() {
		return strict.Transact(h, r)
	}
	if w.chance(5) {
		w.after(w.upTo(100*time.Millisecond), func() { h.hasLeft = true })
	}
	return strict.TransactInQueue(h, r, false)
}

// AwaitKeys lets all requests contend, unless the run has queues.
func (h *transactionHost) AwaitKeys(keys []replica.Key) (end func(), isInTime bool) {
	if !h.m.w.hasBatches() {
		return func() {}, true
	}
	writers, _ := h.Queues()
	p, until := &strict.Place{Keys: keys}, strict.StartBy(h.Now(), h.deadline)
	if writers.Await(p, func(queue.Status) time.Time { return until }) == queue.Left {
		return func() {}, false
	}
	return func() { writers.End(p, nil, nil) }, !h.hasLeft
}

func (h *transactionHost) Queues() (writers, readers strict.Queue) {
	return blockingQueue{h, &h.queues.writers}, blockingQueue{h, &h.queues.readers}
}

func (h *transactionHost) Deadline() time.Time { return h.deadline }

func (h *transactionHost) HasLeft() bool { return h.hasLeft }

func (h *transactionHost) Detached(deadline time.Time) (_ strict.Member, cancel func()) {
	detached := *h
	detached.deadline = deadline
	detached.hasLeft = false
	return &detached, func() {}
}

func (h *transactionHost) CountShared(transactions int) {
	if transactions > 1 {
		h.m.reach("transaction: read that answered several")
	}
}

// blockingQueue stands in for turns.Queues, with the coroutine of one request.
type blockingQueue struct {
	h     *transactionHost
	queue *queue.Queue[replica.Key, *strict.Queued]
}

func (q blockingQueue) Await(p *strict.Place, deadline func(queue.Status) time.Time) queue.Status {
	h := q.h
	if p.Status() == queue.New {
		p.Notify = func() {}
		q.queue.Join(p)
	}
	for p.Status() == queue.Waiting || p.Status() == queue.Following {
		left := deadline(p.Status()).Sub(h.Now())
		isAlive := left > 0 && h.process.Await(func(done func()) {
			h.m.later(left, done)
			p.Notify = func() {
				if h.queues == h.m.queues { // otherwise the member's process has ended
					h.m.later(0, done)
				}
			}
		})
		if !isAlive {
			h.m.reach("transaction: left its queue")
			q.queue.Leave(p)
		}
	}
	return p.Status()
}

func (q blockingQueue) InUse(keys []replica.Key) int { return q.queue.InUse(keys) }

func (q blockingQueue) End(leader *strict.Place, alone, again []*strict.Place) {
	if len(again) > 0 {
		q.h.m.reach("transaction: put back to share again")
	}
	q.queue.End(leader, alone, again)
}
