package client

import (
	"context"
	"fmt"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/exempt"
)

// requestAttempt is one try of a request at one member. After endpoint.start has accepted an attempt, the
// endpoint owns it until it sends the reply, or until the attempt is abandoned.
type requestAttempt struct {
	request  *ringdv1.PipelineRequest
	size     int // bytes of the fields that may be large
	replies  chan<- attemptResult
	endpoint *endpoint
	began    time.Duration // since the client's start
	progress sendProgress
	probed   time.Duration // when the client probed the member, or 0
	// repeated and resent are true if the attempt tells the member that an earlier attempt may have
	// been applied. They mirror WriteOptions.Repeated (for strict keys) and WriteOptions.Resent
	// (for other keys).
	repeated, resent bool
	exemptions       exempt.Limits // see requestDriver

	id     uint64
	index  int                // position in the endpoint's queue, or -1
	cancel context.CancelFunc // cancels the unary call; nil if the attempt uses the stream
	stream *pipelineStream    // the stream on which the attempt was sent, or nil
}

// attemptResult is the result of an attempt: a response or an error. Sending a reply never blocks,
// because the channel has room for one reply from each attempt.
type attemptResult struct {
	attempt  *requestAttempt
	response *ringdv1.PipelineResponse
	err      *Error
}

// pipelinedBytesMax is the size of the largest request that is sent on the shared stream. A larger
// request gets a unary call. So it does not delay small requests, and it can't break the stream by
// exceeding the member's limit.
const pipelinedBytesMax = 256 << 10

// start queues or sends the attempt a. It returns an error if the endpoint is closed or has too much in flight.
func (e *endpoint) start(a *requestAttempt) *Error {
	a.endpoint = e
	a.index = -1
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.mu.closed {
		return &Error{Code: CodeUnavailable, Address: e.address, Message: "the connection was closed"}
	}
	waiting := len(e.mu.queue) + len(e.mu.sent)
	if limit := e.c.config.InFlightMax; waiting >= limit {
		return &Error{
			Code:    CodeOverloaded,
			Address: e.address,
			Message: fmt.Sprintf("%d requests are in flight to one member, which is the client's limit (InFlightMax)",
				limit),
		}
	}
	if limit := e.c.config.InFlightBytesMax; waiting > 0 && e.mu.bytes+a.size > limit {
		return &Error{
			Code:              CodeOverloaded,
			inFlightBytesFull: true,
			Address:           e.address,
			Message: fmt.Sprintf("%d bytes are in flight to one member, and this request would exceed the client's InFlightBytesMax of %d",
				e.mu.bytes, limit),
		}
	}
	e.mu.nextID++
	a.id = e.mu.nextID
	a.request.Id = a.id
	e.mu.bytes += a.size
	a.progress = e.traffic.begin(e.inFlightLocked())
	if e.mu.unary || a.size > pipelinedBytesMax {
		e.startUnaryLocked(a)
		return nil
	}
	a.index = len(e.mu.queue)
	e.mu.queue = append(e.mu.queue, a)
	if !e.mu.running {
		e.mu.running = true
		e.wg.Go(e.pipeline)
	}
	if len(e.mu.queue) == 1 {
		e.wakeWriter()
	}
	return nil
}

