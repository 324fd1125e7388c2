package grpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

// pipelineMax bounds how many requests of one stream may wait for their answers. Further ones are refused immediately.
const pipelineMax = 4096

var errStreamFull = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second,
	Message: fmt.Sprintf("the stream has %d requests in flight, its limit", pipelineMax),
}

// responsesMax and responseBytesMax bound the responses in one message. A larger response is sent alone.
const (
	responsesMax     = 256
	responseBytesMax = 256 << 10
)

// waitingBytesMax limits the bytes of responses queued for a slow client. At half the limit, the
// stream refuses new reads. At the limit, it also replaces the responses of running reads with an
// overload error. The response to a write is always kept, because that error would imply that the
// write had no effect.
const waitingBytesMax = 64 << 20

var errSlowReader = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second,
	Message: fmt.Sprintf("the client reads too slowly: more than %d MiB of answers wait for the client to take them",
		waitingBytesMax/2>>20),
}

// pipeline holds the requests of one stream.
type pipeline struct {
	core     *request.Core
	pipeline *request.Pipeline
	// answers queues the responses to send. It has space for all requests in flight, so none blocks as
	// long as the client keeps reading.
	answers *outbox
	// waiting counts the bytes of answers that were not sent yet.
	waiting atomic.Int64
	// inFlight has an element for each request, from its arrival until its answer is in the outbox.
	inFlight chan struct{}
	running  sync.WaitGroup
}

// Pipeline implements ringdv1.KVServer. Requests run concurrently. Answers that are ready while the
// stream is busy are sent together.
func (s *KV) Pipeline(stream ringdv1.KV_PipelineServer) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	p := &pipeline{
		core:     s.core,
		pipeline: s.open(ctx).Pipeline(ctx),
		answers:  newOutbox(),
		inFlight: make(chan struct{}, pipelineMax),
	}
	p.pipeline.HideCancellations()
	sent := make(chan error, 1)
	go func() { sent <- p.send(stream, cancel) }()
	err := p.receive(stream)
	p.running.Wait()
	p.answers.close()
	return errors.Join(err, <-sent)
}

// receive passes requests to the core as they arrive. A refused request costs no more than its decoding and
// its answer.
func (p *pipeline) receive(stream ringdv1.KV_PipelineServer) error {
	for {
		batch, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		arrivedAt := clock.Now()
		for requests := range slices.Chunk(batch.Requests, togetherMax) {
			p.takeAll(requests, arrivedAt)
		}
	}
}

// togetherMax limits how many requests of one stream message are collected and then started as a
// group. The limit keeps the group's first request from waiting long for the others.
const togetherMax = 256

// takeAll starts the given requests, and queues an error response for each one that p.take refuses.
func (p *pipeline) takeAll(requests []*ringdv1.PipelineRequest, arrivedAt time.Time) {
	for _, r := range requests {
		if err := p.take(r, arrivedAt); err != nil {
			p.pipeline.Flush() // start the accepted requests first: the put below may block on a slow client
			p.answers.put(p.refusal(r.Id, err))
		}
	}
	p.pipeline.Flush()
}

// take accepts r, and counts it as in flight until p.leave is called for it. It returns an error if the
// stream has too many requests, or if the core refuses this one.
func (p *pipeline) take(r *ringdv1.PipelineRequest, arrivedAt time.Time) error {
	select {
	case p.inFlight <- struct{}{}:
		p.running.Add(1)
	default:
		p.core.CountStreamFull()
		return errStreamFull
	}
	asked, answerField := unwrap(r)
	err := p.pipeline.Begin(asked, request.Arrival{Time: arrivedAt, Traceparent: r.Traceparent}, &pipelinedRequest{
		pipeline:    p,
		id:          r.Id,
		answerField: answerField,
	})
	if err != nil {
		p.leave()
	}
	return err
}

func (p *pipeline) leave() {
	<-p.inFlight
	p.running.Done()
}

// refusal returns the answer to a request that has failed, and counts it in p.waiting.
func (p *pipeline) refusal(id uint64, err error) queuedResponse {
	r := &ringdv1.PipelineResponse{Id: id, Response: &ringdv1.PipelineResponse_Error{Error: request.Detail(err)}}
	out := queuedResponse{r, int64(proto.Size(r))}
	p.waiting.Add(out.bytes)
	return out
}

// send sends the answers in the outbox, several in one message, until the outbox is closed. After
// an error it cancels the running requests and discards their answers, so that none of them blocks
// on a full outbox.
func (p *pipeline) send(stream ringdv1.KV_PipelineServer, cancel context.CancelFunc) error {
	var failed error
	for all := p.answers.take(nil); len(all) > 0; all = p.answers.take(all) {
		for rest := all; len(rest) > 0; {
			out := &ringdv1.PipelineResponses{
				Responses: make([]*ringdv1.PipelineResponse, 0, min(len(rest), responsesMax)),
			}
			size, n := int64(0), 0
			for n < min(len(rest), responsesMax) && (n == 0 || size+rest[n].bytes <= responseBytesMax) {
				out.Responses = append(out.Responses, rest[n].response)
				size += rest[n].bytes
				n++
			}
			rest = rest[n:]
			if failed == nil {
				if failed = stream.Send(out); failed != nil {
					cancel()
				}
			}
			p.waiting.Add(-size)
		}
	}
	return failed
}
