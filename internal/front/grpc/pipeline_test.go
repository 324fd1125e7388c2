package grpc

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/reflect/protoreflect"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica/causal"
)

// lazy is the stream of a pipeline. Its client reads no answers until may is closed.
type lazy struct {
	grpc.ServerStream
	ctx      context.Context
	requests chan *ringdv1.PipelineRequests
	may      chan struct{}
	took     []*ringdv1.PipelineResponse
	frames   []int // the number of answers in each message
	sendErr  error // is returned by the next Send
	recvErr  error // is returned by Recv in place of io.EOF
	done     chan error
}

func (s *lazy) Context() context.Context { return s.ctx }

func (s *lazy) Recv() (*ringdv1.PipelineRequests, error) {
	if r, ok := <-s.requests; ok {
		return r, nil
	}
	return nil, cmp.Or(s.recvErr, io.EOF)
}

func (s *lazy) Send(r *ringdv1.PipelineResponses) error {
	<-s.may
	if err := s.sendErr; err != nil {
		s.sendErr = nil
		return err
	}
	s.took, s.frames = append(s.took, r.Responses...), append(s.frames, len(r.Responses))
	return nil
}

func (f *fixture) openPipeline() *lazy {
	s := &lazy{ctx: f.ctx, requests: make(chan *ringdv1.PipelineRequests), may: make(chan struct{}), done: make(chan error, 1)}
	go func() { s.done <- f.kv.Pipeline(s) }()
	return s
}

// submit sends a request n times, and waits until the service can make no more progress.
func (s *lazy) submit(n int, request string) {
	s.requests <- repeated(n, message[ringdv1.PipelineRequest](request))
	synctest.Wait()
}

// drain reads the answers that are ready, and returns how many of them are not errors.
func (s *lazy) drain() int {
	s.took, s.frames = nil, nil
	for {
		synctest.Wait()
		select {
		case s.may <- struct{}{}:
		default:
			return len(slices.DeleteFunc(slices.Clone(s.took), func(r *ringdv1.PipelineResponse) bool { return r.GetError() != nil }))
		}
	}
}

// finish ends the requests, and reads answers until the service ends the stream.
func (s *lazy) finish() ([]*ringdv1.PipelineResponse, error) {
	close(s.may)
	close(s.requests)
	err := <-s.done
	return s.took, err
}

// repeated returns n copies of r, with the ids 0 to n-1.
func repeated(n int, r *ringdv1.PipelineRequest) *ringdv1.PipelineRequests {
	out := new(ringdv1.PipelineRequests)
	for id := range uint64(n) {
		out.Requests = append(out.Requests, &ringdv1.PipelineRequest{Id: id, Request: r.Request})
	}
	return out
}

// A client that floods a stream without reading is made to wait. Later it gets one answer to each request,
// and the stream serves as before.
func TestFloodedPipeline(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		const n = outboxMax + pipelineMax + 10
		put := requestFor("put", "", `value:"v"`)
		s := f.openPipeline()
		synctest.Wait()
		idle := goroutines()
		s.submit(1, put) // its answer blocks the sender
		f.refusal = errBusy
		before := goroutines()
		s.submit(n, put)
		equal(t, "answers that wait for the outbox", goroutines()-before, pipelineMax)
		equal(t, "bytes of the writes that were refused", f.kv.core.Load().WriteBytes, 0)
		select {
		case s.requests <- gets(0):
			t.Error("the stream takes more requests although its outbox is full")
		default:
		}
		s.drain()
		ids := make(map[uint64]bool)
		for _, r := range s.took[1:] {
			ids[r.Id] = true
			if e := r.GetError(); codes.Code(e.GetCode()) != codes.ResourceExhausted || e.RetryAfter == nil || e.MaybeApplied {
				t.Fatalf("refused with %v", e)
			}
		}
		equal(t, "answers and their different ids", []int{len(s.took) - 1, len(ids)}, []int{n, n})
		equal(t, "most answers in a message", slices.Max(s.frames), responsesMax)
		f.refusal, f.latency = nil, time.Second
		s.submit(pipelineMax+1, put)
		time.Sleep(f.latency)
		equal(t, "writes at the same time", s.drain(), pipelineMax)
		s.submit(pipelineMax, requestFor("fetch", "set", "")) // each has a worker
		time.Sleep(f.latency)
		s.drain()
		equal(t, "idle workers", goroutines()-idle, idleMax)
		must(s.finish())
	})
}