// wakeWriter wakes the goroutine that writes queued requests to the stream. It does not block.
func (e *endpoint) wakeWriter() {
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

// inFlightLocked returns the bytes of all requests that the member has not answered yet.
func (e *endpoint) inFlightLocked() int { return e.mu.bytes + int(e.batched.Load()) }

// isProgressing reports whether the request tracked by j is still being transferred over a slow
// link.
func (e *endpoint) isProgressing(j *sendProgress) bool {
	e.mu.Lock()
	inFlight := e.inFlightLocked()
	e.mu.Unlock()
	if !e.traffic.isProgressing(j, inFlight) {
		return false
	}
	e.c.lastProgress.Store(int64(e.c.now()))
	return true
}

// abandon withdraws the attempt a, and reports whether it may have reached the member. A reply may
// still arrive on the attempt's channel.
func (e *endpoint) abandon(a *requestAttempt) (sent bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if a.index >= 0 {
		e.unqueueLocked(a)
		e.mu.bytes -= a.size
		if len(e.mu.sent) == 0 {
			e.health.lateAt.Store(0) // the member owes no answer to an attempt that was never sent
		}
		return false
	}
	if e.mu.sent[a.id] == a {
		delete(e.mu.sent, a.id)
		e.mu.bytes -= a.size
		if a.cancel != nil {
			a.cancel()
		}
	}
	return true
}

// withdraw removes the attempt a from the send queue, and reports whether it was still there. A
// withdrawn attempt gets no reply.
func (e *endpoint) withdraw(a *requestAttempt) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if a.index < 0 {
		return false
	}
	e.unqueueLocked(a)
	e.mu.bytes -= a.size
	return true
}

func (e *endpoint) unqueueLocked(a *requestAttempt) {
	q := e.mu.queue
	last := len(q) - 1
	q[a.index] = q[last]
	q[a.index].index = a.index
	q[last] = nil
	e.mu.queue = q[:last]
	a.index = -1
}

// failQueued fails the attempts that wait for a stream. They were certainly not applied.
func (e *endpoint) failQueued(err *Error) {
	e.mu.Lock()
	ended := make([]attemptResult, 0, len(e.mu.queue))
	for _, a := range e.mu.queue {
		a.index = -1
		unsent := *err
		unsent.MaybeApplied = false
		unsent.Address = e.address
		if err.Code != CodeDenied {
			unsent.Code = CodeUnavailable
		}
		ended = append(ended, attemptResult{attempt: a, err: &unsent})
		e.mu.bytes -= a.size
	}
	clear(e.mu.queue)
	e.mu.queue = e.mu.queue[:0]
	e.mu.Unlock()
	deliver(ended)
}

// failSent fails the attempts that were sent on the given stream. They may have been applied, unless the
// member refused to open the stream.
func (e *endpoint) failSent(stream *pipelineStream, err *Error) {
	refused := err.fromMember && err.Code == CodeDenied && !err.MaybeApplied
	var ended []attemptResult
	e.mu.Lock()
	for id, a := range e.mu.sent {
		if a.stream != stream {
			continue
		}
		broken := *err
		broken.MaybeApplied = !refused
		broken.Address = e.address
		ended = append(ended, attemptResult{attempt: a, err: &broken})
		delete(e.mu.sent, id)
		e.mu.bytes -= a.size
	}
	e.mu.Unlock()
	deliver(ended)
}

func deliver(replies []attemptResult) {
	for _, r := range replies {
		r.attempt.replies <- r
	}
}

// startUnaryLocked sends the attempt a in a unary call. The call has no gRPC deadline, because the
// requestDriver may extend its own deadline on a slow link. Abandoning the attempt cancels the
// call. The member takes its timeout from a field of the request.
func (e *endpoint) startUnaryLocked(a *requestAttempt) {
	ctx, cancel := context.WithCancel(exempt.From(e.ctx, a.exemptions))
	a.cancel = cancel
	a.stream = nil
	e.mu.sent[a.id] = a
	e.wg.Add(1)
	e.c.workers.Do(func() {
		defer e.wg.Done()
		defer cancel()
		response, err := e.unary(ctx, a)
		e.mu.Lock()
		waited := e.mu.sent[a.id] == a
		if waited {
			delete(e.mu.sent, a.id)
			e.mu.bytes -= a.size
		}
		e.mu.Unlock()
		if waited {
			a.replies <- attemptResult{attempt: a, response: response, err: err}
		}
	})
}

