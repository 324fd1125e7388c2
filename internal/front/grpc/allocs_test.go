package grpc

import (
	"context"
	"io"
	"maps"
	"slices"
	"testing"

	"google.golang.org/grpc"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// ready is a member that has every answer at hand.
type ready struct {
	sets
	state  *state.State
	key    causal.ContextKey
	result quorum.Result
}

func (m *ready) State() *state.State { return m.state }

func (m *ready) ContextKey() causal.ContextKey { return m.key }

func (*ready) BucketType(context.Context, string) (replica.BucketType, error) {
	return replica.NewBucketType("default", 3), nil
}

func (m *ready) Get(context.Context, replica.Get) (quorum.Result, error) { return m.result, nil }

func (m *ready) Write(context.Context, replica.Write) (quorum.Result, error) { return m.result, nil }

func (m *ready) BeginGet(_ context.Context, _ replica.Get, done func(quorum.Result, error)) {
	done(m.result, nil)
}

func (m *ready) BeginWrite(_ context.Context, _ replica.Write, done func(quorum.Result, error)) {
	done(m.result, nil)
}

// echo is the stream of a pipeline whose client sends one request at a time.
type echo struct {
	grpc.ServerStream
	ctx      context.Context
	requests chan *ringdv1.PipelineRequests
	answers  chan *ringdv1.PipelineResponses
}

func (s *echo) Context() context.Context { return s.ctx }

func (s *echo) Recv() (*ringdv1.PipelineRequests, error) {
	if r, ok := <-s.requests; ok {
		return r, nil
	}
	return nil, io.EOF
}

func (s *echo) Send(r *ringdv1.PipelineResponses) error {
	s.answers <- r
	return nil
}

// readyRoutes returns a get and a put on each route, from the Enforcer to a member that answers at once. A batch has ten.
func readyRoutes(t testing.TB) map[string]func() {
	s := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 1}, Value: make([]byte, 100), ValueSize: 100}
	object := causal.Write(causal.Object{}, causal.Context{}, s)
	kv := kvOf(&ready{
		state: sets{}.State(), key: causal.NewContextKey([]byte("secret")),
		result: quorum.Result{Object: object, Context: causal.Context{Seen: object.Context}},
	}, admitAll{})
	t.Cleanup(kv.core.Close)
	caller := (&guard.Guard{Accounts: func() (account.Set, error) { return account.Set{}, nil }}).Caller(guard.Credentials{})
	e := Enforcer{Caller: func(context.Context) *guard.Caller { return caller }}
	ctx, _ := e.withCaller(t.Context())
	unary := func(method string, r any, handle grpc.UnaryHandler) func() {
		info := &grpc.UnaryServerInfo{Server: kv, FullMethod: method}
		return func() { must(e.Unary(ctx, r, info, handle)) }
	}
	stream := &echo{ctx: ctx, requests: make(chan *ringdv1.PipelineRequests), answers: make(chan *ringdv1.PipelineResponses)}
	go func() { _ = kv.Pipeline(stream) }()
	t.Cleanup(func() { close(stream.requests) })
	pipelined := func(r *ringdv1.PipelineRequest) func() {
		frame := repeated(1, r)
		return func() {
			stream.requests <- frame
			if e := (<-stream.answers).Responses[0].GetError(); e != nil {
				t.Fatal(e)
			}
		}
	}
	key := &ringdv1.Key{Bucket: []byte("bucket"), Key: []byte("key")}
	get := &ringdv1.GetRequest{Key: key}
	put := &ringdv1.PutRequest{Key: key, Value: s.Value, Context: must(kv.Get(ctx, get)).Context, RequestId: []byte("sixteen bytes, 1"), Options: &ringdv1.WriteOptions{}}
	gets, puts := &ringdv1.BatchGetRequest{Requests: slices.Repeat([]*ringdv1.GetRequest{get}, 10)}, &ringdv1.BatchPutRequest{Requests: slices.Repeat([]*ringdv1.PutRequest{put}, 10)}
	return map[string]func(){
		"unary get":     unary(ringdv1.KV_Get_FullMethodName, get, func(ctx context.Context, _ any) (any, error) { return kv.Get(ctx, get) }),
		"unary put":     unary(ringdv1.KV_Put_FullMethodName, put, func(ctx context.Context, _ any) (any, error) { return kv.Put(ctx, put) }),
		"pipelined get": pipelined(&ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Get{Get: get}}),
		"pipelined put": pipelined(&ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Put{Put: put}}),
		"batch of gets": unary(ringdv1.KV_BatchGet_FullMethodName, gets, func(ctx context.Context, _ any) (any, error) { return kv.BatchGet(ctx, gets) }),
		"batch of puts": unary(ringdv1.KV_BatchPut_FullMethodName, puts, func(ctx context.Context, _ any) (any, error) { return kv.BatchPut(ctx, puts) }),
	}
}

// TestAllocations bounds the allocations of a get and a put. Unlike time, they are the same on every machine.
func TestAllocations(t *testing.T) {
	most := map[string]float64{"unary get": 11, "unary put": 10, "pipelined get": 18, "pipelined put": 17, "batch of gets": 150, "batch of puts": 140}
	for name, send := range readyRoutes(t) {
		if n := testing.AllocsPerRun(100, send); n > most[name] {
			t.Errorf("%s: %v allocations, want at most %v", name, n, most[name])
		}
	}
}

func BenchmarkRoutes(b *testing.B) {
	routes := readyRoutes(b)
	for _, name := range slices.Sorted(maps.Keys(routes)) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				routes[name]()
			}
		})
	}
}
