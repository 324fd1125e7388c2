package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admission"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/replica"
)

// pipelineMax bounds how many requests of one stream may wait for their answers. Further ones are refused at
// once.
const pipelineMax = 4096

var errStreamFull = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second,
	Message: fmt.Sprintf("the stream has %d requests under way, its limit", pipelineMax),
}

var errUnknownRequest = replica.Invalid("request", "is missing, of a kind that this member does not know, or has text that is not UTF-8")

// responsesMax and responseBytesMax bound the responses in one message. A larger response is sent alone.
const (
	responsesMax     = 256
	responseBytesMax = 256 << 10
)

// waitingBytesMax bounds the bytes of the answers that wait for a slow client. Above half of it, the stream
// refuses new reads. Above all of it, the stream also replaces the answers of running reads with a refusal. The
// answer to a write is always kept, because a refusal would say that the write had no effect.
const waitingBytesMax = 64 << 20

var errSlowReader = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second,
	Message: fmt.Sprintf("more than %d MiB of answers wait for the client to take them", waitingBytesMax/2>>20),
}

// answerBytesMax bounds the size of one answer. Older Go clients accept no larger message: they would end the
// stream, and with it all other requests on that stream.
const answerBytesMax = 32<<20 - 1<<10

// tooLarge returns the error that is sent in place of an answer above answerBytesMax. Written says that it was
// the answer to a write, which was carried out.
func tooLarge(bytes int64, written bool) *replica.Error {
	err := replica.TooLarge(int(bytes), answerBytesMax)
	err.MaybeApplied = written
	return err
}

// pipeline holds the requests of one stream.
type pipeline struct {
	kv  *KV
	ctx context.Context // ends with the stream
	// answers has room for the answers of all requests, so that no request has to wait as long as the client
	// reads.
	answers *outbox
	// waiting counts the bytes of answers that were not sent yet.
	waiting atomic.Int64
	// underWay has an element for each request, from its arrival until its answer is in the outbox.
	underWay chan struct{}
	running  sync.WaitGroup
}

// Pipeline implements ringdv1.KVServer. Requests run concurrently. Answers that are ready while the stream is
// busy are sent together.
func (s *KV) Pipeline(stream ringdv1.KV_PipelineServer) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	p := &pipeline{kv: s, ctx: ctx, answers: newOutbox(), underWay: make(chan struct{}, pipelineMax)}
	sent := make(chan error, 1)
	go func() { sent <- p.send(stream, cancel) }()
	err := p.receive(stream)
	p.running.Wait()
	p.answers.close()
	return errors.Join(err, <-sent)
}

// receive passes requests to admission as they arrive. A refused request costs no more than its decoding and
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
		came := clock.Now()
		for _, r := range batch.Requests {
			if err := p.take(r); err != nil {
				p.answers.put(p.keep(refusal(r, err)))
				continue
			}
			class, bucketType := classOf(r)
			p.kv.admission.Admit(class, bucketType, &pipelined{p, r, class, came})
		}
	}
}

// take counts a request as under way until leave is called for it. It returns an error if the caller may not make
// the request, if the stream has too many requests, or the member too many bytes of writes.
func (p *pipeline) take(r *ringdv1.PipelineRequest) error {
	if err := checkPipelined(p.ctx, r); err != nil {
		return err
	}
	if err := p.kv.writing.reserve(writeBytes(r)); err != nil {
		return err
	}
	select {
	case p.underWay <- struct{}{}:
		p.running.Add(1)
		return nil
	default:
		p.kv.writing.release(writeBytes(r))
		return errStreamFull
	}
}

func (p *pipeline) leave(r *ringdv1.PipelineRequest) {
	p.kv.writing.release(writeBytes(r))
	<-p.underWay
	p.running.Done()
}

// keep counts an answer in p.waiting until it is sent.
func (p *pipeline) keep(r *ringdv1.PipelineResponse) outgoing {
	out := outgoing{r, int64(proto.Size(r))}
	p.waiting.Add(out.bytes)
	return out
}

func refusal(r *ringdv1.PipelineRequest, err error) *ringdv1.PipelineResponse {
	return &ringdv1.PipelineResponse{Id: r.Id, Response: &ringdv1.PipelineResponse_Error{Error: detail(err)}}
}

// pipelined is a request that arrived on a stream. It is first an Applicant, and then a worker's job.
type pipelined struct {
	*pipeline
	request *ringdv1.PipelineRequest
	class   admission.Class
	came    time.Time
}

// Begin implements Applicant.
func (r *pipelined) Begin() { r.kv.workers.do(r) }

// waitedMin is the shortest wait for admission that is subtracted from the timeout of a request.
const waitedMin = time.Millisecond

