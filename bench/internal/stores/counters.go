package stores

import (
	"context"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// Counters is one implementation of server-side counters to be measured. Each key names a counter,
// which begins at zero.
type Counters struct {
	Name string
	// Durability says what is stored when a call is answered.
	Durability string
	// Pids are the processes whose CPU time counts.
	Pids []int
	// Call adds one to a counter. If ReadOnly is set, it only reads the counter.
	Call     func(ctx context.Context, key string) error
	ReadOnly bool
	// MayRepeat says that a call may count twice, because the client sends it again if the answer is late.
	MayRepeat bool
	// Count returns the value of a counter.
	Count func(ctx context.Context, key string) (int64, error)
}

// The names of the counter implementations.
const (
	RingdAtLeastOnce          = "ringd, at least once"
	RingdExactlyOnce          = "ringd, exactly once"
	RingdReadOnly             = "ringd, read-only call"
	RingdInMemory             = "ringd, in memory"
	ActorsWithSingleRedis     = "proto.actor, one Redis"
	ActorsWithReplicatedRedis = "proto.actor, replicated Redis"
	ActorsInMemory            = "proto.actor, in memory"
	PlainGRPC                 = "plain gRPC"
)

// ActorsSetup describes proto.actor and its Redis to readers of the results.
func ActorsSetup() string {
	return "proto.actor-go " + version("github.com/asynkron/protoactor-go") +
		", three members and a cluster client, defaults, a fixed list of members; " +
		"each counter is a grain (a virtual actor) that writes to Redis " + redisVersion() + " before it answers"
}

// ActorsMissing returns nil if StartActors finds the programs that it needs, or an error that says what to install.
func ActorsMissing() error { return redisReplicated().Missing() }

// CounterServer is one process that keeps counters in a map, and serves them by unary gRPC calls.
type CounterServer struct {
	serverProcesses
	conn *grpc.ClientConn
}

// StartCounterServer starts the process, with its log in dir.
func StartCounterServer(ctx context.Context, dir string) (*CounterServer, error) {
	ports, err := freePorts(2)
	if err != nil {
		return nil, err
	}
	c := &CounterServer{}
	c.conn, err = grpc.NewClient(local(ports[0]), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	if err = c.serve(dir, "counter", 0, ports); err == nil {
		err = c.ready(ctx, func(ctx context.Context) error { return listens(ctx, ports[0]) })
	}
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// Counters returns the server's counter implementation.
func (c *CounterServer) Counters() Counters {
	return Counters{
		Name: PlainGRPC, Durability: "nothing is stored, and there is only one process", Pids: c.Pids(),
		Call:  func(ctx context.Context, key string) error { _, err := c.call(ctx, "Increment", key); return err },
		Count: func(ctx context.Context, key string) (int64, error) { return c.call(ctx, "Read", key) },
	}
}

func (c *CounterServer) call(ctx context.Context, method, key string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	var count wrapperspb.Int64Value
	err := c.conn.Invoke(ctx, "/bench.Counter/"+method, wrapperspb.String(key), &count)
	return count.Value, err
}

// Close ends the server.
func (c *CounterServer) Close() error {
	err := c.conn.Close()
	c.kill()
	return err
}

func serveCounter(ctx context.Context, p serverConfig) error {
	var mu sync.Mutex
	counts := make(map[string]int64)
	adding := func(n int64) grpc.MethodHandler {
		return func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			var key wrapperspb.StringValue
			if err := decode(&key); err != nil {
				return nil, err
			}
			mu.Lock()
			defer mu.Unlock()
			counts[key.Value] += n
			return wrapperspb.Int64(counts[key.Value]), nil
		}
	}
	l, err := net.Listen("tcp", local(p.forClients(p.self)))
	if err != nil {
		return err
	}
	s := grpc.NewServer()
	s.RegisterService(&grpc.ServiceDesc{
		ServiceName: "bench.Counter", HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{
			{MethodName: "Increment", Handler: adding(1)},
			{MethodName: "Read", Handler: adding(0)},
		},
	}, nil)
	defer context.AfterFunc(ctx, s.Stop)()
	return s.Serve(l)
}
