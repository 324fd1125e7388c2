package command

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// withFakeClock calls test in a synctest bubble, with a copy of the session. The bubble's clock stands still while a member
// works on a request. So a command's time limits expire only by its own waiting, however busy the machine is.
//
// The commands may use unary calls, pipelines and streams that end by themselves, without TLS.
func (s *session) withFakeClock(test func(*session)) {
	s.t.Helper()
	p := &bubbleProxy{requests: make(chan proxiedRequest), results: make(chan proxiedResult)}
	var sending sync.WaitGroup
	sending.Go(func() { p.sendAll(s.t.Context()) })
	defer sending.Wait()
	defer close(p.requests)
	synctest.Test(s.t, func(t *testing.T) {
		inside := *s
		inside.t = t
		inside.dial = func(ctx context.Context, address string) (net.Conn, error) {
			return p.listen(t.Context(), address).DialContext(ctx)
		}
		test(&inside)
	})
}

// bubbleProxy takes requests inside a bubble, and sends them to members from outside, one at a time. Its channels are made
// outside the bubble, so the bubble's clock can't advance while a goroutine waits for them.
type bubbleProxy struct {
	requests chan proxiedRequest
	results  chan proxiedResult
}

// proxiedRequest is the only request of a call, or one frame of a pipeline.
type proxiedRequest struct {
	address, method string
	message         proto.Message
	responseType    protoreflect.MessageDescriptor
}

type proxiedResult struct {
	responses []proto.Message
	err       error
}

// listen serves in place of the member with the given address, until ctx ends.
func (p *bubbleProxy) listen(ctx context.Context, address string) *bufconn.Listener {
	listener := bufconn.Listen(64 << 10)
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, caller grpc.ServerStream) error { return p.forward(address, caller) }))
	go func() { _ = server.Serve(listener) }() // the bubble waits for it
	context.AfterFunc(ctx, server.Stop)
	return listener
}

// forward answers one call inside the bubble.
func (p *bubbleProxy) forward(address string, caller grpc.ServerStream) error {
	name, method, err := methodOf(caller)
	if err != nil {
		return err
	}
	for {
		request := newMessage(method.Input())
		if caller.RecvMsg(request) != nil {
			return nil // the caller has sent everything, or has gone
		}
		extendTimeouts(request.ProtoReflect())
		p.requests <- proxiedRequest{address, name, request, method.Output()}
		result := <-p.results
		for _, response := range result.responses {
			if err := caller.SendMsg(response); err != nil {
				return err
			}
		}
		if result.err != nil {
			return result.err
		}
	}
}

// extendTimeouts makes all timeouts in a request generous, because the member measures them by the real clock.
func extendTimeouts(m protoreflect.Message) {
	for f, v := range m.Range {
		switch {
		case f.Message() == nil, f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				extendTimeouts(v.List().Get(i).Message())
			}
		case f.Name() == "timeout":
			m.Set(f, protoreflect.ValueOfMessage(durationpb.New(patient).ProtoReflect()))
		default:
			extendTimeouts(v.Message())
		}
	}
}

// sendAll runs outside the bubble until the channel of requests is closed.
func (p *bubbleProxy) sendAll(ctx context.Context) {
	conns := make(map[string]*grpc.ClientConn)
	for r := range p.requests {
		if conns[r.address] == nil {
			conn, err := grpc.NewClient(r.address, grpc.WithTransportCredentials(insecure.NewCredentials()))
			must(err) // only wrong options make it fail
			conns[r.address] = conn
		}
		responses, err := r.send(ctx, conns[r.address])
		p.results <- proxiedResult{responses, err}
	}
	for _, conn := range conns {
		_ = conn.Close()
	}
}

// send sends the request on a stream of its own, and returns all responses to it.
func (r proxiedRequest) send(ctx context.Context, conn *grpc.ClientConn) (responses []proto.Message, _ error) {
	ctx, cancel := context.WithTimeout(ctx, patient)
	defer cancel()
	frame, isPipeline := r.message.(*ringdv1.PipelineRequests)
	member, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: isPipeline, ServerStreams: true}, r.method)
	if err != nil {
		return nil, err
	}
	if err := member.SendMsg(r.message); err != nil && !errors.Is(err, io.EOF) { // after io.EOF, RecvMsg has the reason
		return nil, err
	}
	if !isPipeline {
		return receiveAll(member, r.responseType)
	}
	for unanswered := len(frame.Requests); unanswered > 0; {
		answers := new(ringdv1.PipelineResponses)
		if err := member.RecvMsg(answers); err != nil {
			return responses, err
		}
		responses = append(responses, answers)
		unanswered -= len(answers.Responses)
	}
	return responses, nil
}

// receiveAll returns the responses up to the end of a call.
func receiveAll(call grpc.ClientStream, responseType protoreflect.MessageDescriptor) (responses []proto.Message, _ error) {
	for {
		response := newMessage(responseType)
		if err := call.RecvMsg(response); errors.Is(err, io.EOF) {
			return responses, nil
		} else if err != nil {
			return responses, err
		}
		responses = append(responses, response)
	}
}
