package grpc

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// askFunc sends one request, a PipelineRequest in protobuf's text format, and returns its answer.
type askFunc func(request string) *ringdv1.PipelineResponse

// onEveryRoute runs test once for each way in which a request can reach the service. If a route does not carry
// a kind of request, that request takes its unary RPC.
func onEveryRoute(t *testing.T, test func(*testing.T, *fixture, askFunc)) {
	for _, route := range []string{"unary", "pipeline", "batch", "in parts"} {
		t.Run(route, func(t *testing.T) {
			withFixture(t, func(t *testing.T, f *fixture) {
				test(t, f, func(request string) *ringdv1.PipelineResponse { return f.askBy(route, request) })
			})
		})
	}
}

// ask is the askFunc of unary RPCs.
func (f *fixture) ask(request string) *ringdv1.PipelineResponse { return f.askBy("unary", request) }

func (f *fixture) askBy(route, request string) *ringdv1.PipelineResponse {
	f.calls, f.admitted = nil, nil
	r, ctx := message[ringdv1.PipelineRequest](request), f.ctx
	switch {
	case route == "pipeline":
		s := f.openPipeline()
		s.requests <- repeated(1, r)
		answers := must(s.finish())
		equal(f.t, "answers", len(answers), 1)
		return answers[0]
	case route == "batch" && r.GetGet() != nil:
		result := must(f.kv.BatchGet(ctx, &ringdv1.BatchGetRequest{Requests: []*ringdv1.GetRequest{r.GetGet()}})).Results[0]
		return answerOf(result.Response, result.Error)
	case route == "batch" && r.GetPut() != nil:
		out, err := f.kv.BatchPut(ctx, &ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{r.GetPut()}})
		if err != nil {
			return unaryAnswer(nil, err)
		}
		return answerOf(out.Results[0].Response, out.Results[0].Error)
	case route == "in parts" && r.GetGet() != nil:
		s, all := &sent[ringdv1.GetResponse]{ctx: ctx}, new(ringdv1.GetResponse)
		err := f.kv.GetInParts(r.GetGet(), s)
		for _, part := range s.got {
			proto.Merge(all, part)
		}
		return unaryAnswer(all, err)
	case r.GetGet() != nil:
		return unaryAnswer(f.kv.Get(ctx, r.GetGet()))
	case r.GetPut() != nil:
		return unaryAnswer(f.kv.Put(ctx, r.GetPut()))
	case r.GetDelete() != nil:
		return unaryAnswer(f.kv.Delete(ctx, r.GetDelete()))
	case r.GetUpdate() != nil:
		return unaryAnswer(dataTypesOf(f.kv).Update(ctx, r.GetUpdate()))
	}
	return unaryAnswer(dataTypesOf(f.kv).Fetch(ctx, r.GetFetch()))
}

func unaryAnswer(m proto.Message, err error) *ringdv1.PipelineResponse {
	return answerOf(m, detailOf(err))
}

// answerOf wraps a response, or the failure if there is one, as a pipeline would.
func answerOf(m proto.Message, failure *ringdv1.ErrorDetail) *ringdv1.PipelineResponse {
	if failure != nil {
		m = failure
	}
	out := new(ringdv1.PipelineResponse)
	fields := out.ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		if fields.Get(i).Message() == m.ProtoReflect().Descriptor() {
			out.ProtoReflect().Set(fields.Get(i), protoreflect.ValueOfMessage(m.ProtoReflect()))
			break
		}
	}
	return out
}

// requestFor returns the text of a request for the key "k" in the bucket "b".
func requestFor(kind, bucketType, fields string) string {
	return fmt.Sprintf(`%s{key{bucket_type:%q bucket:"b" key:"k"} %s}`, kind, bucketType, fields)
}

// validRequests has a request for each sequence of backend calls. Each has a timeout of three seconds.
var validRequests = []struct{ admittedAs, text string }{
	{"read default", requestFor("get", "default", `timeout{seconds:3}`)},
	{"write default", requestFor("put", "default", `value:"v" options{timeout{seconds:3}}`)},
	{"write default", requestFor("delete", "default", `options{timeout{seconds:3}}`)},
	{"write default", requestFor("delete", "default", `if_match:true options{timeout{seconds:3}}`)},
	{"write set", requestFor("update", "set", `changes{remove:"a"} changes{remove:"b"} options{timeout{seconds:3}}`)},
	{"write set", requestFor("update", "set", `changes{clear:true} options{timeout{seconds:3}}`)},
	{"read set", requestFor("fetch", "set", `timeout{seconds:3}`)},
	{"read set", requestFor("fetch", "set", `element:"a" timeout{seconds:3}`)},
	{"read set", requestFor("fetch", "set", `count_only:true timeout{seconds:3}`)},
	{"read counter", requestFor("fetch", "counter", `timeout{seconds:3}`)},
}

const (
	injectedAnswer = `error{code:14 message:"injected (needed answers from 2 of the owners, got 1)" needed:2 got:1}`
	busyAnswer     = `error{code:8 message:"busy" retry_after{seconds:1}}`
)

