package coordinator

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// Admitter decides whether a request begins, waits or is refused. It does so for requests of
// clients, and for writes that other members forward. The rules are in package admission. The
// admitter measures the load that the rules need, and tells each request the decision.
type Admitter struct {
	pacer   *pacing.Pacer
	metrics *metrics.Set
	// verdicts counts the decisions. lag is the recent queueing delay in this member, as a time.Duration.
	verdicts [admission.Classes][admission.Verdicts]atomic.Uint64
	lag      atomic.Int64
	// full says whether requests had to wait, or were refused, when the load was last measured.
	full atomic.Bool
	// arrived is signalled whenever a request arrives. It wakes awaitRequests.
	arrived chan struct{} // buffered, with capacity 1

	mu struct {
		sync.Mutex
		gate *admission.Gate[request.Applicant] // holds the waiting requests, and counts the requests in flight
	}
}

const (
	// lagEvery is the time between two measurements of the queueing delay.
	lagEvery = 10 * time.Millisecond
	// measureEvery is the time between two adjustments of the limit of requests in flight. It is
	// short, so that only few requests can pile up before the limit falls.
	measureEvery = 50 * time.Millisecond
)

// NewAdmitter returns a new Admitter. Its concurrency limit adapts to the load only while Run is
// running.
func NewAdmitter(c admission.Config, pacer *pacing.Pacer, set *metrics.Set) *Admitter {
	a := &Admitter{pacer: pacer, metrics: set, arrived: make(chan struct{}, 1)}
	a.mu.gate = admission.NewGate[request.Applicant](c)
	return a
}

// Pacer returns the pacer whose rate limits the admitter applies.
func (a *Admitter) Pacer() *pacing.Pacer { return a.pacer }

func (a *Admitter) load() admission.Load {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mu.gate.Load()
}

// Read returns the admitter's load and its counts of decisions, for the monitor.
func (a *Admitter) Read() reading.Admission {
	a.mu.Lock()
	out := reading.Admission{Load: a.mu.gate.Load(), SoftLimit: a.mu.gate.SoftLimit(clock.Now()), Lag: a.QueueDelay()}
	a.mu.Unlock()
	for c := range admission.Classes {
		for v := range admission.Verdicts {
			out.Verdicts[c][v] = a.verdicts[c][v].Load() + a.pacer.Refused(c, v)
		}
	}
	return out
}

// QueueDelay returns the recent queueing delay in this member, or 0 if the member has no requests.
func (a *Admitter) QueueDelay() time.Duration { return time.Duration(a.lag.Load()) }

// JobLimit returns admission.Gate.JobLimit.
func (a *Admitter) JobLimit() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mu.gate.JobLimit()
}

// IsFull reports whether requests had to wait, or were refused, when the load was last measured.
func (a *Admitter) IsFull() bool { return a.full.Load() }

// Admit implements request.Admission.
func (a *Admitter) Admit(t admission.Ticket, r request.Applicant) {
	if refusal := a.pacer.Arrive(t); refusal != nil {
		r.Refuse(refusal)
		return
	}
	a.AdmitWithoutRate(t, r)
}

// AdmitWithoutRate is like Admit, but ignores the rate limits. It is for writes
// that another member forwards, because that member has already applied them.
func (a *Admitter) AdmitWithoutRate(t admission.Ticket, r request.Applicant) {
	a.mu.Lock()
	verdict := a.mu.gate.Arrive(clock.Now(), t, r)
	retryAfter := a.mu.gate.RetryAfter()
	hasDisplaced := a.mu.gate.IsOverfull(t.Class)
	a.mu.Unlock()
	a.signalArrival()
	if verdict != admission.Waits {
		a.announce(r, t.Class, verdict, 0, retryAfter)
	} else if hasDisplaced {
		a.next()
	}
}

// RecordMessage records that another member has sent m to a local vnode. Such messages bypass
// admission control. If m is part of a client request, the admitter keeps measuring the queueing
// delay, even if this member has no clients of its own.
func (a *Admitter) RecordMessage(m replica.Message) {
	if isRequest(m) {
		a.signalArrival()
	}
}