// run implements job.
func (r *pipelined) run() {
	ctx := r.ctx
	if timeout := timeoutOf(r.request); timeout > 0 && clock.Now().Sub(r.came) > waitedMin {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, r.came.Add(timeout))
		defer cancel()
	}
	var out outgoing
	read := r.class == admission.Read
	full := read && r.waiting.Load() > waitingBytesMax/2 // the other half is reserved for reads that are already running
	if !full {
		out = r.keep(r.kv.pipelined(ctx, r.request))
		full = read && r.waiting.Load() > waitingBytesMax
	}
	switch {
	case full:
		r.waiting.Add(-out.bytes)
		out = r.keep(refusal(r.request, errSlowReader))
	case out.bytes > answerBytesMax:
		r.waiting.Add(-out.bytes)
		out = r.keep(refusal(r.request, tooLarge(out.bytes, !read)))
	}
	r.kv.admission.Leave(r.class)
	r.end(out)
}

// Refuse implements Applicant.
func (r *pipelined) Refuse(err *replica.Error) {
	out := r.keep(refusal(r.request, err))
	if r.answers.offer(out) {
		r.leave(r.request)
		return
	}
	go r.end(out) // the client does not read
}

// end answers the request.
func (r *pipelined) end(out outgoing) {
	r.answers.put(out)
	r.leave(r.request)
}

// classOf returns the class and the bucket type under which a request is admitted.
func classOf(r *ringdv1.PipelineRequest) (c admission.Class, bucketType string) {
	switch q := r.Request.(type) {
	case *ringdv1.PipelineRequest_Get:
		return admission.Read, q.Get.GetKey().GetBucketType()
	case *ringdv1.PipelineRequest_Fetch:
		return admission.Read, q.Fetch.GetKey().GetBucketType()
	case *ringdv1.PipelineRequest_Put:
		return admission.Write, q.Put.GetKey().GetBucketType()
	case *ringdv1.PipelineRequest_Delete:
		return admission.Write, q.Delete.GetKey().GetBucketType()
	case *ringdv1.PipelineRequest_Update:
		return admission.Write, q.Update.GetKey().GetBucketType()
	}
	return admission.Read, ""
}

// timeoutOf returns the timeout that a request names, 0 if it names none.
func timeoutOf(r *ringdv1.PipelineRequest) time.Duration {
	switch q := r.Request.(type) {
	case *ringdv1.PipelineRequest_Get:
		return q.Get.GetTimeout().AsDuration()
	case *ringdv1.PipelineRequest_Fetch:
		return q.Fetch.GetTimeout().AsDuration()
	case *ringdv1.PipelineRequest_Put:
		return q.Put.GetOptions().GetTimeout().AsDuration()
	case *ringdv1.PipelineRequest_Delete:
		return q.Delete.GetOptions().GetTimeout().AsDuration()
	case *ringdv1.PipelineRequest_Update:
		return q.Update.GetOptions().GetTimeout().AsDuration()
	}
	return 0
}

// send sends the answers in the outbox, several in one message, until the outbox is closed. After an error it
// cancels the running requests and discards their answers, so that none of them blocks on a full outbox.
func (p *pipeline) send(stream ringdv1.KV_PipelineServer, cancel context.CancelFunc) error {
	var failed error
	for all := p.answers.take(nil); len(all) > 0; all = p.answers.take(all) {
		for rest := all; len(rest) > 0; {
			out, size, n := new(ringdv1.PipelineResponses), int64(0), 0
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

// pipelined carries out one request of a stream and returns its answer.
func (s *KV) pipelined(ctx context.Context, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
	out := &ringdv1.PipelineResponse{Id: r.Id}
	err := ctx.Err() // the client may be gone by now
	if err != nil {
		out.Response = &ringdv1.PipelineResponse_Error{Error: detail(err)}
		return out
	}
	switch q := r.Request.(type) {
	case *ringdv1.PipelineRequest_Get:
		var a *ringdv1.GetResponse
		a, err = s.get(ctx, q.Get, answerBytesMax)
		out.Response = &ringdv1.PipelineResponse_Get{Get: a}
	case *ringdv1.PipelineRequest_Put:
		var a *ringdv1.PutResponse
		a, err = s.put(ctx, q.Put)
		out.Response = &ringdv1.PipelineResponse_Put{Put: a}
	case *ringdv1.PipelineRequest_Delete:
		var a *ringdv1.DeleteResponse
		a, err = s.delete(ctx, q.Delete)
		out.Response = &ringdv1.PipelineResponse_Delete{Delete: a}
	case *ringdv1.PipelineRequest_Update:
		var a *ringdv1.UpdateResponse
		a, err = s.update(ctx, q.Update)
		out.Response = &ringdv1.PipelineResponse_Update{Update: a}
	case *ringdv1.PipelineRequest_Fetch:
		var a *ringdv1.FetchResponse
		a, err = s.fetch(ctx, q.Fetch)
		out.Response = &ringdv1.PipelineResponse_Fetch{Fetch: a}
	default:
		err = errUnknownRequest
	}
	if err != nil {
		out.Response = &ringdv1.PipelineResponse_Error{Error: detail(err)}
	}
	return out
}
