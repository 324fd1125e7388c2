package observe

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/member/data"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

// Request describes a client request for one key, for the metrics.
type Request struct {
	Context context.Context
	Op      metrics.Op
	Key     replica.Key
	Bytes   int // bytes written; for a read, any bytes read besides the values in its result
	Began   time.Time
}

// NewRead describes a read that starts now.
func NewRead(ctx context.Context, op metrics.Op, k replica.Key) Request {
	return Request{Context: ctx, Op: op, Key: k, Began: clock.Now()}
}

// NewWrite describes a write that starts now.
func NewWrite(ctx context.Context, w *replica.Write) Request {
	o := Request{Context: ctx, Op: coordinator.OpOf(w), Key: w.Key, Bytes: len(w.Value), Began: clock.Now()}
	for i := range w.Also {
		o.Bytes += len(w.Also[i].Value)
	}
	return o
}

// Completion returns the completion callback for a request. The callback records the request in the
// metrics, and then calls leave() and done().
func (ob *Observer) Completion(o Request, leave func(), done func(quorum.Result, error)) func(quorum.Result, error) {
	return func(r quorum.Result, err error) {
		ob.Record(o, &r, err)
		leave()
		done(r, err)
	}
}

// Count records a finished request in the metrics. It ignores failures of the member's internal
// requests.
func (ob *Observer) Count(ctx context.Context, op metrics.Op, took time.Duration, err error) {
	if err == nil || !request.IsOwnWork(ctx) {
		ob.config.Metrics.ObserveRequest(ctx, op, took, err)
	}
}

// Record records a finished request in the metrics, and passes it to the hot key sampler.
func (ob *Observer) Record(o Request, r *quorum.Result, err error) {
	ob.Count(o.Context, o.Op, time.Since(o.Began), err)
	bytes := o.Bytes
	if o.Op.IsWrite() {
		ob.config.Metrics.WrittenBytes.Add(int64(bytes))
	} else {
		bytes += bytesOf(r)
		ob.config.Metrics.ReadBytes.Add(int64(bytes))
	}
	siblings := max(r.Siblings, len(r.Object.Siblings))
	if siblings > 1 {
		siblings = ob.recordSiblings(o, siblings)
	}
	ob.sample(o.Context, o.Key, bytes, siblings)
}

// RecordTransaction records a finished transaction as one request, and passes each of its keys to
// the hot key sampler.
func (ob *Observer) RecordTransaction(
	ctx context.Context, r *strict.Request, result strict.Result, took time.Duration, err error,
) {
	if len(result.Failed) > 0 {
		err = errRefused
	}
	ob.Count(ctx, metrics.Transact, took, err)
	bytes := make(map[replica.Key]int, len(r.Operations))
	for i := range r.Operations {
		op := &r.Operations[i]
		ob.config.Metrics.WrittenBytes.Add(int64(len(op.Value)))
		bytes[op.Key] += len(op.Value)
		if op.IsGet && i < len(result.States) && result.States[i] != nil {
			ob.config.Metrics.ReadBytes.Add(int64(result.States[i].ValueSize))
			bytes[op.Key] += result.States[i].ValueSize
		}
	}
	for _, k := range r.Keys() {
		ob.sample(ctx, k, bytes[k], 1)
	}
}

// errRefused is the outcome under which a transaction is counted if a condition has failed.
var errRefused = replica.Errorf(replica.KindPrecondition, "a condition of the transaction does not hold")

// sample passes a request for k to the hot key sampler.
func (ob *Observer) sample(ctx context.Context, k replica.Key, bytes, siblings int) {
	if weight := ob.hot.Sample(bytes, siblings); weight > 0 {
		clusterState := ob.config.State()
		t := clusterState.BucketTypes[k.Type]
		if isInternal(k.Type) {
			return
		}
		object := t.Object(k)
		ob.hot.Add(clock.Now(), hot.Request{
			Type: k.Type, Bucket: k.Bucket, Key: object, PrefixBytes: len(data.CollectionPrefix(object, t.Separator)),
			Partition: clusterState.Partition(k), Client: request.ClientOf(ctx), Bytes: bytes, Siblings: siblings,
			User: request.CallerOf(ctx).User(), Work: admission.Work(0, bytes),
		}, weight)
	}
}

// isInternal reports whether a bucket type holds only the members' bookkeeping for requests that are
// sampled themselves.
func isInternal(name string) bool {
	return name == state.FeedGroupsType || name == state.TimersType || name == state.RedisPagesType
}

// RecordWork is a pacing.Recorder. It is the only source of the usage of users, bucket types, buckets
// and clients.
func (ob *Observer) RecordWork(ctx context.Context, t admission.Ticket, work, bytes int) {
	weight := ob.hot.SampleAs(float64(work))
	if weight > 0 && !isInternal(t.BucketType) {
		ob.hot.Add(clock.Now(), hot.Request{
			Type: t.BucketType, Bucket: t.Bucket, Client: request.ClientOf(ctx), User: t.User, Work: work, Bytes: bytes,
		}, weight)
	}
}

// bytesOf returns the size of the values that a read has found.
func bytesOf(r *quorum.Result) (bytes int) {
	for i := range r.Object.Siblings {
		bytes += len(r.Object.Siblings[i].Value)
	}
	for _, part := range r.Parts.Parts {
		for i := range part.Object.Siblings {
			bytes += len(part.Object.Siblings[i].Value)
		}
	}
	return bytes
}

// recordSiblings records that a request has found n siblings, and returns n. For last-write-wins and
// CRDT bucket types, whose clients see only one value, it records nothing and returns 1.
func (ob *Observer) recordSiblings(o Request, n int) int {
	clusterState := ob.config.State()
	if t := clusterState.BucketTypes[o.Key.Type]; t.LastWriteWins || t.Data.Kind != crdt.None {
		return 1
	}
	ob.config.Metrics.ObserveSiblings(n)
	if ob.config.Crowded.IsCrowded(n) {
		ob.config.Crowded.Set(o.Key, n)
		ob.config.Crowded.Report(o.Key, n, "client", request.ClientOf(o.Context))
	}
	return n
}
