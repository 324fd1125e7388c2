package grpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// fixture is a KV service together with its member and its admission control. It records what the service asks for, and
// answers with what the test has set. Besides "default", it has the bucket types in dataKinds.
type fixture struct {
	*clusterMember
	t   *testing.T
	kv  *KV
	ctx context.Context // of the client

	result   quorum.Result // the answer to Get and Write
	parts    []quorum.Part // what Parts reads from, sorted by name
	names    [8][]string   // what List reads from, by partition, sorted
	pageMax  int           // bounds the pages of Parts and List
	latency  time.Duration // how long each call takes
	failAt   int           // the call that fails with errInjected, counted from 1
	queueFor time.Duration // how long each request waits for admission
	refusal  *replica.Error

	mu       sync.Mutex // guards the following while requests run
	calls    []any      // of the types replica.Get, replica.Write, sendCall, partsCall and listCall
	admitted []string   // the class and the bucket type of each request
	underWay [admission.Classes]int
}

type sendCall replica.Write

type partsCall struct {
	replica.Parts
	replica.Options
}

type listCall struct {
	replica.List
	replica.Options
}

var (
	errInjected = &replica.Error{Kind: replica.KindUnavailable, Message: "injected", Needed: 2, Got: 1}
	errBusy     = &replica.Error{Kind: replica.KindOverloaded, Message: "busy", RetryAfter: time.Second}

	dataKinds = map[string]crdt.Kind{
		"counter": crdt.Counter, "set": crdt.Set, "growset": crdt.GrowSet, "map": crdt.Map,
		"register": crdt.Register, "flag": crdt.Flag, "hll": crdt.HyperLogLog,
	}

	// clientContext is a context that a client sends, and storedContext is the one that the fixture answers with.
	clientContext = causal.Context{Seen: causal.Vector{{Actor: 1, Counter: 3}}}
	storedContext = causal.Context{Seen: causal.Vector{{Actor: 1, Counter: 4}}}
)

// withFixture runs test in virtual time. Afterwards it checks that the service has released all that it reserved.
func withFixture(t *testing.T, test func(*testing.T, *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		defer dismiss()
		f := &fixture{clusterMember: newClusterMember(), t: t, ctx: t.Context(), pageMax: math.MaxInt, result: quorum.Result{Context: storedContext}}
		for name, kind := range dataKinds {
			f.setType(name, func(b *replica.BucketType) { b.Data.Kind = kind })
		}
		f.setType("hll", func(b *replica.BucketType) { b.Data.Precision = 10 })
		f.kv = newKV(f, f)
		test(t, f)
		dismiss()
		equal(t, "requests under way", f.underWay, [admission.Classes]int{})
		equal(t, "reserved bytes", f.kv.core.Load().WriteBytes, 0)
	})
}

// kvOf returns the service for a core of its own.
func kvOf(m request.Member, a request.Admission) *KV {
	return &KV{coreService: coreService{request.New(m, a)}}
}

// newKV is kvOf for a member that has only the blocking Get and Write.
func newKV(m request.Member, a request.Admission) *KV { return kvOf(blocking{m}, a) }

// dataTypesOf and recordsOf return services that share the core of kv.
func dataTypesOf(kv *KV) *DataTypes { return &DataTypes{coreService: kv.coreService} }
func recordsOf(kv *KV) *Records     { return &Records{coreService: kv.coreService} }

// blocking gives a member BeginGet and BeginWrite.
type blocking struct{ request.Member }

func (b blocking) BeginGet(ctx context.Context, g replica.Get, done func(quorum.Result, error)) {
	go func() { done(b.Get(ctx, g)) }()
}

func (b blocking) BeginWrite(ctx context.Context, w replica.Write, done func(quorum.Result, error)) {
	go func() { done(b.Write(ctx, w)) }()
}

// setType changes a bucket type, which it creates if necessary.
func (f *fixture) setType(name string, change func(*replica.BucketType)) {
	b := cmp.Or(f.state.BucketTypes[name], replica.NewBucketType(name, 3))
	change(&b)
	f.state.BucketTypes[name] = b
}

func (f *fixture) Admit(t admission.Ticket, r request.Applicant) {
	if f.refusal != nil {
		r.Refuse(f.refusal)
		return
	}
	f.mu.Lock()
	f.admitted = append(f.admitted, t.Class.String()+" "+t.BucketType)
	f.underWay[t.Class]++
	f.mu.Unlock()
	go func() {
		time.Sleep(f.queueFor) // unlike AfterFunc, it sets no expired timer: see record
		r.Begin()
	}()
}

func (f *fixture) Leave(c admission.Class, _ admission.Tenant) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.underWay[c]--
}