// Waiting answers share messages of up to responseBytesMax.
func TestMessagesAreBounded(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.result.Object = objectOf(causal.Sibling{Value: oneMiB[:responseBytesMax/3]})
		s := f.openPipeline()
		s.submit(1, requestFor("get", "", ""))
		s.submit(5, requestFor("get", "", ""))
		must(s.finish())
		equal(t, "answers in each message", s.frames, []int{1, 2, 2, 1})
	})
}

// A slow client is refused reads, but not writes. Once it has caught up, it has its whole allowance again,
// whether the earlier answers were sent, refused, or too large.
func TestSlowReaderCatchesUp(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		s, get, value := f.openPipeline(), requestFor("get", "", ""), make([]byte, answerBytesMax)
		for _, c := range []struct{ gets, bytes int }{{100, 1 << 20}, {1, answerBytesMax}, {200, responseBytesMax / 4}} {
			f.result.Object, f.latency = objectOf(causal.Sibling{Value: value[:c.bytes]}), time.Second
			s.submit(c.gets, get)
			time.Sleep(f.latency)
			s.drain()
			f.result.Object, f.latency = objectOf(causal.Sibling{Value: oneMiB}), 0
			for range 40 {
				s.submit(1, get)
			}
			s.submit(1, requestFor("delete", "", ""))
			equal(t, "gets and the deletion", s.drain(), waitingBytesMax/2>>20+1)
			equal(t, "code of the last get", codes.Code(s.took[39].GetError().GetCode()), codes.ResourceExhausted)
		}
		must(s.finish())
	})
}

// On every route, the wait for admission counts towards the timeout of a request.
func TestTimeoutIncludesAdmission(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		f.latency = 2 * time.Second
		for _, r := range validRequests {
			f.queueFor = 2 * time.Second
			began := time.Now()
			equal(t, r.text, codes.Code(ask(r.text).GetError().GetCode()), codes.DeadlineExceeded)
			equal(t, r.text, time.Since(began), 3*time.Second)
			f.queueFor = 4 * time.Second
			equal(t, r.text, codes.Code(ask(r.text).GetError().GetCode()), codes.DeadlineExceeded)
			f.wantCalls()
		}
		equal(t, "without a timeout", ask(requestFor("get", "", "")).GetError(), nil)
	})
}

// The age of a stream does not count towards the timeout of a request.
func TestTimeoutOnAnOldStream(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.latency, f.queueFor = 2*time.Second, time.Second/2
		s := f.openPipeline()
		time.Sleep(time.Hour)
		s.submit(1, requestFor("get", "", "timeout{seconds:3}"))
		equal(t, "the error", must(s.finish())[0].GetError(), nil)
	})
}

// A stream that breaks cancels its requests, releases what they hold, and reports the error.
func TestBrokenPipeline(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.latency = time.Hour
		s, began := f.openPipeline(), time.Now()
		s.sendErr, s.recvErr = io.ErrClosedPipe, io.ErrUnexpectedEOF
		s.submit(3, requestFor("put", "", `value:"v"`))
		f.refusal = errBusy
		s.submit(1, requestFor("get", "", ""))
		s.submit(outboxMax+1, requestFor("get", "", ""))
		answers, err := s.finish()
		if len(answers) > 0 || !errors.Is(err, io.ErrClosedPipe) || !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d answers were sent after the failure; the error is %v", len(answers), err)
		}
		equal(t, "time until the stream ended", time.Since(began), 0)
	})
}

// When the client goes away, the backend calls of its requests are cancelled.
func TestRequestsEndWithTheirClient(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		f.latency = 2 * time.Second
		for _, r := range validRequests {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			f.ctx = ctx
			began := time.Now()
			ask(r.text)
			equal(t, r.text, time.Since(began), time.Second)
			cancel()
		}
	})
}

// Each kind of request in a pipeline is that of an RPC with a row, and has a response of its name for that RPC's answer.
func TestEveryKindOfAPipelineHasARowAndAResponse(t *testing.T) {
	answers, methods := make(map[protoreflect.FullName]protoreflect.FullName), allMethods()
	for _, name := range request.Methods() {
		answers[methods[name].Input().FullName()] = methods[name].Output().FullName()
	}
	for i := range requestKinds.Fields().Len() {
		kind := requestKinds.Fields().Get(i)
		if response := responseKinds.Fields().ByName(kind.Name()); response == nil || response.Message().FullName() != answers[kind.Message().FullName()] {
			t.Errorf("the kind %s has no row, or no response of that name for the row's answer", kind.Name())
		}
	}
}
