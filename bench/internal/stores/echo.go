package stores

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"runtime"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ringd/ringd/internal/load"
)

// This service sends back what it gets, either by one call for each message, or by a stream whose
// messages may contain many values.
const (
	echoUnary  = "/bench.Echo/Unary"
	echoStream = "/bench.Echo/Stream"
)

var (
	echoStreamDesc = grpc.StreamDesc{
		StreamName:    "Stream",
		ServerStreams: true,
		ClientStreams: true,
		Handler:       answerStream,
	}
	echoService = grpc.ServiceDesc{
		ServiceName: "bench.Echo", HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{{MethodName: "Unary", Handler: answerUnary}},
		Streams: []grpc.StreamDesc{echoStreamDesc},
	}
)

func answerUnary(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	m := new(wrapperspb.BytesValue)
	return m, decode(m)
}

func answerStream(_ any, stream grpc.ServerStream) error {
	for {
		m := new(wrapperspb.BytesValue)
		if err := stream.RecvMsg(m); err != nil {
			return nil // the client has ended the stream
		}
		if err := stream.SendMsg(m); err != nil {
			return err
		}
	}
}

func serveEcho(ctx context.Context, p serverConfig) error {
	l, err := net.Listen("tcp", local(p.forClients(p.self)))
	if err != nil {
		return err
	}
	s := grpc.NewServer()
	s.RegisterService(&echoService, nil)
	defer context.AfterFunc(ctx, s.Stop)()
	return s.Serve(l)
}

func echoes() Kind {
	return Kind{
		Name: "unary", Limit: true, Missing: installed,
		Setup: "a gRPC call that sends the value back, to a process that does nothing else",
		Start: func(ctx context.Context, dir string) (Cluster, error) { return startEcho(ctx, dir, openUnary) },
	}
}

func streams() Kind {
	return Kind{
		Name: "stream", Limit: true, Missing: installed,
		Setup: "the same over one bidirectional gRPC stream, in which all that waits is sent as one message",
		Start: func(ctx context.Context, dir string) (Cluster, error) { return startEcho(ctx, dir, openStream) },
	}
}

type echoCluster struct {
	serverProcesses
	conn *grpc.ClientConn
	open func(*grpc.ClientConn) (load.Store, error)
}

func startEcho(ctx context.Context, dir string, open func(*grpc.ClientConn) (load.Store, error)) (Cluster, error) {
	ports, err := freePorts(2)
	if err != nil {
		return nil, err
	}
	c := &echoCluster{open: open}
	c.conn, err = grpc.NewClient(local(ports[0]), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	if err = c.serve(dir, "echo", 0, ports); err == nil {
		err = c.ready(ctx, func(ctx context.Context) error { return unary(ctx, c.conn, nil) })
	}
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// Open implements Cluster.
func (c *echoCluster) Open(context.Context, string) (load.Store, error) { return c.open(c.conn) }

// Close implements Cluster.
func (c *echoCluster) Close() error {
	err := c.conn.Close()
	c.kill()
	return err
}

func unary(ctx context.Context, conn *grpc.ClientConn, value []byte) error {
	return conn.Invoke(ctx, echoUnary, wrapperspb.Bytes(value), new(wrapperspb.BytesValue))
}

func openUnary(conn *grpc.ClientConn) (load.Store, error) {
	return putOnly(func(ctx context.Context, _ string, value []byte) error { return unary(ctx, conn, value) }), nil
}

// sharedStream is one stream that many callers share. A message contains any number of requests. Each
// consists of the caller's number, the length of the value, and the value.
type sharedStream struct {
	stream grpc.ClientStream
	kick   chan struct{}
	mu     struct {
		sync.Mutex
		frame []byte
		next  uint32
		calls map[uint32]chan error
		err   error // set when the stream has ended
	}
}

const requestHead = 8

func openStream(conn *grpc.ClientConn) (load.Store, error) {
	// The stream ends with the connection.
	stream, err := conn.NewStream(context.Background(), &echoStreamDesc, echoStream)
	if err != nil {
		return nil, err
	}
	c := &sharedStream{stream: stream, kick: make(chan struct{}, 1)}
	c.mu.calls = make(map[uint32]chan error)
	go c.send()
	go c.receive()
	return putOnly(c.put), nil
}

func (c *sharedStream) put(_ context.Context, _ string, value []byte) error {
	answer := make(chan error, 1)
	c.mu.Lock()
	if c.mu.err != nil {
		defer c.mu.Unlock()
		return c.mu.err
	}
	c.mu.next++
	c.mu.calls[c.mu.next] = answer
	c.mu.frame = binary.LittleEndian.AppendUint32(c.mu.frame, c.mu.next)
	c.mu.frame = binary.LittleEndian.AppendUint32(c.mu.frame, uint32(len(value)))
	c.mu.frame = append(c.mu.frame, value...)
	c.mu.Unlock()
	select {
	case c.kick <- struct{}{}:
	default:
	}
	return <-answer
}

func (c *sharedStream) send() {
	for {
		select {
		case <-c.kick:
		case <-c.stream.Context().Done():
			return
		}
		runtime.Gosched() // lets others that are ready to put join the message
		c.mu.Lock()
		frame := c.mu.frame
		c.mu.frame = nil
		c.mu.Unlock()
		if len(frame) > 0 && c.stream.SendMsg(wrapperspb.Bytes(frame)) != nil {
			return // receive reports the error to the callers
		}
	}
}

func (c *sharedStream) receive() {
	for {
		m := new(wrapperspb.BytesValue)
		err := c.stream.RecvMsg(m)
		c.mu.Lock()
		if err != nil {
			c.mu.err = errors.Join(errors.New("the stream has ended"), err)
			for _, answer := range c.mu.calls {
				answer <- c.mu.err
			}
			c.mu.Unlock()
			return
		}
		for rest := m.Value; len(rest) >= requestHead; rest = rest[requestHead+binary.LittleEndian.Uint32(rest[4:]):] {
			caller := binary.LittleEndian.Uint32(rest)
			c.mu.calls[caller] <- nil
			delete(c.mu.calls, caller)
		}
		c.mu.Unlock()
	}
}
