// Package tracing shows where the time of a request went: in the log if the request was slow, and
// as an OpenTelemetry trace if it was sampled.
//
// Both the log and the traces are built from a [Timeline], which the coordinator keeps for each
// request. Owners create no spans of their own. They include three durations in each answer
// (replica.Spent), and the coordinator turns these into spans. So the slow request log is as
// detailed as a trace, even for requests that were not sampled.
package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"os"
	"strconv"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/ring"
)

// Config says which requests are traced and logged.
type Config struct {
	// Endpoint is the URL of an OTLP collector's gRPC port, such as http://127.0.0.1:4317. If it is
	// empty, nothing is traced.
	Endpoint string
	// Share is the sampling fraction for requests without a trace context. A request with a trace
	// context is traced if its sender has sampled it.
	Share float64
	// SlowAfter is the latency above which a request is logged as slow. Zero disables that log.
	SlowAfter time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	// At 10,000 requests a second, this Share yields ten traces a second. A healthy cluster answers
	// a hundred times faster than SlowAfter.
	return Config{Share: 0.001, SlowAfter: 500 * time.Millisecond}
}

// Validate checks c. Its errors name the offending command-line flag.
func (c Config) Validate() error {
	switch {
	case c.Endpoint != "" && !isEndpoint(c.Endpoint):
		return fmt.Errorf("--trace-endpoint is %q: use the URL of a collector's OTLP/gRPC port, such as http://127.0.0.1:4317", c.Endpoint)
	case !(c.Share >= 0 && c.Share <= 1):
		return fmt.Errorf("--trace-share is %v, which is out of range: use 0 to 1, such as 0.01 for one request in a hundred", c.Share)
	case c.SlowAfter < 0:
		return fmt.Errorf("--slow-request is %v, which is negative: use a duration such as 100ms, or 0 to log none",
			c.SlowAfter)
	}
	return nil
}

// isEndpoint reports whether text is a URL with a port and without a path. A path is a sign of OTLP over HTTP.
func isEndpoint(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	return (u.Scheme == "http" || u.Scheme == "https") && err == nil && port > 0 && len(u.Path) <= 1
}

const (
	// spansQueuedMax bounds the spans that wait for the collector. Further ones are dropped. A
	// write produces about ten spans.
	spansQueuedMax = 8192
	// sendEvery is the longest time that a span waits before it is sent.
	sendEvery = time.Second
	// closeWithin is the timeout for sending the last spans when the member stops.
	closeWithin = time.Second
)

// Tracer creates a Timeline for each request of one member. The zero value traces and logs nothing.
type Tracer struct {
	config   Config
	log      *slog.Logger
	nameOf   func(ring.MemberID) string
	provider *sdktrace.TracerProvider // nil without an endpoint
	spans    trace.Tracer
}

// New returns the tracer of the member with the given name. It does not wait for the collector. The
// caller has to call Close.
func New(
	ctx context.Context, c Config, member string, nameOf func(ring.MemberID) string, log *slog.Logger,
) (*Tracer, error) {
	t := &Tracer{config: c, log: log, nameOf: nameOf}
	if c.Endpoint == "" {
		return t, nil
	}
	exporter, err := otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(c.Endpoint),
		otlptracegrpc.WithRetry(otlptracegrpc.RetryConfig{Enabled: false})) // newer spans are worth more than old ones
	if err != nil {
		return nil, fmt.Errorf("--trace-endpoint %s: %w", c.Endpoint, err)
	}
	// Later attributes replace earlier ones, so OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override these defaults.
	described, _ := resource.New(ctx, resource.WithAttributes(
		attribute.String("service.name", "ringd"), attribute.String("service.instance.id", text(member)),
		attribute.String("service.version", version.String()),
	), resource.WithFromEnv()) // a malformed attribute is skipped, and WithResource logs it
	t.provider = sdktrace.NewTracerProvider(
		sdktrace.WithSampler(sdktrace.AlwaysSample()), // Tracer.parentOf does the sampling, more cheaply
		sdktrace.WithBatcher(errorReportingExporter{exporter, log},
			sdktrace.WithMaxQueueSize(variableOr("OTEL_BSP_MAX_QUEUE_SIZE", spansQueuedMax)),
			sdktrace.WithBatchTimeout(time.Duration(variableOr("OTEL_BSP_SCHEDULE_DELAY",
				int(sendEvery.Milliseconds())))*time.Millisecond)),
		sdktrace.WithResource(described),
	)
	t.spans = t.provider.Tracer("github.com/ringd/ringd")
	return t, nil
}

// variableOr returns the number in the named environment variable if it is above 0, and otherwise n.
// The OpenTelemetry SDK would ignore the variable, because New passes the setting as an option.
func variableOr(name string, n int) int {
	if set, err := strconv.Atoi(os.Getenv(name)); err == nil && set > 0 {
		return set
	}
	return n
}

// Close flushes the remaining spans, waiting at most closeWithin for the collector.
func (t *Tracer) Close() {
	if t.provider != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeWithin)
		defer cancel()
		_ = t.provider.Shutdown(ctx) // a member stops cleanly even if its last spans are lost
	}
}

// parentOf decides whether a request is traced. If so, it returns the context for the request's
// span. A malformed traceparent counts as none, as the W3C's recommendation says.
func (t *Tracer) parentOf(traceparent string) (parent context.Context, traced bool) {
	if t.provider == nil {
		return nil, false
	}
	parent = context.Background()
	if traceparent != "" {
		parent = propagation.TraceContext{}.Extract(parent, propagation.MapCarrier{"traceparent": traceparent})
		if sender := trace.SpanContextFromContext(parent); sender.IsValid() {
			return parent, sender.IsSampled()
		}
	}
	return parent, rand.Float64() < t.config.Share
}

// errorReportingExporter is an exporter that reports its failures as events. The library would print each one.
type errorReportingExporter struct {
	sdktrace.SpanExporter
	log *slog.Logger
}

// ExportSpans implements sdktrace.SpanExporter.
func (r errorReportingExporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	if err := r.SpanExporter.ExportSpans(ctx, spans); err != nil {
		event.TracesUnsent.Report(r.log, "spans", len(spans), "error", err)
	}
	return nil
}
