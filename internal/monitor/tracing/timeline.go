package tracing

import (
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Request describes a request that a member coordinates.
type Request struct {
	// Op is the kind of request, such as "get" or "put".
	Op        string
	Key       replica.Key
	Partition ring.PartitionID
	// Arrived is when the request reached the member. It may be zero.
	Arrived time.Time
	// Traceparent is the W3C trace context that came with the request. It may be empty.
	Traceparent string
}

// callsMax is the maximum number of vnode calls that a Timeline records.
const callsMax = 32

// Timeline records the messages of one request. Its methods must not be called concurrently, and
// not after End. A nil Timeline records nothing.
type Timeline struct {
	tracer  *Tracer
	request Request
	began   time.Time
	// took is the time until the client's result was known. err is that result's error, if any.
	took  time.Duration
	err   *replica.Error
	span  trace.Span // nil unless the request is traced
	calls []vnodeCall
}

// timelinePool pools finished timelines, to avoid an allocation for each request.
var timelinePool = sync.Pool{New: func() any { return new(Timeline) }}

// vnodeCall is a message to a vnode, with its answer. Times count from Timeline.began.
type vnodeCall struct {
	seq      uint32
	to       ring.MemberID
	fallback bool
	outcome  callOutcome
	failure  replica.Kind // set if the vnode refused the message
	verb     string
	// A message may get two answers. The fields answered and spent then describe the later one.
	sent, answered time.Duration
	spent          replica.Spent
}

type callOutcome uint8

const (
	unanswered callOutcome = iota
	answered
	refused
	lost
)

// Begin returns the timeline of a request, or nil if the request is not traced and slow requests are not logged.
func (t *Tracer) Begin(now time.Time, r Request) *Timeline {
	parent, traced := t.parentOf(r.Traceparent)
	if !traced && t.config.SlowAfter == 0 {
		return nil
	}
	l := timelinePool.Get().(*Timeline)
	l.tracer = t
	l.request = r
	l.began = now
	if traced {
		l.startSpan(parent)
	}
	return l
}

// Sent records that the request has sent a message to a vnode.
func (l *Timeline) Sent(now time.Time, s replica.Send) {
	if l != nil && len(l.calls) < callsMax {
		l.calls = append(l.calls, vnodeCall{
			seq:      s.Seq,
			to:       s.To,
			fallback: s.Fallback,
			verb:     verbOf(s.Message),
			sent:     now.Sub(l.began),
		})
	}
}

// Heard records that a message to a vnode was answered or lost. It ignores other events.
func (l *Timeline) Heard(now time.Time, e replica.Event, spent replica.Spent) {
	if l == nil {
		return
	}
	heard := vnodeCall{spent: spent}
	switch e := e.(type) {
	case replica.Answer:
		heard.seq, heard.outcome = e.Seq, answered
		if f, ok := e.Message.(replica.Failure); ok {
			heard.outcome, heard.failure = refused, f.Err.Kind
		}
	case replica.Lost:
		heard.seq, heard.outcome = e.Seq, lost
	default:
		return
	}
	for i := len(l.calls) - 1; i >= 0; i-- {
		if call := &l.calls[i]; call.seq == heard.seq {
			call.outcome = heard.outcome
			call.failure = heard.failure
			call.spent = heard.spent
			call.answered = now.Sub(l.began)
			return
		}
	}
}

// Decided records that the client's result is known. It reports the request if it was slow.
func (l *Timeline) Decided(now time.Time, err *replica.Error) {
	if l == nil {
		return
	}
	l.took = now.Sub(l.began)
	l.err = err
	if after := l.tracer.config.SlowAfter; after > 0 && l.took > after {
		event.SlowRequest.Report(l.tracer.log, "", slowFields{l})
	}
}

// End ends the timeline when the request expects no more answers. That may be well after Decided.
func (l *Timeline) End(now time.Time) {
	if l == nil {
		return
	}
	if l.span != nil {
		l.endSpan(now.Sub(l.began))
	}
	*l = Timeline{calls: l.calls[:0]}
	timelinePool.Put(l)
}

// waited returns how long the request was in the member before the timeline began.
func (l *Timeline) waited() time.Duration {
	if l.request.Arrived.IsZero() {
		return 0
	}
	return max(0, l.began.Sub(l.request.Arrived))
}

// verbOf returns the name of m's operation, for spans and logs.
func verbOf(m replica.Message) string {
	switch m.(type) {
	case replica.Read:
		return "read"
	case replica.Coordinate, replica.Propose:
		return "write"
	case replica.Prepare:
		return "prepare"
	case replica.Accept:
		return "accept"
	case replica.Store:
		return "store"
	case replica.Forward:
		return "forward"
	case replica.List, replica.Ranges, replica.MemberScan:
		return "list"
	case replica.Parts:
		return "parts"
	}
	return "ask"
}
