package coordinator

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/internal/convoy"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/executor"
)

// voyage drives one convoy.Convoy. A member that has not answered after read_after counts as slow, and its keys are read alone.
type voyage struct {
	c           *Coordinator
	reads       []*strictRead // by the convoy's indexes
	ended       func(n int)   // may be nil
	began       time.Time
	appointment schedule.Appointment

	mu struct {
		sync.Mutex
		convoy *convoy.Convoy
		// heard has the outcome of each leg, and awaited counts those that are missing.
		heard   []heard
		awaited int
	}
}

// heard is the outcome of a leg, as a trace shows it.
type heard struct {
	at    time.Time     // zero while the leg is awaited
	event replica.Event // nil if the leg is overdue
	spent replica.Spent
}

// beginConvoy begins a convoy of reads that differ only in their keys and deadlines. It returns those that have to go alone.
func (c *Coordinator) beginConvoy(agreed *state.State, t replica.BucketType, now time.Time, reads []*strictRead, ended func(int)) (alone []*strictRead) {
	cv := convoy.New(convoy.Config{
		Self: c.self, Ring: agreed.Ring, Type: t, Majority: reads[0].majority, BytesMax: reads[0].readBytesMax,
		Reach: func(id ring.MemberID) (time.Duration, bool) {
			return c.latency.of(now, id).mean, c.Up(id) && c.peers.TakesReads(id)
		},
	}, len(reads))
	v := &voyage{c: c, reads: reads[:0], ended: ended, began: now}
	overdue, deadline := now.Add(agreed.Settings.ReadAfter), now
	for _, r := range reads {
		// A straggler needs time for its own read, in which it may wait for a slow owner once more.
		if r.deadline.Sub(overdue) <= agreed.Settings.ReadAfter || !cv.Add(r.key) {
			alone = append(alone, r)
			continue
		}
		if v.reads = append(v.reads, r); r.deadline.After(deadline) {
			deadline = r.deadline
		}
	}
	if len(v.reads) == 0 {
		return alone
	}
	c.metrics.SharedReads.Add(int64(len(v.reads)))
	v.mu.convoy, v.mu.heard, v.mu.awaited = cv, make([]heard, len(cv.Legs)), len(cv.Legs)
	c.schedule.Set(&v.appointment, v, now, overdue)
	for i := len(cv.Legs) - 1; i >= 0; i-- { // the own vnodes are usually the first leg, and have the shortest way
		leg := &cv.Legs[i]
		env := replica.Envelope{From: c.self, To: leg.To, Epoch: agreed.Ring.Epoch(), Deadline: deadline, Message: leg.Message}
		c.askFor(v, env, uint32(i))
	}
	return alone
}

// step implements stepper.
func (v *voyage) step(e replica.Event, spent replica.Spent) {
	switch outcome := e.(type) {
	case replica.Answer:
		v.take(int(outcome.Seq), outcome.Message, heard{clock.Now(), e, spent})
	case replica.Lost:
		v.take(int(outcome.Seq), nil, heard{clock.Now(), e, spent})
	}
}

// Wake implements schedule.Sleeper. It gives up the legs that are overdue.
func (v *voyage) Wake() {
	var overdue []int
	now := clock.Now()
	v.mu.Lock()
	for i, h := range v.mu.heard {
		if h.at.IsZero() {
			overdue = append(overdue, i)
			v.c.latency.overdue(now, v.mu.convoy.Legs[i].To) // before any straggler chooses its owners
		}
	}
	v.mu.Unlock()
	for _, leg := range overdue {
		v.take(leg, nil, heard{at: now})
	}
}

// take passes the first outcome of a leg to the convoy, and goes on with the reads that leave it.
func (v *voyage) take(leg int, answer replica.Message, h heard) {
	reached := v.c.time.Now().Earliest.UnixMilli()
	v.mu.Lock()
	if !v.mu.heard[leg].at.IsZero() {
		v.mu.Unlock()
		return
	}
	v.mu.heard[leg] = h
	if v.mu.awaited--; v.mu.awaited == 0 {
		v.c.schedule.Remove(&v.appointment)
	}
	outcomes := v.mu.convoy.Take(leg, answer, reached)
	timelines := make([]*tracing.Timeline, len(outcomes))
	for i := range outcomes {
		timelines[i] = v.timelineLocked(outcomes[i].Key)
	}
	v.mu.Unlock()

	if v.ended != nil && len(outcomes) > 0 {
		v.ended(len(outcomes))
	}
	for i := range outcomes {
		o, l := &outcomes[i], timelines[i]
		r := v.reads[o.Key]
		v.reads[o.Key] = nil // a slow member must not keep the request in memory
		if o.IsStraggler {
			v.c.metrics.Stragglers.Inc()
			v.c.readAlone(r, l)
			continue
		}
		l.Decided(h.at, nil)
		l.End(h.at)
		r.done(v.c.time.checked(o.Result, nil))
	}
}

// timelineLocked returns the timeline of a read so far. It shows the convoy's messages as if they were the read's own.
func (v *voyage) timelineLocked(key int) *tracing.Timeline {
	partition, legs := v.mu.convoy.Route(key)
	l := v.c.beginTimeline(v.began, &v.reads[key].waiter, partition)
	for _, i := range legs {
		h := &v.mu.heard[i]
		l.Sent(v.began, replica.Send{Seq: uint32(i), To: v.mu.convoy.Legs[i].To, Message: anyRead})
		l.Heard(h.at, h.event, h.spent)
	}
	return l
}

var anyRead replica.Message = replica.Read{}

// readMany passes each key of m to its vnode, and replies when all have answered. The vnodes check the epoch and their roles, as
// for any read. env is the envelope in which m arrived.
func (c *Coordinator) readMany(env replica.Envelope, m replica.Reads, reply executor.Reply) {
	reports, awaited := make([]replica.KeyReport, len(m.Keys)), new(atomic.Int32)
	awaited.Store(int32(len(m.Keys)))
	id := env.ID
	take := func(answer replica.Envelope) {
		if reports[answer.ID] = convoy.ReportOf(&m, answer.Message); awaited.Add(-1) == 0 {
			answer.ID, answer.Message = id, replica.ReadsAnswer{Reports: reports}
			reply(answer)
		}
	}
	for i := range m.Keys {
		env.ID, env.Partition, env.Message = uint64(i), m.Keys[i].Partition, convoy.ReadOf(&m, i)
		c.AskLocal(env, take)
	}
}
