package grpc

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
)

// coreService is embedded by the gRPC services that pass all their RPCs to request.Core. The Core
// authorizes those requests itself, so the Enforcer does not.
type coreService struct{ core *request.Core }

// coreAuthorizedService is a service that embeds coreService.
type coreAuthorizedService interface {
	open(context.Context) request.Session
}

// open returns a session for the caller that the Enforcer has identified. A server without an
// Enforcer allows everything.
func (e coreService) open(ctx context.Context) request.Session {
	return e.core.Open(request.CallerOf(ctx))
}

// answer executes the unary request r through request.Core, and converts any error to a gRPC
// status.
func answer[A proto.Message](ctx context.Context, e coreService, r proto.Message) (A, error) {
	out, err := request.As[A](e.open(ctx).Do(ctx, r))
	return out, StatusOf(err)
}

// sendTo returns the function that sends the pages of an answer to a stream.
func sendTo[A any](stream grpc.ServerStreamingServer[A]) func(*A) error {
	return func(page *A) error { return ErrorOf(stream.Send(page)) }
}

// Register registers with server every gRPC service whose RPCs are all implemented by core.
func Register(server grpc.ServiceRegistrar, core *request.Core) {
	e := coreService{core}
	byHand := map[*grpc.ServiceDesc]any{
		&ringdv1.KV_ServiceDesc:        &KV{coreService: e},
		&ringdv1.DataTypes_ServiceDesc: &DataTypes{coreService: e},
		&ringdv1.Records_ServiceDesc:   &Records{coreService: e},
		&ringdv1.Feeds_ServiceDesc:     &Feeds{coreService: e},
		&ringdv1.Groups_ServiceDesc:    &Groups{coreService: e},
		&ringdv1.Services_ServiceDesc:  &Services{coreService: e},
		&ringdv1.Topics_ServiceDesc:    &topicsServer{coreService: e},
	}
	others := servicesOfTable()
	for desc, service := range byHand {
		server.RegisterService(desc, service)
		delete(others, desc.ServiceName)
	}
	for _, desc := range others {
		server.RegisterService(desc, e)
	}
}

// servicesOfTable returns, by name, the descriptors of the services whose RPCs are all unary and
// implemented by request.Core. A bare coreService can serve them.
func servicesOfTable() map[string]*grpc.ServiceDesc {
	all, rows := make(map[string]*grpc.ServiceDesc), request.Methods()
	for _, service := range request.Services() {
		desc := &grpc.ServiceDesc{
			ServiceName: string(service.FullName()),
			HandlerType: (*coreAuthorizedService)(nil),
			Metadata:    service.ParentFile().Path(),
		}
		for i := range service.Methods().Len() {
			method := service.Methods().Get(i)
			if slices.Contains(rows, request.FullName(method)) && !method.IsStreamingClient() &&
				!method.IsStreamingServer() {
				desc.Methods = append(desc.Methods, grpc.MethodDesc{
					MethodName: string(method.Name()),
					Handler:    unaryHandler(method),
				})
			}
		}
		if len(desc.Methods) == service.Methods().Len() {
			all[desc.ServiceName] = desc
		}
	}
	return all
}

// unaryHandler builds the handler that protoc-gen-go-grpc would generate for the given method, with
// a coreService as the implementation.
func unaryHandler(method protoreflect.MethodDescriptor) grpc.MethodHandler {
	name := request.FullName(method)
	input, err := protoregistry.GlobalTypes.FindMessageByName(method.Input().FullName())
	if err != nil {
		panic(err) // can't happen: generated code registers messages together with their services
	}
	return func(
		service any, ctx context.Context, read func(any) error, intercept grpc.UnaryServerInterceptor,
	) (any, error) {
		r := input.New().Interface()
		if err := read(r); err != nil {
			return nil, err
		}
		handle := func(ctx context.Context, _ any) (any, error) {
			return answer[proto.Message](ctx, service.(coreService), r)
		}
		if intercept == nil {
			return handle(ctx, r)
		}
		return intercept(ctx, r, &grpc.UnaryServerInfo{Server: service, FullMethod: name}, handle)
	}
}
