package e2e

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// spanPaths returns, for each span of a trace, the names from its topmost ancestor down to it, such as "put/store/disk".
func spanPaths(c *proctest.Collector, traceID string) (paths []string) {
	spans := slices.DeleteFunc(c.Spans(), func(s *tracepb.Span) bool { return hex.EncodeToString(s.TraceId) != traceID })
	for _, s := range spans {
		path := s.Name
		for {
			i := slices.IndexFunc(spans, func(p *tracepb.Span) bool { return bytes.Equal(p.SpanId, s.ParentSpanId) })
			if i < 0 {
				break
			}
			s = spans[i]
			path = s.Name + "/" + path
		}
		paths = append(paths, path)
	}
	return paths
}

func waitForSpans(t *testing.T, c *proctest.Collector, traceID string, want ...string) {
	t.Helper()
	wait.For(t, "spans", func(context.Context) error {
		paths := spanPaths(c, traceID)
		for _, path := range want {
			if !slices.Contains(paths, path) {
				return fmt.Errorf("%q is not among %q", path, paths)
			}
		}
		return nil
	})
}

func TestTracesReachFromTheClientToTheDisks(t *testing.T) {
	t.Parallel()
	collector := proctest.StartCollector(t)
	flags := []string{"--trace-endpoint", collector.URL, "--trace-share", "0"}
	c := proctest.Start(t, 3, flags...)
	exporter, err := otlptracegrpc.New(t.Context(), otlptracegrpc.WithEndpointURL(collector.URL))
	if err != nil {
		t.Fatal(err)
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithSyncer(exporter))
	defer func() { _ = provider.Shutdown(context.Background()) }()
	bucket := c.Client().Bucket("carts\xff")

	for name, value := range map[string][]byte{"on the stream": []byte("v"), "in a call of its own": make([]byte, 300<<10)} {
		t.Run(name, func(t *testing.T) {
			ctx, span := provider.Tracer("test").Start(t.Context(), "checkout")
			if _, err := bucket.Put(ctx, "secret", value, client.W(client.All)); err != nil {
				t.Fatal(err)
			}
			if _, err := bucket.Get(ctx, "secret"); err != nil {
				t.Fatal(err)
			}
			span.End()
			const put = "checkout/ringd put/put/"
			waitForSpans(t, collector, span.SpanContext().TraceID().String(),
				put+"write/vnode", put+"write/disk", put+"store/queue", put+"store/disk", "checkout/ringd get/get/read/vnode")
		})
	}

	gateway := proctest.New(t, "front", t.TempDir(), proctest.Args(flags...))
	gateway.Start("--role", "gateway", "--join", c.Members[0].At.GRPC)
	const unsampled, sampled = "11111111111111111111111111111111", "22222222222222222222222222222222"
	kv := proctest.KV(t, gateway)
	for _, traceparent := range []string{"", "malformed", "00-" + unsampled + "-3333333333333333-00", "00-" + sampled + "-3333333333333333-01"} {
		wait.For(t, "a write through the gateway", func(ctx context.Context) error {
			_, err := kv.Put(metadata.AppendToOutgoingContext(ctx, "traceparent", traceparent), &ringdv1.PutRequest{
				Key: &ringdv1.Key{Bucket: []byte("b"), Key: []byte("secret")},
			})
			return err
		})
	}
	waitForSpans(t, collector, sampled, "put/forward", "put/put/write/disk", "put/put/store/disk")
	traces := make(map[string]bool)
	for _, s := range collector.Spans() {
		traces[string(s.TraceId)] = true
		if strings.Contains(s.String(), "secret") || s.EndTimeUnixNano < s.StartTimeUnixNano {
			t.Errorf("a span names the key, or ends before it begins: %v", s)
		}
	}
	if len(traces) != 3 {
		t.Errorf("got %d traces, want the three that their senders have sampled", len(traces))
	}
}

func TestSlowRequestSaysWhereItsTimeWent(t *testing.T) {
	t.Parallel()
	c := proctest.Start(t, 3, "--slow-request", "200ms")
	kv, paused := proctest.KV(t, c.Members[0]), c.Members[2]
	put := func(ctx context.Context, timeout time.Duration) error {
		_, err := kv.Put(ctx, &ringdv1.PutRequest{
			Key:     &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k\n\x1b[2J")},
			Options: &ringdv1.WriteOptions{W: &ringdv1.Count{Count: &ringdv1.Count_Number{Number: 3}}, Timeout: durationpb.New(timeout)},
		})
		return err
	}
	wait.For(t, "a write to all owners", func(ctx context.Context) error { return put(ctx, time.Second) })
	paused.Signal(syscall.SIGSTOP)
	defer paused.Signal(syscall.SIGCONT)
	line := regexp.MustCompile(`msg="a request was slow" op=put took=\S+ .*bucket=b key=#[0-9a-f]+ .*error=.* where="write at m0: \S+ \(queue \S+ vnode \S+ disk .*event=slow_request`)
	wait.For(t, "a line about the slow write", func(ctx context.Context) error {
		_ = put(ctx, time.Second)
		for l := range strings.Lines(c.Members[0].Log()) {
			if line.MatchString(l) && regexp.MustCompile(`store at m2[^;:]*: (no answer yet|lost after)`).MatchString(l) {
				return nil
			}
		}
		return fmt.Errorf("the log has %s", c.Members[0].Log())
	})
}