// record notes a call of the backend, waits for the latency, and returns the error of the call.
func (f *fixture) record(ctx context.Context, call any) error {
	f.mu.Lock()
	f.calls = append(f.calls, call)
	fails := len(f.calls) == f.failAt
	if _, listing := call.(listCall); !listing && f.underWay == [admission.Classes]int{} {
		f.t.Errorf("a %T runs although no request is admitted", call)
	}
	f.mu.Unlock()
	var timeout time.Duration
	switch call := call.(type) {
	case replica.Get:
		timeout = call.Options.Timeout
	case replica.Write:
		timeout = call.Options.Timeout
	}
	if timeout > 0 && timeout < f.latency { // a member keeps to the timeout, as it does to the context
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	if f.latency > 0 {
		select {
		case <-time.After(f.latency):
		case <-ctx.Done():
		}
	}
	if fails {
		return errInjected
	}
	return ctx.Err()
}

func (*fixture) ContextKey() causal.ContextKey { return causal.NewContextKey([]byte("secret")) }

func (f *fixture) Get(ctx context.Context, g replica.Get) (quorum.Result, error) {
	return f.result, f.record(ctx, g)
}

func (f *fixture) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if len(w.Also) == 0 {
		w.Also = nil
	}
	return f.result, f.record(ctx, w)
}

func (f *fixture) SendThen(_ context.Context, w replica.Write, ended func()) error {
	err := f.record(f.t.Context(), sendCall(w))
	if err == nil {
		ended()
	}
	return err
}

func (f *fixture) Parts(ctx context.Context, ask replica.Parts, o replica.Options) (quorum.Parts, error) {
	rest := slices.DeleteFunc(slices.Clone(f.parts), func(p quorum.Part) bool {
		return p.Name <= ask.After || !strings.HasPrefix(p.Name, ask.Key.Key)
	})
	page := quorum.Parts{Parts: rest, Done: true}
	if n := min(ask.Limit, f.pageMax); n < len(rest) {
		page = quorum.Parts{Parts: rest[:n], Through: rest[n-1].Name}
	}
	return page, f.record(ctx, partsCall{ask, o})
}

func (f *fixture) List(ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options) (quorum.List, error) {
	rest := slices.DeleteFunc(slices.Clone(f.names[p]), func(name string) bool { return ask.Started && name <= ask.After })
	page := quorum.List{Names: rest, Done: true}
	if n := min(ask.Limit, f.pageMax); n < len(rest) {
		page = quorum.List{Names: rest[:n], Through: rest[n-1]}
	}
	return page, f.record(ctx, listCall{ask, o})
}

// fillWriteBudget has one write that is larger than the budget wait in the backend, until release is called.
func (f *fixture) fillWriteBudget() (release func()) {
	latency, ended := f.latency, make(chan struct{})
	ctx, cancel := context.WithCancel(f.ctx)
	f.latency = time.Hour
	f.kv.core.LimitBytes(memory.Unpooled(10))
	go func() {
		defer close(ended)
		_, _ = f.kv.Put(ctx, &ringdv1.PutRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}, Value: make([]byte, 11)})
	}()
	synctest.Wait()
	equal(f.t, "a lone write above the budget is under way", f.kv.core.Load().WriteBytes, 11)
	f.latency = latency
	return func() {
		cancel()
		<-ended
		f.kv.core.LimitBytes(memory.Unpooled(writeBytesMax))
	}
}

// sealed returns a context as a client carries it, as a field in protobuf's text format.
func (f *fixture) sealed(k replica.Key, c causal.Context) string {
	return fmt.Sprintf(" context:%q ", causal.Seal(f.ContextKey(), k.Type, k.Bucket, k.Key, c))
}

// wantCalls checks the calls of the backend that the last request caused.
func (f *fixture) wantCalls(want ...any) {
	f.t.Helper()
	equal(f.t, "calls of the backend", f.calls, want)
}

// objectOf returns an object whose siblings were written concurrently.
func objectOf(siblings ...causal.Sibling) causal.Object {
	var o causal.Object
	for i, s := range siblings {
		s.Dot, s.ValueSize = causal.Dot{Actor: causal.Actor(i + 1), Counter: 1}, len(s.Value)
		o = causal.Write(o, causal.Context{}, s)
	}
	return o
}

// message returns the message that text describes in protobuf's text format.
func message[T any](text string) *T {
	m := new(T)
	if err := prototext.Unmarshal([]byte(text), any(m).(proto.Message)); err != nil {
		panic(fmt.Sprintf("%s: %v", text, err))
	}
	return m
}

// wantMessage checks that got is the message that want describes in protobuf's text format.
func wantMessage[T any](t *testing.T, got *T, want string) {
	t.Helper()
	if !proto.Equal(any(got).(proto.Message), any(message[T](want)).(proto.Message)) {
		t.Errorf("\n got %v\nwant %v", got, message[T](want))
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// detailOf returns the detail of an error that a service returned, or nil if err is nil.
func detailOf(err error) *ringdv1.ErrorDetail {
	if err == nil {
		return nil
	}
	for _, d := range status.Convert(err).Details() {
		return d.(*ringdv1.ErrorDetail)
	}
	return &ringdv1.ErrorDetail{Message: "no detail in: " + err.Error()}
}

// sent is a stream that keeps what is sent, until it fails.
type sent[T any] struct {
	grpc.ServerStream
	ctx   context.Context
	got   []*T
	fails int // after so many; 0 never
}

func (s *sent[T]) Context() context.Context { return s.ctx }

func (s *sent[T]) Send(m *T) error {
	if s.fails > 0 && len(s.got) == s.fails {
		return errors.New("the client left")
	}
	s.got = append(s.got, proto.CloneOf(any(m).(proto.Message)).(any).(*T))
	return nil
}
