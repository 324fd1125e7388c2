package coordinator

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/internal/feature/readbatch"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/executor"
)

// batchDriver sends the requests of one readbatch.Batch, and handles their answers. A member that has
// not answered within read_after counts as slow, and its keys are read individually. So are
// those of a stalled member, if the budget of hedges allows it.
type batchDriver struct {
	c           *Coordinator
	reads       []*strictRead // indexed like the keys of the batch
	ended       func(n int)   // may be nil
	began       time.Time
	appointment schedule.Appointment
	// overdue is when read_after has passed. Until then, the driver looks for stalled members every checkEvery.
	overdue    time.Time
	checkEvery time.Duration
	// ring, n and majority say which other owners could answer.
	ring        *ring.Ring
	n, majority int

	mu struct {
		sync.Mutex
		batch *readbatch.Batch
		// heard holds the outcome of the request to each member. The field awaited counts the requests that
		// have no outcome yet.
		heard   []requestOutcome
		awaited int
	}
}

// requestOutcome is the outcome of a read batch's request to one member. It is kept for tracing.
type requestOutcome struct {
	at    time.Time     // zero while the request is in flight
	event replica.Event // nil if the request is overdue
	spent replica.Spent
}

// beginBatch starts a batch of reads that differ only in their keys and deadlines. It returns the
// reads that must be sent individually.
func (c *Coordinator) beginBatch(
	clusterState *state.State, t replica.BucketType, now time.Time, reads []*strictRead, ended func(int),
) (alone []*strictRead) {
	batch := readbatch.New(readbatch.Config{
		Self: c.self, Ring: clusterState.Ring, Type: t, Majority: reads[0].majority, BytesMax: reads[0].readBytesMax,
		Reach: func(id ring.MemberID) (time.Duration, bool) {
			latency := c.latency.of(now, id)
			return latency.forReads(now, batchRead), c.Up(id)
		},
	}, len(reads))
	d := &batchDriver{c: c, reads: reads[:0], ended: ended, began: now, ring: clusterState.Ring, n: t.N, majority: reads[0].majority}
	overdue, deadline := now.Add(clusterState.Settings.ReadAfter), now
	for _, r := range reads {
		// If the batch fails to read a key, enough time must remain for an individual read, which may wait
		// for a slow owner again.
		if r.deadline.Sub(overdue) <= clusterState.Settings.ReadAfter || !batch.Add(r.key) {
			alone = append(alone, r)
			continue
		}
		d.reads = append(d.reads, r)
		if r.deadline.After(deadline) {
			deadline = r.deadline
		}
	}
	if len(d.reads) == 0 {
		return alone
	}
	c.metrics.SharedReads.Add(int64(len(d.reads)))
	d.mu.batch = batch
	d.mu.heard = make([]requestOutcome, len(batch.Requests))
	d.mu.awaited = len(batch.Requests)
	d.overdue = overdue
	for i := range batch.Requests {
		latency := c.latency.of(now, batch.Requests[i].To)
		d.checkEvery = max(d.checkEvery, latency.stallAfter(batchRead))
	}
	d.scheduleCheck(now)
	for i := len(batch.Requests) - 1; i >= 0; i-- {
		// Send in reverse order: the first request is usually local and thus the fastest, so it can start
		// last.
		request := &batch.Requests[i]
		env := replica.Envelope{
			From:     c.self,
			To:       request.To,
			Epoch:    clusterState.Ring.Epoch(),
			Deadline: deadline,
			Message:  request.Message,
		}
		c.askFor(d, env, uint32(i))
	}
	return alone
}

// step implements answerReceiver.
func (d *batchDriver) step(e replica.Event, spent replica.Spent) {
	switch outcome := e.(type) {
	case replica.Answer:
		d.take(int(outcome.Seq), outcome.Message, requestOutcome{clock.Now(), e, spent})
	case replica.Lost:
		d.take(int(outcome.Seq), nil, requestOutcome{clock.Now(), e, spent})
	}
}

func (d *batchDriver) scheduleCheck(now time.Time) {
	d.c.schedule.Set(&d.appointment, d, now, now.Add(min(d.checkEvery, d.overdue.Sub(now))))
}

func (d *batchDriver) isStalled(now time.Time, id ring.MemberID) bool {
	latency := d.c.latency.of(now, id)
	return latency.isStalled(now, batchRead)
}

