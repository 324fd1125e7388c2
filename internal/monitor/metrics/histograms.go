package metrics

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
)

// Op is a kind of request.
type Op uint8

// The kinds of request.
const (
	Get Op = iota
	List
	Parts
	Put
	Delete
	Send // a write whose client waits for no answer
	Transact
	ops
)

// String returns the value of the label "op".
func (o Op) String() string {
	return [ops]string{"get", "list", "parts", "put", "delete", "send", "transact"}[o]
}

// IsWrite reports whether the request may change a key.
func (o Op) IsWrite() bool { return o >= Put }

// The outcome of a request is either the replica.Kind of its error, or the extra value success.
const (
	success  = replica.KindDenied + 1
	outcomes = success + 1
)

var (
	requestOpts = prometheus.HistogramOpts{
		Name: "ringd_request_seconds", Buckets: reading.Bounds[:],
		Help: "Time that clients' requests took after admission, by operation and outcome.",
	}
	requestLabels = []string{"op", "outcome"}
	waitOpts      = prometheus.HistogramOpts{
		Name: "ringd_admission_wait_seconds", Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25},
		Help: "Time that requests which did not begin at once waited until they began or were refused.",
	}
	commitOpts = prometheus.HistogramOpts{
		Name: "ringd_disk_commit_seconds", Buckets: reading.Bounds[:],
		Help: "Time that batches of writes waited until they were durable.",
	}
	siblingOpts = prometheus.HistogramOpts{
		Name: "ringd_key_siblings", Buckets: []float64{2, 3, 5, 10, 25, 50, 100},
		Help: "Siblings of the keys at which a request found more than one. Data types and last-write-wins don't count.",
	}
)

type histograms struct {
	requests, waits   *prometheus.HistogramVec
	commits, siblings prometheus.Histogram
	// byOutcome caches the histograms in h.requests, to avoid a lookup by labels for each
	// request.
	byOutcome [ops][outcomes]atomic.Pointer[prometheus.Histogram]
	byClass   [admission.Classes]prometheus.Observer
	// The counters behind reading.Requests.Failed and reading.Requests.Overloaded.
	failed, overloaded atomic.Uint64
}

func (h *histograms) init() {
	h.requests = prometheus.NewHistogramVec(requestOpts, requestLabels)
	h.waits = prometheus.NewHistogramVec(waitOpts, []string{"class"})
	h.commits = prometheus.NewHistogram(commitOpts)
	h.siblings = prometheus.NewHistogram(siblingOpts)
	for op := range ops {
		h.request(op, success) // create the series at 0: Prometheus sees no increase in a series that begins above 0
	}
	for c := range admission.Classes {
		h.byClass[c] = h.waits.WithLabelValues(c.String())
	}
}

func (h *histograms) request(op Op, outcome replica.Kind) prometheus.Histogram {
	if known := h.byOutcome[op][outcome].Load(); known != nil {
		return *known
	}
	label := "ok"
	if outcome != success {
		label = outcome.String()
	}
	made := h.requests.WithLabelValues(op.String(), label).(prometheus.Histogram)
	h.byOutcome[op][outcome].Store(&made)
	return made
}

// ObserveRequest counts a client's request that has ended with err. The context is that of the request.
func (h *histograms) ObserveRequest(ctx context.Context, op Op, took time.Duration, err error) {
	outcome := success
	if err != nil {
		if outcome = replica.KindOf(err); outcome >= success { // an error kind of a later release
			outcome = replica.KindInternal
		}
	}
	h.request(op, outcome).Observe(took.Seconds())
	switch outcome {
	case replica.KindOverloaded:
		h.overloaded.Add(1)
	case replica.KindInternal, replica.KindUnavailable, replica.KindUnknown, replica.KindStaleRing,
		replica.KindNotOwner,
		replica.KindStorage, replica.KindCorrupt:
		if !errors.Is(ctx.Err(), context.Canceled) { // not a failure: a client cancels its redundant attempts
			h.failed.Add(1)
		}
	}
}

// ObserveWait counts a request that has waited for admission.
func (h *histograms) ObserveWait(c admission.Class, waited time.Duration) {
	h.byClass[c].Observe(waited.Seconds())
}

// ObserveCommit records how long a batch of writes has waited to become durable on disk.
func (h *histograms) ObserveCommit(waited time.Duration) { h.commits.Observe(waited.Seconds()) }

// ObserveSiblings records that a request found n siblings, where n > 1.
func (h *histograms) ObserveSiblings(n int) { h.siblings.Observe(float64(n)) }

// CountRequests returns the latencies and failure counts that ObserveRequest has recorded.
func (h *histograms) CountRequests() reading.Requests {
	r := reading.Requests{Failed: h.failed.Load(), Overloaded: h.overloaded.Load()}
	for op := range ops {
		for outcome := range outcomes {
			known := h.byOutcome[op][outcome].Load()
			if known == nil {
				continue
			}
			times := snapshot(*known)
			if op.IsWrite() {
				r.Writes = r.Writes.Plus(times)
			} else {
				r.Reads = r.Reads.Plus(times)
			}
		}
	}
	return r
}

// CountCommits returns the commit latencies that ObserveCommit has recorded.
func (h *histograms) CountCommits() reading.Histogram { return snapshot(h.commits) }

// snapshot returns the current counts of h, whose buckets must be reading.Bounds.
func snapshot(h prometheus.Histogram) reading.Histogram {
	var m dto.Metric
	_ = h.Write(&m) // a histogram's Write never fails
	out := reading.Histogram{Count: m.Histogram.GetSampleCount(), Sum: m.Histogram.GetSampleSum()}
	for i, b := range m.Histogram.GetBucket() {
		out.UpTo[i] = b.GetCumulativeCount()
	}
	return out
}
