package client

import (
	"context"
	"io"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/pipewire"
)

// A frame is one message on the stream. It holds at most frameRequestsMax requests and
// frameBytesMax bytes. Larger frames would save little, and would delay their first request.
const (
	frameRequestsMax = 256
	frameBytesMax    = 512 << 10
)

// pipelineStream is the bidirectional gRPC stream that carries the client's small requests to one
// member.
type pipelineStream struct {
	grpc.BidiStreamingClient[ringdv1.PipelineRequests, ringdv1.PipelineResponses]
	// cc is the stream's connection, which also records the credentials that the stream authenticated
	// with.
	cc *connection
	// rejected is true if the member no longer accepts the stream's credentials.
	rejected atomic.Bool
	// unservedSince is when the first frame was sent after the member last served a request, or 0.
	unservedSince atomic.Int64
}

// streamUnservedMax is how long a stream may go without a served request while its connection works.
// A proxy may have passed the stream to a member that is frozen or isolated, and would choose another now.
const streamUnservedMax = 2 * time.Second

// isServed reports whether r shows that the member can serve requests.
func isServed(r *ringdv1.PipelineResponse) bool {
	code := codes.Code(r.GetError().GetCode())
	return code != codes.Unavailable && code != codes.DeadlineExceeded
}

// isStuck reports whether the stream has exceeded streamUnservedMax, and not because of a slow link.
// Only an address given to Dial can be a proxy.
func (e *endpoint) isStuck(stream *pipelineStream) bool {
	since := time.Duration(stream.unservedSince.Load())
	isOverdue := since != 0 && e.c.now()-since >= streamUnservedMax
	if e.expectedID != "" || !isOverdue || !e.heardSince(since) {
		return false
	}
	return !e.traffic.isReceiving() && !e.traffic.isSending()
}

// pipeline is the endpoint's writer goroutine. It opens a stream when attempts are queued, and
// sends them in frames. It returns when the endpoint is closed.
func (e *endpoint) pipeline() {
	for {
		select {
		case <-e.wake:
		case <-e.ctx.Done():
			return
		}
		if !e.waiting() {
			continue
		}
		ctx, cancel := context.WithCancel(e.ctx)
		stream, err := e.open(ctx, cancel)
		if err == nil {
			err = e.serve(cancel, stream)
		} else {
			cancel()
		}
		if err != nil && e.ctx.Err() == nil {
			e.failQueued(err)
		}
	}
}

func (e *endpoint) waiting() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.mu.queue) > 0
}

// open connects, checks the member's id, and opens a stream that lasts as long as ctx. If that
// takes longer than openTimeout, open calls cancel, which must cancel ctx.
func (e *endpoint) open(ctx context.Context, cancel context.CancelFunc) (*pipelineStream, *Error) {
	bound := time.AfterFunc(openTimeout, cancel)
	stream, err := e.stream(ctx)
	if !bound.Stop() && e.ctx.Err() == nil {
		return nil, e.refused(&Error{Code: CodeUnavailable, Message: "connecting to the member took too long"})
	}
	return stream, err
}

func (e *endpoint) stream(ctx context.Context) (*pipelineStream, *Error) {
	if err := e.identify(ctx); err != nil {
		return nil, err
	}
	cc, err := e.conn()
	if err != nil {
		return nil, err
	}
	// Don't limit the size of responses. One oversized response would break the stream, and fail all
	// other requests on it.
	stream, failure := ringdv1.NewKVClient(cc).Pipeline(ctx,
		grpc.MaxCallRecvMsgSize(math.MaxInt32), grpc.ForceCodecV2(pipewire.Codec()))
	if failure != nil {
		return nil, e.refused(e.connectError(failure))
	}
	return &pipelineStream{BidiStreamingClient: stream, cc: cc}, nil
}

// serve writes queued attempts to the stream until it breaks or has to be replaced. It returns the
// error for the attempts that are still queued, or nil if they can still be sent another way. The
// function cancel is called once the stream has ended.
func (e *endpoint) serve(cancel context.CancelFunc, stream *pipelineStream) *Error {
	ended := make(chan error, 1)
	e.wg.Go(func() { ended <- e.receive(stream) })
	var frame ringdv1.PipelineRequests
	var failure error
	for failure == nil {
		// Let other goroutines queue their requests first, so that these share the frame.
		runtime.Gosched()
		// Stop using the stream once the member has sent GOAWAY, as it does when it shuts down. A write
		// sent after that might be cut off, and its outcome would be unknown.
		isGoingAway := stream.cc.GetState() != connectivity.Ready
		hasOldLogin := stream.rejected.Load() || stream.cc.secrets != e.c.secrets()
		if isGoingAway || hasOldLogin || e.isStuck(stream) {
			e.wg.Go(func() { e.drain(cancel, stream, ended) })
			e.wakeWriter()
			return nil
		}
		frame.Requests = e.take(stream, frame.Requests[:0])
		if len(frame.Requests) == 0 {
			select {
			case <-e.wake:
			case failure = <-ended:
			}
			continue
		}
		stream.unservedSince.CompareAndSwap(0, int64(max(e.c.now(), 1)))
		if stream.Send(&frame) != nil {
			cancel() // the stream may still be open
			failure = <-ended
		}
		clear(frame.Requests)
	}
	cancel()
	return e.streamEnded(stream, failure)
}