func (a *Admitter) signalArrival() {
	select {
	case a.arrived <- struct{}{}:
	default:
	}
}

// Leave implements request.Admission.
func (a *Admitter) Leave(c admission.Class, t admission.Tenant) {
	a.mu.Lock()
	a.mu.gate.Leave(c, t)
	a.mu.Unlock()
	a.next()
}

// Hold keeps a request counted as in flight after its client got an answer. The caller has to call
// Leave one more time, when the work has ended.
func (a *Admitter) Hold(c admission.Class, t admission.Tenant) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.gate.Hold(c, t)
}

// next begins or refuses each waiting request whose wait is over.
func (a *Admitter) next() {
	for {
		a.mu.Lock()
		s, ok := a.mu.gate.Next(clock.Now())
		retryAfter := a.mu.gate.RetryAfter()
		a.mu.Unlock()
		if !ok {
			return
		}
		a.announce(s.Request, s.Class, s.Verdict, s.Waited, retryAfter)
	}
}

// announce counts the verdict v for the metrics, and then begins or refuses the request r.
func (a *Admitter) announce(
	r request.Applicant, c admission.Class, v admission.Verdict, waited, retryAfter time.Duration,
) {
	a.verdicts[c][v].Add(1)
	if waited > 0 {
		a.metrics.ObserveWait(c, waited)
	}
	if v == admission.Begins {
		r.Begin()
		return
	}
	r.Refuse(&replica.Error{Kind: replica.KindOverloaded, Message: refusals[v], RetryAfter: retryAfter})
}

// refusals has the message for each reason to refuse a request. The texts are constant, so that
// refusals cost little under load.
var refusals = [admission.Verdicts]string{
	admission.RefusedFull: "the member has more requests than it can answer in time, and too many wait",
	admission.RefusedWait: "the member has more requests than it can answer in time",
}

// Follow updates the rate limits of users and bucket types from a new cluster state.
func (a *Admitter) Follow(clusterState *state.State) {
	users := make(map[string]int)
	for name, u := range clusterState.AccountSet().Users {
		users[name] = int(u.WorkRate)
	}
	bucketTypes := make(map[string]int)
	for name, t := range clusterState.BucketTypes {
		bucketTypes[name] = t.RequestRate
	}
	a.pacer.SetRates(users, bucketTypes)
}

// Run measures the queueing delay and adjusts the concurrency limit accordingly, until ctx ends.
// For each measurement it calls ask(), which must send a probe through the member's queues, as
// [Coordinator.ProbeQueues] does.
func (a *Admitter) Run(ctx context.Context, ask func(done func())) {
	l := &queueDelayMeter{ask: ask}
	measured := clock.Now()
	due := measured.Add(lagEvery)
	timer := time.NewTimer(lagEvery)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		now := clock.Now()
		l.startProbe(now, max(now.Sub(due), 0))
		if now.Sub(measured) >= measureEvery {
			measured = now
			a.measure(l.take(now))
			if a.awaitRequests(ctx) {
				now = clock.Now()
				measured = now
			}
		}
		next := lagEvery
		if a.load().Idle() {
			next = measureEvery // members that have nothing to do wake up less often
		}
		due = now.Add(next)
		timer.Reset(next)
	}
}

// awaitRequests lets an idle admitter sleep: if no request has arrived since the last call, it
// waits for the next one. It reports whether it has waited.
func (a *Admitter) awaitRequests(ctx context.Context) bool {
	select {
	case <-a.arrived:
		return false
	default:
	}
	if !a.load().Idle() || a.full.Load() {
		return false
	}
	a.lag.Store(0) // the member is idle, so there is no queueing delay
	select {
	case <-a.arrived:
	case <-ctx.Done():
	}
	return true
}

// measure adjusts the limit of requests in flight. The argument delay is the average queueing delay
// since the last call.
func (a *Admitter) measure(delay time.Duration) {
	a.lag.Store(int64(delay))
	a.pacer.Measure(delay)
	a.mu.Lock()
	a.full.Store(a.mu.gate.Load().Full())
	a.mu.gate.Measure(delay)
	a.mu.Unlock()
	a.next()
}
