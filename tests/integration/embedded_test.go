package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringd/ringd"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/service"
)

type tally struct{ N int }

// newCounter returns a service, and its method that adds to a number. The method fails for -1, and panics for -2.
func newCounter(name string, o service.Options) (*service.Service[tally], service.Method[int, int]) {
	s := service.Strict[tally](name, o)
	return s, service.Handle(s, "add", func(_ context.Context, e *service.Entity[tally], n int) (int, error) {
		switch n {
		case -1:
			return 0, errors.New("no")
		case -2:
			panic("out of tea")
		}
		e.State.N += n
		return e.State.N, nil
	})
}

var once = client.Deliver(client.ExactlyOnce)

// alone returns the configuration of a cluster of one member.
func alone(t *testing.T) ringd.Config {
	config := ringd.DefaultConfig()
	config.Name, config.DataDir, config.Listen, config.Memory = "solo", t.TempDir(), "127.0.0.1:0", 512<<20
	config.BootstrapExpect, config.Partitions, config.Replicas, config.Logger = 1, 8, 1, slog.New(slog.DiscardHandler)
	return config
}

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func start(t *testing.T, config ringd.Config, services ...ringd.Service) *ringd.Member {
	t.Helper()
	m, err := ringd.Start(patient(t), config, services...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}

func wantStartError(t *testing.T, text string, config ringd.Config, services ...ringd.Service) {
	t.Helper()
	m, err := ringd.Start(patient(t), config, services...)
	if err == nil {
		err = errors.Join(errors.New("the member has started"), m.Close())
	}
	if !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %q, want %q in it", err, text)
	}
}

func TestStartRefusesABadConfiguration(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, c := range []struct {
		text   string
		change func(*ringd.Config)
	}{
		{"--data-dir is missing", func(c *ringd.Config) { c.DataDir = "" }},
		{"begin with DefaultConfig", func(c *ringd.Config) { *c = ringd.Config{DataDir: c.DataDir} }},
		{"--partitions", func(c *ringd.Config) { c.Partitions = 3 }},
		{"in use", func(c *ringd.Config) { c.Listen, c.Gossip, c.HTTP = taken.Addr().String(), c.Listen, c.Listen }},
		{"in use", func(c *ringd.Config) { c.HTTP = taken.Addr().String() }},
		{"in use", func(c *ringd.Config) { c.Gossip = taken.Addr().String() }},
	} {
		config := alone(t)
		c.change(&config)
		wantStartError(t, c.text, config)
	}
}

func TestStartEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if m, err := ringd.Start(ctx, alone(t)); err == nil {
		t.Errorf("the member has started; closing it: %v", m.Close())
	} else if !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
}

func withMethod[S any](s *service.Service[S], names ...string) *service.Service[S] {
	for _, name := range names {
		service.Handle(s, name, func(context.Context, *service.Entity[S], int) (int, error) { return 0, nil })
	}
	return s
}

func TestStartRefusesABadService(t *testing.T) {
	strict := func(name string, o service.Options, methods ...string) ringd.Service {
		return withMethod(service.Strict[tally](name, o), methods...)
	}
	var none service.Options
	timed := withMethod(service.InMemory[tally]("s", none), "m")
	timed.OnTimer(func(context.Context, *service.Entity[tally], string) error { return nil })
	var many []ringd.Service
	for i := range 100 {
		many = append(many, strict(fmt.Sprint("service-", i), none, "m"))
	}
	for text, services := range map[string][]ringd.Service{
		"invalid service name":  {strict("a:b", none, "m")},
		"has no methods":        {strict("s", none)},
		"another method has it": {strict("s", none, "m", "m")},
		`method "" is empty`:    {strict("s", none, "")},
		"two services":          {strict("s", none, "m"), strict("s", none, "m")},
		"an option is negative": {strict("s", service.Options{QueueMax: -1}, "m")},
		"OnceWindow is 1s":      {strict("s", service.Options{OnceWindow: time.Second}, "m")},
		`BucketType is "a b"`:   {strict("s", service.Options{BucketType: "a b"}, "m")},
		"only in memory":        {withMethod(service.InMemory[tally]("s", service.Options{BucketType: "b"}), "m")},
		"timers need a strict":  {timed},
		"has no exported field": {withMethod(service.Strict[service.Map]("s", none), "m")},
		"has too many services": many,
	} {
		wantStartError(t, text, alone(t), services...)
	}
}