// drain closes a stream that is being replaced, after waiting for the responses that are
// outstanding on it.
func (e *endpoint) drain(cancel context.CancelFunc, stream *pipelineStream, ended <-chan error) {
	defer cancel()
	_ = stream.CloseSend() // if the stream is broken, endpoint.receive reports it
	for {
		select {
		case failure := <-ended:
			if e.hasSentOn(stream) {
				_ = e.streamEnded(stream, failure) // the queued attempts get another stream
			}
			return
		case <-time.After(e.c.config.Timeout):
			if !e.hasSentOn(stream) {
				return
			}
		}
	}
}

// hasSentOn reports whether an attempt waits for an answer on the stream.
func (e *endpoint) hasSentOn(stream *pipelineStream) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, a := range e.mu.sent {
		if a.stream == stream {
			return true
		}
	}
	return false
}

// streamEnded fails the attempts of a stream that has ended with failure, and returns their error.
func (e *endpoint) streamEnded(stream *pipelineStream, failure error) *Error {
	err := connectionClosed()
	if e.ctx.Err() == nil {
		err = e.streamError(failure)
	}
	e.failSent(stream, err)
	return err
}

// streamError records that a stream has broken, and translates the failure.
func (e *endpoint) streamError(failure error) *Error {
	err := fromStatus(failure)
	e.c.recordRefusal(err)
	if err.Code != CodeDenied {
		err.Code = CodeUnavailable
	}
	if failure == io.EOF {
		err.Message = "the member ended the stream"
	}
	e.health.failed(e.c.now())
	e.c.topology.requestRefresh()
	return err
}

// take appends as many queued requests to frame as fit, and marks their attempts as sent.
func (e *endpoint) take(stream *pipelineStream, frame []*ringdv1.PipelineRequest) []*ringdv1.PipelineRequest {
	e.mu.Lock()
	defer e.mu.Unlock()
	bytes, n := 0, 0
	for _, a := range e.mu.queue {
		exceedsBytes := n > 0 && bytes+a.size > frameBytesMax
		if n == frameRequestsMax || exceedsBytes {
			break
		}
		n++
		bytes += a.size
		a.index = -1
		a.stream = stream
		e.mu.sent[a.id] = a
		frame = append(frame, a.request)
	}
	rest := copy(e.mu.queue, e.mu.queue[n:])
	clear(e.mu.queue[rest:])
	e.mu.queue = e.mu.queue[:rest]
	for i, a := range e.mu.queue {
		a.index = i
	}
	return frame
}

// receive delivers answers until the stream ends.
func (e *endpoint) receive(stream *pipelineStream) error {
	var waited []*requestAttempt
	for {
		frame, err := stream.Recv()
		if err != nil {
			return err
		}
		if slices.ContainsFunc(frame.GetResponses(), isServed) {
			stream.unservedSince.Store(0)
		}
		e.traffic.complete()
		e.health.heard(e.c.now())
		waited = waited[:0]
		e.mu.Lock()
		for _, r := range frame.GetResponses() {
			a := e.mu.sent[r.GetId()] // nil if the attempt was abandoned
			if a != nil {
				delete(e.mu.sent, a.id)
				e.mu.bytes -= a.size
			}
			waited = append(waited, a)
		}
		e.mu.Unlock()
		for i, r := range frame.GetResponses() {
			if codes.Code(r.GetError().GetCode()) == codes.Unauthenticated && !stream.rejected.Swap(true) {
				e.c.password.reload()
			}
			if a := waited[i]; a != nil {
				a.replies <- resultOf(a, r)
			}
		}
	}
}

// resultOf translates a member's response to the reply for the attempt a.
func resultOf(a *requestAttempt, r *ringdv1.PipelineResponse) attemptResult {
	switch {
	case r.GetError() != nil:
		err := fromDetail(r.GetError())
		err.Address = a.endpoint.address
		return attemptResult{attempt: a, err: err}
	case !matchesRequest(r, a.request):
		return attemptResult{
			attempt: a,
			err: &Error{
				Code:         CodeInternal,
				MaybeApplied: true,
				Address:      a.endpoint.address,
				Message:      "invalid response: its kind does not match the request",
			},
		}
	}
	return attemptResult{attempt: a, response: r}
}

// matchesRequest reports whether r is the right kind of response for the request.
func matchesRequest(r *ringdv1.PipelineResponse, to *ringdv1.PipelineRequest) bool {
	switch to.GetRequest().(type) {
	case *ringdv1.PipelineRequest_Call:
		return r.GetCall() != nil
	case *ringdv1.PipelineRequest_Get:
		return r.GetGet() != nil
	case *ringdv1.PipelineRequest_Put:
		return r.GetPut() != nil
	case *ringdv1.PipelineRequest_Overwrite:
		return r.GetOverwrite() != nil
	case *ringdv1.PipelineRequest_Expire:
		return r.GetExpire() != nil
	case *ringdv1.PipelineRequest_Insert:
		return r.GetInsert() != nil
	case *ringdv1.PipelineRequest_Patch:
		return r.GetPatch() != nil
	case *ringdv1.PipelineRequest_Transact:
		return r.GetTransact() != nil
	case *ringdv1.PipelineRequest_Update:
		return r.GetUpdate() != nil
	case *ringdv1.PipelineRequest_Fetch:
		return r.GetFetch() != nil
	}
	return r.GetDelete() != nil
}

func hasDetail(err error) bool {
	for _, d := range status.Convert(err).Details() {
		if _, ok := d.(*ringdv1.ErrorDetail); ok {
			return true
		}
	}
	return false
}
