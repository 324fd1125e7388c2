package grpc

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request"
)

// Enforcer identifies the caller of each call to a gRPC server, and enforces the RPC's access rule.
type Enforcer struct {
	// Caller returns the sender of the call with the given context.
	Caller func(context.Context) *guard.Caller
	// Admit is called for each call that has passed the login. It returns a gRPC status to refuse the call.
	Admit func(context.Context) error
	// Exempt lists the services to which accounts don't apply, in the form "/package.Service/".
	Exempt []string
}

// ServerOptions returns the options that make a server enforce the rules.
func (e Enforcer) ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(e.Unary), grpc.ChainStreamInterceptor(e.stream)}
}

func (e Enforcer) isExempt(method string) bool {
	return slices.ContainsFunc(e.Exempt, func(service string) bool { return strings.HasPrefix(method, service) })
}

// withCaller identifies the sender of a gRPC call. It returns a context that carries the sender,
// and the sender itself.
func (e Enforcer) withCaller(ctx context.Context) (context.Context, *guard.Caller) {
	if caller, ok := CallerOf(ctx); ok {
		return ctx, caller
	}
	caller := e.Caller(ctx)
	return request.WithCaller(ctx, caller), caller
}

// CallerOf returns the sender of a call, if it has come over the network.
func CallerOf(ctx context.Context) (*guard.Caller, bool) {
	caller, ok := request.CallerOf(ctx).(*guard.Caller)
	return caller, ok
}

// Unary is the interceptor for unary calls. ServerOptions includes it.
func (e Enforcer) Unary(
	ctx context.Context, message any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (any, error) {
	if e.isExempt(info.FullMethod) {
		return handle(ctx, message)
	}
	ctx = request.WithArrival(ctx, request.Arrival{Time: clock.Now(), Traceparent: TraceparentOf(ctx)})
	ctx, caller := e.withCaller(ctx)
	if _, ok := info.Server.(coreAuthorizedService); ok {
		return handle(ctx, message)
	}
	var response any
	err := request.Administer(ctx, caller, info.FullMethod, message, func() (err error) {
		response, err = handle(ctx, message)
		return ErrorOf(err)
	})
	return response, StatusOf(err)
}

func (e Enforcer) stream(
	service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	if e.isExempt(info.FullMethod) {
		return handle(service, stream)
	}
	rule, err := request.RuleOf(info.FullMethod)
	if err != nil {
		return StatusOf(err)
	}
	ctx, caller := e.withCaller(stream.Context())
	if !info.IsClientStream { // a stream of requests lasts too long to be part of one trace
		ctx = request.WithArrival(ctx, request.Arrival{Traceparent: TraceparentOf(ctx)})
	}
	// For a call with a single request, check only the login here; the access rule is checked when the
	// request arrives. A client-streaming handler starts before any request has arrived, so its rule
	// must be checked now.
	opening := guard.Request{Action: rule.Name, AnyUser: true}
	if info.IsClientStream {
		opening = rule.Needs(nil)
	}
	if err := caller.Check(ctx, opening); err != nil {
		return StatusOf(err)
	}
	if err := e.Admit(ctx); err != nil {
		return err
	}
	if _, ok := service.(coreAuthorizedService); ok {
		return handle(service, streamWithContext{stream, ctx})
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &guardedStream{streamWithContext: streamWithContext{stream, ctx}, cancel: cancel, caller: caller, rule: rule}
	err = handle(service, s)
	if refusal := s.refusal.Load(); refusal != nil {
		err = *refusal
	}
	if first := s.first.Load(); first != nil && rule.Audit {
		request.RecordAct(caller, *first, ErrorOf(err))
	}
	return err
}

// streamWithContext is a stream whose context has the caller.
type streamWithContext struct {
	grpc.ServerStream
	ctx context.Context
}

// Context implements grpc.ServerStream.
func (s streamWithContext) Context() context.Context { return s.ctx }

// guardedStream is a stream of an administrative RPC. It checks the RPC's access rule for each
// message in both directions, so that the stream ends when the user loses the grant.
type guardedStream struct {
	streamWithContext
	cancel  context.CancelFunc
	caller  *guard.Caller
	rule    request.Rule
	first   atomic.Pointer[guard.Request] // the first request that was allowed
	refusal atomic.Pointer[error]         // the status with which the call has to end
}

// RecvMsg implements grpc.ServerStream.
func (s *guardedStream) RecvMsg(message any) error {
	if err := s.ServerStream.RecvMsg(message); err != nil {
		return err
	}
	asked := s.rule.Needs(message)
	if err := s.check(asked); err != nil {
		return err
	}
	s.first.CompareAndSwap(nil, &asked)
	return nil
}

// SendMsg implements grpc.ServerStream.
func (s *guardedStream) SendMsg(message any) error {
	if first := s.first.Load(); first != nil {
		if err := s.check(*first); err != nil {
			return err
		}
	}
	return s.ServerStream.SendMsg(message)
}

// check authorizes r. If access is denied, it also cancels the stream's handler.
func (s *guardedStream) check(r guard.Request) error {
	err := StatusOf(s.caller.Check(s.ctx, r))
	if err != nil {
		s.refusal.CompareAndSwap(nil, new(err))
		s.cancel()
	}
	return err
}

// TraceparentOf returns the trace context in the metadata of a gRPC call, or "" if there is none.
func TraceparentOf(ctx context.Context) string {
	if values := metadata.ValueFromIncomingContext(ctx, "traceparent"); len(values) > 0 {
		return values[0]
	}
	return ""
}