// lockedBuffer is a log that a test may read while a member writes it.
type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// gather returns the values of a registry by name and label values, such as "calls,counter,ok". For a histogram, that is
// its count.
func gather(t *testing.T, registry *prometheus.Registry) map[string]float64 {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := make(map[string]float64)
	for _, f := range families {
		for _, m := range f.Metric {
			name := f.GetName()
			for _, label := range m.Label {
				name += "," + label.GetValue()
			}
			values[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
	}
	return values
}

func TestTheLifeOfAnEmbeddedMember(t *testing.T) {
	var log lockedBuffer
	config, registry, collector := alone(t), prometheus.NewRegistry(), proctest.StartCollector(t)
	config.Logger, config.Registry, config.Traces.Endpoint = slog.New(slog.NewTextHandler(&log, nil)), registry, collector.URL
	counter, add := newCounter("counter", service.Options{Timeout: time.Minute})
	unused, _ := newCounter("unused", service.Options{})
	m := start(t, config, counter, unused)
	c := m.Client()
	if total, err := add.Call(patient(t), c, "k", 3, once); err != nil || total != 3 {
		t.Fatalf("the first call gets %d, %v", total, err)
	}

	t.Run("local client", func(t *testing.T) { testLocalClient(t, m) })

	t.Run("metrics", func(t *testing.T) {
		before := gather(t, registry)
		for _, n := range []int{0, 1, 0, -1, -2} {
			_, _ = add.Call(patient(t), c, "other", n)
		}
		after := gather(t, registry)
		for name, least := range map[string]float64{
			"ringd_service_call_seconds,ok,counter": 3, "ringd_service_call_seconds,failed,counter": 1,
			"ringd_service_panics_total,counter": 1, "ringd_service_loads_total,counter": 1, "ringd_service_entities,counter": 1,
		} {
			if got := after[name] - before[name]; got < least {
				t.Errorf("%s has risen by %v, want at least %v", name, got, least)
			}
		}
		for _, name := range []string{"ringd_service_conflicts_total,counter", "ringd_service_calls_under_way,counter", "ringd_service_loads_total,unused"} {
			if got, ok := after[name]; !ok || got != 0 {
				t.Errorf("%s is %v (present: %v), want 0", name, got, ok)
			}
		}
	})

	t.Run("trace", func(t *testing.T) {
		caller := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{7}, SpanID: trace.SpanID{7}, TraceFlags: trace.FlagsSampled})
		for ctx := trace.ContextWithSpanContext(patient(t), caller); !hasTracedCall(collector); time.Sleep(200 * time.Millisecond) {
			if _, err := add.Call(ctx, c, "traced", 1); err != nil {
				t.Fatalf("the collector has %d spans, and none of a call: %v", len(collector.Spans()), err)
			}
		}
	})

	t.Run("what is in use is refused", func(t *testing.T) {
		second := alone(t)
		second.DataDir = config.DataDir
		wantStartError(t, config.DataDir, second)
		second = alone(t)
		second.Registry = registry
		wantStartError(t, "WrapRegistererWith", second)
		if len(gather(t, registry)) == 0 {
			t.Error("the second member has unregistered the metrics of the first")
		}
	})

	if err := errors.Join(m.Close(), m.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := add.Call(patient(t), c, "k", 1); !errors.Is(err, client.ErrClosed) {
		t.Errorf("a call after Close: %v", err)
	}
	if _, err := c.Admin().Status(patient(t), &ringdv1.StatusRequest{}); err == nil {
		t.Error("the member has told its status after Close")
	}
	if left := gather(t, registry); len(left) > 0 {
		t.Errorf("%d series are still registered", len(left))
	}
	for _, text := range []string{"serving", "out of tea", "stopping"} {
		if !strings.Contains(log.String(), text) {
			t.Errorf("the program's log lacks %q:\n%s", text, log.String())
		}
	}

	again := start(t, config, counter)
	if total, err := add.Call(patient(t), again.Client(), "k", 1, once); err != nil || total != 4 {
		t.Errorf("after a new start, the call gets %d, %v", total, err)
	}
}

// hasTracedCall reports whether the caller's trace has a span of a call, with a request for the state below it.
func hasTracedCall(collector *proctest.Collector) bool {
	calls, spans := make(map[string]bool), collector.Spans()
	for _, span := range spans {
		calls[string(span.SpanId)] = span.TraceId[0] == 7 && span.Name == "counter/add"
	}
	for _, span := range spans {
		if calls[string(span.ParentSpanId)] {
			return true
		}
	}
	return false
}

func testLocalClient(t *testing.T, m *ringd.Member) {
	ctx, bucket := patient(t), m.Client().Bucket("b")
	remote, err := client.Dial(ctx, m.Endpoints().GRPC)
	if err != nil {
		t.Fatal(err)
	}
	defer remote.Close()

	value := []byte("value")
	if _, err := bucket.Put(ctx, "k", value, once); err != nil {
		t.Fatal(err)
	}
	// The program may change the slices that it has passed or got. The member's cache must not notice.
	clear(value)
	for _, b := range []*client.Bucket{bucket, bucket, remote.Bucket("b")} {
		found, err := b.Get(ctx, "k")
		if err != nil || string(found.Siblings[0].Value) != "value" {
			t.Fatalf("the key has %v, %v", found, err)
		}
		clear(found.Siblings[0].Value)
		clear(found.Context)
	}

	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	for _, c := range []struct {
		kind error
		do   func() (any, error)
	}{
		{client.ErrNotFound, func() (any, error) { return bucket.Get(ctx, "missing") }},
		{client.ErrNotFound, func() (any, error) { return m.Client().BucketType("missing").Bucket("b").Get(ctx, "k") }},
		{client.ErrInvalid, func() (any, error) { return bucket.Put(ctx, "k", nil, client.IfAbsent()) }},
		{client.ErrInvalid, func() (any, error) { return bucket.Expire(ctx, "k", time.Hour) }},
		{client.ErrInvalid, func() (any, error) { return bucket.Put(ctx, "k", make([]byte, 1<<20+1)) }},
		{context.Canceled, func() (any, error) { return bucket.Get(cancelled, "k") }},
	} {
		if _, err := c.do(); !errors.Is(err, c.kind) {
			t.Errorf("the error is %v, want %v", err, c.kind)
		}
	}

	var keys []string
	for key, err := range bucket.Keys(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, key)
	}
	if !slices.Equal(keys, []string{"k"}) {
		t.Errorf("the bucket has the keys %q", keys)
	}
}

