package member

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/member/observe"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/request/listing"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

var (
	_ admin.Backend         = (*Member)(nil)
	_ request.Member        = (*Member)(nil)
	_ request.NewKeysWriter = (*Member)(nil)
	_ listing.RangeReader   = (*Member)(nil)
	_ request.Transactor    = (*Member)(nil)
	_ request.Dropper       = (*Member)(nil)
)

// Get implements request.Member.
func (m *Member) Get(ctx context.Context, g replica.Get) (quorum.Result, error) {
	return coordinator.Await(func(done func(quorum.Result, error)) { m.BeginGet(ctx, g, done) })
}

// getUncounted is like Get, but does not record the read in the request metrics.
func (m *Member) getUncounted(ctx context.Context, g replica.Get) (quorum.Result, error) {
	c, leave, err := m.enter()
	if err != nil {
		return quorum.Result{}, err
	}
	defer leave()
	return c.Get(ctx, g)
}

// Write implements request.Member.
func (m *Member) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	return coordinator.Await(func(done func(quorum.Result, error)) { m.BeginWrite(ctx, w, done) })
}

// BeginGet implements request.Member.
func (m *Member) BeginGet(ctx context.Context, g replica.Get, done func(quorum.Result, error)) {
	c, leave, err := m.enter()
	if err != nil {
		done(quorum.Result{}, err)
		return
	}
	c.BeginGet(ctx, g, m.observer.Completion(observe.NewRead(ctx, metrics.Get, g.Key), leave, done))
}

// BeginWrite implements request.Member.
func (m *Member) BeginWrite(ctx context.Context, w replica.Write, done func(quorum.Result, error)) {
	c, leave, err := m.enter()
	if err != nil {
		done(quorum.Result{}, err)
		return
	}
	c.BeginWrite(ctx, w, false, m.observer.Completion(observe.NewWrite(ctx, &w), leave, done))
}

// Transact implements request.Transactor.
func (m *Member) Transact(ctx context.Context, r *strict.Request) (strict.Result, error) {
	c, leave, err := m.enter()
	if err != nil {
		return strict.Result{}, err
	}
	defer leave()
	began := clock.Now()
	var result strict.Result
	if m.core.Hold().IsHeld() {
		// A backup reads each key of a joint write again. So the transactions that it does not pause, such
		// as those on one key, would keep it from ending.
		result, err = c.TransactWithLocks(ctx, r)
	} else {
		result, err = c.Transact(ctx, r, false)
	}
	m.observer.RecordTransaction(ctx, r, result, time.Since(began), err)
	return result, err
}

// SendThen implements request.Member.
func (m *Member) SendThen(ctx context.Context, w replica.Write, ended func()) error {
	c, leave, err := m.enter()
	if err != nil {
		return err
	}
	if _, err := c.WithOwners(m.ctx, m.node.State()); err != nil {
		leave()
		return err
	}
	select {
	case m.unawaited <- struct{}{}:
	default:
		leave()
		e := replica.Errorf(replica.KindOverloaded,
			"can't accept the write: the limit of %d fire-and-forget writes in flight is reached", cap(m.unawaited))
		e.RetryAfter = time.Second
		return e
	}
	tenant := request.TenantOf(ctx, w.Key)
	m.admitter.Hold(admission.Write, tenant)
	w.AtMostOnce = true
	go func() { // Member.Close waits until this goroutine has called leave()
		defer leave()
		defer m.admitter.Leave(admission.Write, tenant)
		defer ended()
		o := observe.NewWrite(context.WithoutCancel(ctx), &w)
		r, err := c.Write(request.WithArrival(m.ctx, request.ArrivalOf(ctx)), w, false)
		m.observer.Record(o, &r, err)
		<-m.unawaited
	}()
	return nil
}

// unawaitedMax limits the fire-and-forget writes (see SendThen) in flight. A busy member receives
// about that many in a second.
const unawaitedMax = 4096

// List implements request.Member.
func (m *Member) List(
	ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options,
) (quorum.List, error) {
	c, leave, err := m.enter()
	if err != nil {
		return quorum.List{}, err
	}
	defer leave()
	began := clock.Now()
	r, err := c.List(ctx, p, ask, o)
	m.observer.Count(ctx, metrics.List, time.Since(began), err)
	return r, err
}