// failEachCall sends a request repeatedly. Each time another backend call fails, and the client must get that error.
func (f *fixture) failEachCall(ask askFunc, request string) {
	f.t.Helper()
	equal(f.t, request, ask(request).GetError(), nil)
	for f.failAt = len(f.calls); f.failAt > 0; f.failAt-- {
		wantMessage(f.t, ask(request), injectedAnswer)
	}
}

// Every request is admitted once, under its class and bucket type. A refused request does not reach the backend.
func TestEveryRequestIsAdmitted(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		for _, r := range validRequests {
			f.refusal = nil
			ask(r.text)
			equal(t, r.text, f.admitted, []string{r.admittedAs})
			f.refusal = errBusy
			wantMessage(t, ask(r.text), busyAnswer)
			f.wantCalls()
		}
	})
}

// No error of the backend is swallowed, changed or retried.
func TestBackendErrorsReachTheClient(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		for _, r := range validRequests {
			f.failEachCall(ask, r.text)
		}
		for _, kind := range []string{"get", "put", "delete", "update", "fetch"} {
			equal(t, kind+" of an unknown bucket type", codes.Code(ask(requestFor(kind, "unknown", "")).GetError().GetCode()), codes.NotFound)
			f.wantCalls()
		}
	})
}

// Only at-most-once writes are answered before their outcome is known.
func TestDeliveries(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		for delivery := range ringdv1.Delivery_name {
			o := fmt.Sprintf("options{delivery:%d}", delivery)
			for _, r := range []string{
				requestFor("put", "", o), requestFor("delete", "", o+f.sealed(plainKey, clientContext)), requestFor("update", "set", o+`changes{add:"a"}`),
			} {
				f.failEachCall(ask, r)
				w, awaited := f.calls[0].(replica.Write)
				once := ringdv1.Delivery(delivery) == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE
				equal(t, r+" is awaited", awaited, ringdv1.Delivery(delivery) != ringdv1.Delivery_DELIVERY_AT_MOST_ONCE)
				equal(t, r+" is exactly once", w.Once, once)
				equal(t, r+" is strict", w.Options.Sloppy == replica.Off, once)
			}
		}
	})
}

// Puts and updates count against the budget of write bytes for as long as they run.
func TestEveryWriteCountsItsBytes(t *testing.T) {
	onEveryRoute(t, func(t *testing.T, f *fixture, ask askFunc) {
		f.latency = 2 * time.Second
		value := fmt.Sprintf("%q", strings.Repeat("v", 100))
		for _, r := range []string{requestFor("put", "", "value:"+value), requestFor("update", "register", "changes{assign:"+value+"}")} {
			counted := make(chan int64, 1)
			time.AfterFunc(time.Second, func() { counted <- f.kv.core.Load().WriteBytes })
			ask(r)
			equal(t, "the value is counted", <-counted >= 100, true)
			release := f.fillWriteBudget()
			equal(t, "a second write", codes.Code(ask(r).GetError().GetCode()), codes.ResourceExhausted)
			f.wantCalls()
			release()
		}
	})
}

// Clients decide by the code and the detail of an error whether they may try again.
func TestErrorTranslation(t *testing.T) {
	for kind, code := range map[replica.Kind]codes.Code{
		replica.KindInternal: codes.Internal, replica.KindInvalid: codes.InvalidArgument, replica.KindNotFound: codes.NotFound,
		replica.KindPrecondition: codes.FailedPrecondition, replica.KindAborted: codes.Aborted,
		replica.KindUnknown: codes.DeadlineExceeded, replica.KindOverloaded: codes.ResourceExhausted,
		replica.KindUnavailable: codes.Unavailable, replica.KindStaleRing: codes.Unavailable, replica.KindNotOwner: codes.Unavailable,
		replica.KindStorage: codes.Unavailable, replica.KindCorrupt: codes.Unavailable,
		replica.KindUnauthenticated: codes.Unauthenticated, replica.KindDenied: codes.PermissionDenied,
	} {
		for _, applied := range []bool{false, true} {
			err := StatusOf(fmt.Errorf("wrapped: %w", &replica.Error{Kind: kind, Field: "f\xff", Message: "m\xff", MaybeApplied: applied, Lasting: !applied}))
			if applied { // no other status keeps stock clients from repeating the write
				equal(t, kind.String(), status.Code(err), codes.DeadlineExceeded)
			} else {
				equal(t, kind.String(), status.Code(err), code)
			}
			wantMessage(t, detailOf(err), fmt.Sprintf(`code:%d field:"f\uFFFD" message:"m\uFFFD" maybe_applied:%t lasting:%t`, code, applied, !applied))
		}
	}
	for err, code := range map[error]codes.Code{context.Canceled: codes.DeadlineExceeded, context.DeadlineExceeded: codes.DeadlineExceeded, io.EOF: codes.Internal} {
		equal(t, err.Error(), status.Code(StatusOf(fmt.Errorf("wrapped: %w", err))), code)
	}
}
