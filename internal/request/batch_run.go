package request

import (
	"context"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/replica"
)

// batchRun executes the requests of one batch through a Pipeline, up to workpool.ParallelMax at a
// time. Each request is checked and admitted separately, except for puts of new keys that are
// written together (see putNewKeys).
type batchRun struct {
	pipeline *Pipeline
	outcomes []Outcome
	// readBytes is the total size of the read responses so far. It stays within readBytesMax, unless
	// the first response alone is larger.
	readBytes    atomic.Int64
	readBytesMax int64

	waiting []*batchItem // requests not yet started; once the batch runs, modified only from pipeline.steps
	open    sync.WaitGroup
}

// batchItem is one request of a batch.
type batchItem struct {
	call  call
	batch *batchRun
	index int
}

var (
	// errBatchFull is the answer for a key that does not fit into the batch's response any more.
	errBatchFull = replica.Errorf(replica.KindOverloaded,
		"the response to the batch is full (batch_bytes_max): ask for this key again")
	errNoItem = replica.Invalid("requests", "this request can't be part of a batch: only reads and writes of single keys can")
)

// runBatch executes a batch of requests whose encoding is size bytes long, and returns their
// outcomes. It fails if the batch exceeds a limit, or if its authorized writes don't fit into the
// memory budget for writes in flight.
func runBatch[Q proto.Message](ctx context.Context, c *Core, requests []Q, size int) ([]Outcome, error) {
	clusterState, err := c.check.State()
	if err != nil {
		return nil, err
	}
	if err := checkBatch(len(requests), size, clusterState.Settings); err != nil {
		return nil, err
	}
	b := &batchRun{
		pipeline: c.Open(CallerOf(ctx)).Pipeline(ctx), readBytesMax: int64(clusterState.Settings.BatchBytesMax),
		outcomes: make([]Outcome, len(requests)), waiting: make([]*batchItem, 0, len(requests)),
	}
	items, bytes := make([]batchItem, len(requests)), 0
	for i, r := range requests {
		items[i].batch = b
		items[i].index = i
		bytes += b.add(&items[i], r)
	}
	var tenant admission.Tenant
	if len(b.waiting) > 0 {
		tenant = b.waiting[0].call.ticket.Tenant
	}
	if err := c.reserveWrite(tenant, bytes); err != nil {
		return nil, err
	}
	defer c.releaseWrite(tenant, bytes)
	b.putNewKeys(c, clusterState)
	b.open.Add(len(b.waiting))
	for range min(len(b.waiting), workpool.ParallelMax) {
		b.pipeline.steps.do(b)
	}
	b.open.Wait()
	return b.outcomes, nil
}

// add queues the request r if the caller is authorized to make it, and returns the bytes that r
// needs from the memory budget for writes. It may block, so it must not run on the Pipeline's step
// queue.
func (b *batchRun) add(item *batchItem, r proto.Message) (bytes int) {
	op, err := operationOf(r)
	if err != nil || (op.class != reads && op.class != writes) {
		b.outcomes[item.index].Err = errNoItem
		return 0
	}
	b.pipeline.initCall(&item.call, op, r, item)
	if err := item.call.checkAllowed(); err != nil {
		b.outcomes[item.index] = item.call.finish(nil, err)
		return 0
	}
	b.waiting = append(b.waiting, item)
	return item.call.size.Bytes
}

// Run implements workpool.Job. It passes the next request to admission, if one is left.
func (b *batchRun) Run() {
	if len(b.waiting) == 0 {
		return
	}
	next := &b.waiting[0].call
	b.waiting = b.waiting[1:]
	if next.op.class == reads && b.readBytes.Load() >= b.readBytesMax {
		next.end(nil, errBatchFull)
		return
	}
	next.admit()
}

// Ready implements Receiver.
func (*batchItem) Ready() error { return nil }

// Done implements Receiver. It records the outcome and starts the next request.
func (it *batchItem) Done(o Outcome) {
	b := it.batch
	if size := int64(o.Bytes); o.IsRead && o.Err == nil && b.readBytes.Add(size) > max(b.readBytesMax, size) {
		b.readBytes.Add(-size) // other keys have filled the response in the meantime
		o = Outcome{Err: errBatchFull, IsRead: true}
	}
	b.outcomes[it.index] = o
	b.pipeline.steps.do(b)
	b.open.Done()
}