// Parts implements request.Member.
func (m *Member) Parts(ctx context.Context, ask replica.Parts, o replica.Options) (quorum.Parts, error) {
	c, leave, err := m.enter()
	if err != nil {
		return quorum.Parts{}, err
	}
	defer leave()
	read := observe.NewRead(ctx, metrics.Parts, ask.Key)
	r, err := c.Parts(ctx, ask, o)
	m.observer.Record(read, &quorum.Result{Parts: r}, err)
	return r, err
}

// PutNewKeys implements request.NewKeysWriter. In the metrics, each put counts as one request,
// unless it was skipped.
func (m *Member) PutNewKeys(ctx context.Context, writes []replica.Write) ([]replica.WriteResult, error) {
	c, leave, err := m.enter()
	if err != nil {
		return nil, err
	}
	defer leave()
	began := clock.Now()
	r, err := c.PutNewKeys(ctx, writes)
	for i := range writes {
		if w := &writes[i]; err != nil || !r.Written[i].Context.Empty() {
			m.observer.Record(observe.Request{
				Context: ctx,
				Op:      metrics.Put,
				Key:     w.Key,
				Bytes:   len(w.Value),
				Began:   began,
			}, new(quorum.Result), err)
		}
	}
	return r.Written, err
}

// ScanRange implements listing.RangeReader.
func (m *Member) ScanRange(ctx context.Context, ask replica.MemberScan, o replica.Options) (quorum.Parts, error) {
	c, leave, err := m.enter()
	if err != nil {
		return quorum.Parts{}, err
	}
	defer leave()
	began := clock.Now()
	r, err := c.ScanRange(ctx, ask, o)
	m.observer.Count(ctx, metrics.List, time.Since(began), err)
	return r.Parts, err
}

// ReadRanges implements listing.RangeReader.
func (m *Member) ReadRanges(
	ctx context.Context, partitions []ring.PartitionID, ask replica.Range, o replica.Options,
) ([]quorum.Parts, error) {
	c, leave, err := m.enter()
	if err != nil {
		return nil, err
	}
	defer leave()
	began := clock.Now()
	r, err := c.ReadRanges(ctx, partitions, ask, o)
	m.observer.Count(ctx, metrics.List, time.Since(began), err)
	return r.Ranges, err
}

// Scan implements request.Member.
func (m *Member) Scan(
	ctx context.Context, p ring.PartitionID, ask replica.Parts, o replica.Options,
) (quorum.Parts, error) {
	c, leave, err := m.enter()
	if err != nil {
		return quorum.Parts{}, err
	}
	defer leave()
	return c.Scan(ctx, p, ask, o)
}

// Inspect implements admin.Backend.
func (m *Member) Inspect(ctx context.Context, k replica.Key) ([]reports.Copy, error) {
	c, leave, err := m.enter()
	if err != nil {
		return nil, err
	}
	defer leave()
	return c.Inspect(ctx, k)
}

// InspectEntries implements admin.Backend.
func (m *Member) InspectEntries(ctx context.Context, k replica.Key) ([]reports.Copy, error) {
	c, leave, err := m.enter()
	if err != nil {
		return nil, err
	}
	defer leave()
	return c.InspectEntries(ctx, k)
}

// HasLosers implements admin.Backend.
func (m *Member) HasLosers(ctx context.Context, bucketType string) (bool, error) {
	c, leave, err := m.enter()
	if err != nil {
		return false, err
	}
	defer leave()
	return c.HasLosers(ctx, bucketType)
}

// BucketType implements admin.Backend.
func (m *Member) BucketType(ctx context.Context, name string) (replica.BucketType, error) {
	c, leave, err := m.enter()
	if err != nil {
		return replica.BucketType{}, err
	}
	defer leave()
	t, _, err := c.BucketType(ctx, name)
	return t, err
}

// Call implements request.Member.
func (m *Member) Call(ctx context.Context, call replica.Call) (replica.CallAnswer, error) {
	return m.services.Call(ctx, call)
}

// TimeOfDay implements request.Member.
func (m *Member) TimeOfDay() clock.Span { return m.time.Now() }

// Waiting implements request.Member.
func (m *Member) Waiting() string {
	waiting := m.node.Waiting()
	if waiting != "" && m.unreachable != "" {
		return waiting + "; " + m.unreachable
	}
	return waiting
}

// ContextKey implements request.Member.
func (m *Member) ContextKey() causal.ContextKey { return m.handler.contextKey(m.node.State()) }

var errNotServing = replica.ReasonStarting.Errorf("the member is starting, or stopping")
