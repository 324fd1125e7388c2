package pacing

import (
	"context"
	"sync/atomic"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/replica"
)

// Size is how much a request or a page has read or written.
type Size struct {
	Records, Bytes int
	// Writes counts the keys that a page has changed. Each costs as much as a request.
	Writes int
}

// Work returns the cost of a request or a page of this size.
func (s Size) Work() int { return max(admission.Work(s.Records, s.Bytes), s.Writes) }

// NamedWork is like Work, for a request that names its keys. Each of them counts as a request.
func (s Size) NamedWork() int { return max(s.Work(), s.Records) }

// Recorder receives the work and the bytes of a request or a page in the bucket of t, for the metrics.
type Recorder func(ctx context.Context, t admission.Ticket, work, bytes int)

// Pacer paces the requests of one member. It is safe for concurrent use.
type Pacer struct {
	record   Recorder
	limits   atomic.Pointer[limitSet]
	refused  [admission.Classes][admission.Verdicts]atomic.Uint64
	refusals refusalCounter
	leases   leaseAllowance

	// window bounds the work of one tenant's scans and large writes in flight, at the highest level of congestion.
	window  int
	tenants [admission.Tenants]atomic.Pointer[tenantState]
	sharing sharingDetector

	congestion congestionLevel
}

// New returns a Pacer without rate limits, for a member with the given number of cores.
func New(cores int, record Recorder) *Pacer {
	p := &Pacer{record: record, window: cores * workPerCore}
	p.limits.Store(new(limitSet))
	return p
}

// Discard is a Recorder that does nothing.
func Discard(context.Context, admission.Ticket, int, int) {}

// Record passes the work of a request that Arrive has charged to the Recorder.
func (p *Pacer) Record(ctx context.Context, t admission.Ticket, size Size) {
	p.record(ctx, t, size.NamedWork(), size.Bytes)
}

// Arrive charges a new request to the rate limits of its user and its bucket types. It returns a
// refusal if one of them is used up. Without limits, it takes no lock.
func (p *Pacer) Arrive(t admission.Ticket) *replica.Error {
	if !t.IsInternal { // services poll their timers all the time, and are no neighbour for that
		p.sharing.see(t.Tenant)
	}
	limits := p.limits.Load()
	user, bucketType := limits.users[t.User], limits.typesFor(t)[t.BucketType]
	if user == nil && bucketType == nil && len(t.OtherTypes) == 0 || t.PaysLater || t.IsRateExempt {
		return nil
	}
	if t.Lease != "" && p.AllowLease(t) {
		p.ChargeLease(t)
		return nil
	}
	return p.takeAll(t)
}

// turnCost is what a turn of background work counts as: about the requests of a timer or a message.
const turnCost = 3

// AwaitTurn waits until the rate of a bucket type allows a piece of background work, whose own requests
// are then exempt. The sources of such work take turns, whatever their backlogs. There must be only few
// of them. AwaitTurn returns a refusal if ctx ends first.
func (p *Pacer) AwaitTurn(ctx context.Context, bucketType, source string) *replica.Error {
	l := p.limits.Load().background[bucketType]
	if l == nil {
		return nil
	}
	stored, _ := l.nextOfSource.LoadOrStore(source, make(chan struct{}, 1))
	next := stored.(chan struct{})
	select {
	case next <- struct{}{}:
		defer func() { <-next }()
		if _, ok := l.awaitPage(ctx, Resumable, 1+turnCost); ok { // the first unit of a page is free
			return nil
		}
	case <-ctx.Done():
	}
	return p.refuse(admission.Ticket{BucketType: bucketType}, admission.RefusedRate, 0)
}

// HasRate reports whether the user or the bucket type of t has a rate limit.
func (p *Pacer) HasRate(t admission.Ticket) bool {
	user, bucketType := p.limitsOf(t)
	return user != nil || bucketType != nil
}

// CanAfford reports whether the user's rate can pay for t now, without a debt.
func (p *Pacer) CanAfford(t admission.Ticket) bool {
	user, _ := p.limitsOf(t)
	return user.covers(t.Work)
}

// AllowLease reports whether the request t for a lease may pass the rates, and counts it if so.
func (p *Pacer) AllowLease(t admission.Ticket) bool { return p.leases.take(t) }

// ChargeLease charges the user for a request that AllowLease has allowed.
func (p *Pacer) ChargeLease(t admission.Ticket) {
	user, _ := p.limitsOf(t)
	// A debt would let many leases shut out all other requests, and at a type those of other users too.
	user.take(t.Work)
}

// takeAll charges t to all its rates, or to none. A request_rate ignores the size of a request.
func (p *Pacer) takeAll(t admission.Ticket) *replica.Error {
	limits := p.limits.Load()
	user := limits.users[t.User]
	typeLimits := limits.typesFor(t)
	types := append([]string{t.BucketType}, t.OtherTypes...)
	taken := 0
	for taken < len(types) && typeLimits[types[taken]].take(1) {
		taken++
	}
	verdict := admission.RefusedUserRate
	if taken < len(types) {
		verdict = admission.RefusedRate
		t.BucketType = types[taken]
	} else if user.take(t.Work) {
		return nil
	}
	for _, name := range types[:taken] {
		typeLimits[name].charge(-1)
	}
	retryAfter := user.retryAfter(t.Work)
	for _, name := range types[taken:] {
		retryAfter = max(retryAfter, typeLimits[name].retryAfter(1))
	}
	return p.refuse(t, verdict, retryAfter)
}

// ChargeBytes charges the user for bytes that t.Work did not include, such as those of an answer.
func (p *Pacer) ChargeBytes(t admission.Ticket, bytes int) {
	if more := admission.Work(0, bytes) - 1; more > 0 {
		user, _ := p.limitsOf(t)
		user.charge(more)
	}
}

// Refund gives the user back a part of the work that Arrive has charged for t.
func (p *Pacer) Refund(t admission.Ticket, work int) {
	user, _ := p.limitsOf(t)
	user.charge(-work)
}

// Spend charges and records a request that uses no stored key, such as a call of a service. It
// returns a refusal if the user's rate is used up.
func (p *Pacer) Spend(ctx context.Context, t admission.Ticket, size Size) *replica.Error {
	if t.User != "" || t.Bucket != "" { // an anonymous publisher may be any of the tenants
		p.sharing.see(t.Tenant)
	}
	user, _ := p.limitsOf(t)
	if !user.take(size.Work()) {
		return p.refuse(t, admission.RefusedUserRate, user.retryAfter(size.Work()))
	}
	p.record(ctx, t, size.Work(), size.Bytes)
	return nil
}
