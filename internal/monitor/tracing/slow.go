package tracing

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/ringd/ringd/replica"
)

// slowFields lazily computes the fields of a SlowRequest event. If rate limiting drops the event,
// they are never computed, which saves work on an overloaded member.
type slowFields struct{ *Timeline }

// LogValue implements slog.LogValuer.
func (l slowFields) LogValue() slog.Value {
	r := l.request
	fields := []slog.Attr{slog.String("op", r.Op), slog.Duration("took", rounded(l.took))}
	if waited := l.waited(); waited >= time.Millisecond {
		fields = append(fields, slog.Duration("waited_before", rounded(waited)))
	}
	fields = append(fields,
		slog.String("bucket_type", r.Key.Type), slog.String("bucket", r.Key.Bucket), slog.String("key", r.Key.Key),
		slog.Int("partition", int(r.Partition)),
	)
	if l.err != nil {
		fields = append(fields, slog.String("error", l.err.Error()))
	}
	calls := make([]string, len(l.calls))
	for i := range l.calls {
		calls[i] = l.describe(&l.calls[i])
	}
	fields = append(fields, slog.String("where", strings.Join(calls, "; ")))
	if l.span != nil {
		fields = append(fields, slog.String("trace", l.span.SpanContext().TraceID().String()))
	}
	return slog.GroupValue(fields...)
}

// describe returns a text such as "store at b: 612ms (queue 1ms, vnode 0.1ms, disk 610ms, network 0.9ms)".
func (l *Timeline) describe(call *vnodeCall) string {
	text := call.verb + " at " + l.tracer.nameOf(call.to)
	if call.fallback {
		text += " as a fallback"
	}
	if call.sent >= time.Millisecond {
		text += fmt.Sprintf(", sent after %v", rounded(call.sent))
	}
	took := call.answered - call.sent
	switch call.outcome {
	case unanswered:
		return text + ": no answer yet"
	case lost:
		return fmt.Sprintf("%s: lost after %v", text, rounded(took))
	case refused:
		return fmt.Sprintf("%s: %v after %v", text, call.failure, rounded(took))
	}
	if call.spent == (replica.Spent{}) { // forwarded writes report no timings
		return fmt.Sprintf("%s: %v", text, rounded(took))
	}
	return fmt.Sprintf("%s: %v (queue %v, vnode %v, disk %v, network %v)", text, rounded(took),
		rounded(call.spent.Queue), rounded(call.spent.Work), rounded(call.spent.Disk), rounded(call.network()))
}

// network estimates the network time of an answered call: the round trip minus the time that the
// receiver reports.
func (call *vnodeCall) network() time.Duration {
	return max(0, call.answered-call.sent-call.spent.Total())
}

func rounded(d time.Duration) time.Duration {
	if d >= 10*time.Millisecond {
		return d.Round(time.Millisecond)
	}
	return d.Round(10 * time.Microsecond)
}