// Calls that are in progress must leave room for the writes of their entities.
func TestCallsWithLargeArgumentsDontStarveWrites(t *testing.T) {
	entered, release := make(chan struct{}, 64), make(chan struct{})
	s := service.InMemory[struct{}]("s", service.Options{Timeout: time.Minute})
	wait := service.Handle(s, "wait", func(ctx context.Context, _ *service.Entity[struct{}], _ int) (int, error) {
		entered <- struct{}{}
		select {
		case <-release:
		case <-ctx.Done():
		}
		return 0, nil
	})
	m, ctx := start(t, alone(t), s), patient(t)
	var calls sync.WaitGroup
	defer calls.Wait()
	defer close(release)
	// A member with 512 MiB allows 16 MiB of writes in progress.
	body := append([]byte("0"), bytes.Repeat([]byte(" "), 1<<20-1)...)
	for i := range 16 {
		calls.Go(func() {
			if _, err := m.Client().Service("s").Call(ctx, fmt.Sprint(i), "wait", body); err != nil {
				t.Error(err)
			}
		})
		select {
		case <-entered:
		case <-ctx.Done():
			t.Fatal("a call has not begun")
		}
	}
	if _, err := m.Client().Bucket("b").Put(ctx, "k", []byte("v")); err != nil {
		t.Error(err)
	}
	soon, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if _, err := wait.Call(soon, m.Client(), "further", 0); err == nil || len(entered) > 0 {
		t.Errorf("a call beyond the limit has begun, and got %v", err)
	}
}