// hasOtherMajority reports whether a key of the request can be read without the stalled members.
func (d *batchDriver) hasOtherMajority(now time.Time, request *readbatch.Request) bool {
	return slices.ContainsFunc(request.Message.Keys, func(k replica.KeyRead) bool {
		responsive := 0
		for _, id := range d.ring.FirstOwners(k.Partition, d.n) {
			if id == d.c.self || d.c.Up(id) && !d.isStalled(now, id) {
				responsive++
			}
		}
		return responsive >= d.majority
	})
}

// Wake implements schedule.Sleeper. It gives up on the requests that are overdue, or whose members are stalled.
func (d *batchDriver) Wake() {
	var abandoned []int
	now := clock.Now()
	d.mu.Lock()
	for i, result := range d.mu.heard {
		request := &d.mu.batch.Requests[i]
		switch {
		case !result.at.IsZero():
		case !now.Before(d.overdue):
			abandoned = append(abandoned, i)
			// Mark the member as slow before the individual reads choose their owners.
			d.c.latency.overdue(now, request.To)
		case d.isStalled(now, request.To) && d.c.hedges.has() && d.hasOtherMajority(now, request):
			abandoned = append(abandoned, i)
			d.c.hedges.take(len(request.Message.Keys))
			d.c.metrics.HedgedReads.Add(int64(len(request.Message.Keys)))
		}
	}
	if d.mu.awaited > len(abandoned) {
		d.scheduleCheck(now)
	}
	d.mu.Unlock()
	for _, request := range abandoned {
		d.take(request, nil, requestOutcome{at: now})
	}
}

// take passes the outcome of a request to the batch, unless the request already has one. It then
// answers or retries each read that the batch has finished with.
func (d *batchDriver) take(request int, answer replica.Message, result requestOutcome) {
	reached := d.c.time.Now().Earliest.UnixMilli()
	d.mu.Lock()
	if !d.mu.heard[request].at.IsZero() {
		d.mu.Unlock()
		return
	}
	d.mu.heard[request] = result
	d.mu.awaited--
	if d.mu.awaited == 0 {
		d.c.schedule.Remove(&d.appointment)
	}
	outcomes := d.mu.batch.Take(request, answer, reached)
	timelines := make([]*tracing.Timeline, len(outcomes))
	for i := range outcomes {
		timelines[i] = d.timelineLocked(outcomes[i].Key)
	}
	d.mu.Unlock()

	if d.ended != nil && len(outcomes) > 0 {
		d.ended(len(outcomes))
	}
	for i := range outcomes {
		o, l := &outcomes[i], timelines[i]
		r := d.reads[o.Key]
		d.reads[o.Key] = nil // a slow member must not keep the request in memory
		if o.IsStraggler {
			d.c.metrics.Stragglers.Inc()
			d.c.readUnbatched(r, l)
			continue
		}
		l.Decided(result.at, nil)
		l.End(result.at)
		r.done(d.c.time.checked(o.Result, nil))
	}
}

// timelineLocked returns the trace timeline of one read so far. It shows the batch's messages as if
// that read had sent them.
func (d *batchDriver) timelineLocked(key int) *tracing.Timeline {
	partition, requests := d.mu.batch.Route(key)
	l := d.c.beginTimeline(d.began, &d.reads[key].waiter, partition)
	for _, i := range requests {
		result := &d.mu.heard[i]
		l.Sent(d.began, replica.Send{Seq: uint32(i), To: d.mu.batch.Requests[i].To, Message: anyRead})
		l.Heard(result.at, result.event, result.spent)
	}
	return l
}

var anyRead replica.Message = replica.Read{}

// readMany passes each key of m to its vnode, and replies when all have answered. The vnodes check
// the ring epoch and their ownership, as for any read. env is the envelope in which m arrived.
func (c *Coordinator) readMany(env replica.Envelope, m replica.Reads, reply executor.Reply) {
	reports := make([]replica.KeyReport, len(m.Keys))
	awaited := new(atomic.Int32)
	awaited.Store(int32(len(m.Keys)))
	id := env.ID
	take := func(answer replica.Envelope) {
		reports[answer.ID] = readbatch.ReportOf(&m, answer.Message)
		if awaited.Add(-1) == 0 {
			answer.ID = id
			answer.Message = replica.ReadsAnswer{Reports: reports}
			reply(answer)
		}
	}
	for i := range m.Keys {
		env.ID = uint64(i)
		env.Partition = m.Keys[i].Partition
		env.Message = readbatch.ReadOf(&m, i)
		c.AskLocal(env, take)
	}
}