func (e *endpoint) unary(ctx context.Context, a *requestAttempt) (*ringdv1.PipelineResponse, *Error) {
	if err := e.ensureIdentified(ctx); err != nil {
		return nil, err
	}
	cc, err := e.conn()
	if err != nil {
		return nil, err
	}
	ctx = withTraceparent(ctx, a.request.Traceparent)
	kv, dataTypes := ringdv1.NewKVClient(cc), ringdv1.NewDataTypesClient(cc)
	out := &ringdv1.PipelineResponse{Id: a.id}
	var failure error
	switch r := a.request.GetRequest().(type) {
	case *ringdv1.PipelineRequest_Get:
		var got *ringdv1.GetResponse
		got, failure = kv.Get(ctx, r.Get)
		out.Response = &ringdv1.PipelineResponse_Get{Get: got}
	case *ringdv1.PipelineRequest_Put:
		var got *ringdv1.PutResponse
		got, failure = kv.Put(ctx, r.Put)
		out.Response = &ringdv1.PipelineResponse_Put{Put: got}
	case *ringdv1.PipelineRequest_Overwrite:
		var got *ringdv1.PutResponse
		got, failure = ringdv1.NewValuesClient(cc).Overwrite(ctx, r.Overwrite)
		out.Response = &ringdv1.PipelineResponse_Overwrite{Overwrite: got}
	case *ringdv1.PipelineRequest_Delete:
		var got *ringdv1.DeleteResponse
		got, failure = kv.Delete(ctx, r.Delete)
		out.Response = &ringdv1.PipelineResponse_Delete{Delete: got}
	case *ringdv1.PipelineRequest_Expire:
		var got *ringdv1.ExpireResponse
		got, failure = ringdv1.NewValuesClient(cc).Expire(ctx, r.Expire)
		out.Response = &ringdv1.PipelineResponse_Expire{Expire: got}
	case *ringdv1.PipelineRequest_Insert:
		var got *ringdv1.InsertResponse
		got, failure = ringdv1.NewWritesClient(cc).Insert(ctx, r.Insert)
		out.Response = &ringdv1.PipelineResponse_Insert{Insert: got}
	case *ringdv1.PipelineRequest_Patch:
		var got *ringdv1.PutResponse
		got, failure = ringdv1.NewWritesClient(cc).Patch(ctx, r.Patch)
		out.Response = &ringdv1.PipelineResponse_Patch{Patch: got}
	case *ringdv1.PipelineRequest_Transact:
		var got *ringdv1.TransactResponse
		got, failure = ringdv1.NewTransactionsClient(cc).Transact(ctx, r.Transact)
		out.Response = &ringdv1.PipelineResponse_Transact{Transact: got}
	case *ringdv1.PipelineRequest_Update:
		var got *ringdv1.UpdateResponse
		got, failure = dataTypes.Update(ctx, r.Update)
		out.Response = &ringdv1.PipelineResponse_Update{Update: got}
	case *ringdv1.PipelineRequest_Fetch:
		var got *ringdv1.FetchResponse
		got, failure = dataTypes.Fetch(ctx, r.Fetch)
		out.Response = &ringdv1.PipelineResponse_Fetch{Fetch: got}
	case *ringdv1.PipelineRequest_Call:
		var got *ringdv1.CallResponse
		got, failure = ringdv1.NewServicesClient(cc).Call(ctx, r.Call)
		out.Response = &ringdv1.PipelineResponse_Call{Call: got}
	}
	e.traffic.complete()
	if failure != nil {
		return nil, e.callFailed(ctx, failure)
	}
	e.health.heard(e.c.now())
	return out, nil
}

// callFailed translates the error of a gRPC call, and updates the member's health. An error that the member
// returned shows that it is alive. A broken connection makes the client suspect that the member is down.
func (e *endpoint) callFailed(ctx context.Context, failure error) *Error {
	err := e.connectError(failure)
	err.Address = e.address
	e.c.recordRefusal(err)
	if err.isFromOtherMember() {
		e.markProxy()
	}
	switch {
	case err.rejection == ErrTLS:
		return e.refused(err)
	case !err.MaybeApplied || err.exceedsMessageSize || hasDetail(failure):
		e.health.heard(e.c.now())
	case ctx.Err() == nil:
		e.health.failed(e.c.now())
		e.c.topology.requestRefresh()
	}
	return err
}
