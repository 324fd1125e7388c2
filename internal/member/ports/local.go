package ports

import (
	"context"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request"
)

// inProcessServer serves the in-process client of a program that embeds the member. It implements
// client.Local. Its requests run as the caller request.Program, which needs no account.
type inProcessServer struct {
	// methods maps full gRPC method names to unary handlers, which the in-process client calls
	// directly.
	methods map[string]localMethod
	// server serves streaming calls over in-memory connections.
	server   *grpc.Server
	listener *bufconn.Listener
}

type localMethod struct {
	service any
	handler grpc.MethodHandler
}

// localBufferBytes is the buffer size, in each direction, of an in-memory connection.
const localBufferBytes = 256 << 10

func newInProcessServer() *inProcessServer {
	return &inProcessServer{
		methods:  make(map[string]localMethod),
		server:   grpc.NewServer(grpcfront.ServerOptions()...),
		listener: bufconn.Listen(localBufferBytes),
	}
}

// RegisterService implements grpc.ServiceRegistrar.
func (l *inProcessServer) RegisterService(desc *grpc.ServiceDesc, service any) {
	l.server.RegisterService(desc, service)
	for _, m := range desc.Methods {
		l.methods["/"+desc.ServiceName+"/"+m.MethodName] = localMethod{service, m.Handler}
	}
}

// serve runs the in-memory gRPC server until it is stopped. The error is ignored, because an
// in-memory listener fails only when it is closed.
func (l *inProcessServer) serve() { _ = l.server.Serve(l.listener) }

// Dial implements client.Local.
func (l *inProcessServer) Dial(ctx context.Context) (net.Conn, error) {
	return l.listener.DialContext(ctx)
}

// Invoke implements client.Local. It copies the request and the response, because the member keeps
// values in its caches and the caller may change its own bytes.
func (l *inProcessServer) Invoke(ctx context.Context, method string, asked, response any) error {
	m, ok := l.methods[method]
	if !ok {
		return status.Errorf(codes.Unimplemented, "there is no method %s", method)
	}
	// Replace the metadata and the caller in ctx. The embedding program may pass the context of one
	// of its own gRPC handlers, and this request must not inherit them from that call.
	sent, _ := metadata.FromOutgoingContext(ctx)
	ctx = metadata.NewIncomingContext(ctx, sent)
	ctx = request.WithCaller(ctx, request.Program)
	ctx = request.WithArrival(ctx, request.Arrival{Traceparent: grpcfront.TraceparentOf(ctx)})
	out, err := m.call(ctx, asked)
	if err == nil {
		proto.Merge(response.(proto.Message), out.(proto.Message))
	}
	return err
}

// call runs the method on a copy of the request. A put is not copied, because the client has already copied its value.
func (m localMethod) call(ctx context.Context, asked any) (any, error) {
	if put, ok := asked.(*ringdv1.PutRequest); ok {
		return m.service.(ringdv1.KVServer).Put(ctx, put)
	}
	return m.handler(m.service, ctx, func(into any) error {
		proto.Merge(into.(proto.Message), asked.(proto.Message))
		return nil
	}, nil)
}
