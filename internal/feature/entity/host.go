package entity

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/base/workers"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Config describes a Host.
type Config struct {
	Services []*Definition
	// Client is used to read and write the entities' stored states.
	Client  *client.Client
	Router  Router
	Logger  *slog.Logger
	Metrics *metrics.Set
	Tracer  *tracing.Tracer
	// Time returns the bounds of the current time of day. If it is nil, this machine's clock is taken to be right.
	Time func() clock.Span
	// KeyedWindow returns how long the cluster keeps idempotency keys. If it is nil, calls with such a
	// key are remembered only as long as others.
	KeyedWindow func() time.Duration
	// SharesRequestID reports whether a member of a release before 0.9 may run, or may have run, a call
	// whose id has the given time. Such a member gives the handler the id of the call itself. If it is
	// nil, there is no such member.
	SharesRequestID func(time.Time) bool
	// ActiveCallsMax returns how many entities of a service may use the store at once. If it is nil, all may.
	ActiveCallsMax func() int
	// AwaitTurn is pacing.Pacer.AwaitTurn. If it is nil, timers and messages wait for no rate.
	AwaitTurn func(ctx context.Context, bucketType, source string) *replica.Error
	// Quotas may be nil.
	Quotas Quotas
	// Random returns a random number, and is safe for concurrent use. If it is nil, math/rand/v2 is used.
	Random func() uint64
}

// Router finds the member that runs an entity.
type Router interface {
	// Call sends a call to the member that runs its entity.
	Call(ctx context.Context, call replica.Call) (replica.CallAnswer, error)
	// RunsHere reports whether this member runs the entity, as far as it knows.
	RunsHere(service, key string) bool
	// PartitionsHere returns the partitions whose entities this member runs.
	PartitionsHere(service string) []ring.PartitionID
	// ReachesMajority reports whether this member is connected to a majority of the owners that store
	// the given bucket type in partition p.
	ReachesMajority(bucketType string, p ring.PartitionID) bool
	// IsMirror reports whether this cluster holds only a read-only copy of the given strict bucket
	// type, which is written at another site.
	IsMirror(bucketType string) bool
	// KeyBytesMax returns the cluster's setting key_bytes_max.
	KeyBytesMax() int
	// ValueBytesMax returns the cluster's setting value_bytes_max.
	ValueBytesMax() int
}

// Host runs the services of one member. It is safe for concurrent use.
type Host struct {
	client          *client.Client
	router          Router
	quotas          Quotas
	log             *slog.Logger
	tracer          *tracing.Tracer
	time            func() clock.Span
	keyedWindow     func() time.Duration
	sharesRequestID func(time.Time) bool
	random          func() uint64
	activeCallsMax  func() int
	awaitTurn       func(ctx context.Context, bucketType, source string) *replica.Error
	runners         map[string]*serviceRunner
	outboxes        outboxReads
	// id is random, and so differs after a restart. started is the time of NewHost.
	id      uint64
	started time.Time

	// calls tracks the goroutines that run handlers. Their contexts derive from h.ctx.
	calls  *gate.Gate
	ctx    context.Context
	cancel context.CancelFunc
	// workers is the pool of goroutines that drain the entities' call queues and run handlers.
	workers *workers.Pool[func()]
	// background tracks the goroutines that don't run handlers. stopBackground cancels them.
	background     *gate.Gate
	stopBackground context.CancelFunc
}

// NewHost starts the services, whose definitions must be valid. The caller has to call Close.
func NewHost(c Config) *Host {
	h := &Host{
		client:          c.Client,
		router:          c.Router,
		quotas:          c.Quotas,
		log:             c.Logger,
		tracer:          c.Tracer,
		time:            c.Time,
		keyedWindow:     c.KeyedWindow,
		sharesRequestID: c.SharesRequestID,
		random:          c.Random,
		activeCallsMax:  c.ActiveCallsMax,
		awaitTurn:       c.AwaitTurn,
		id:              rand.Uint64(),
		started:         clock.Now(),
		runners:         make(map[string]*serviceRunner),
		calls:           gate.New(),
		background:      gate.New(),
		workers:         workers.ForFuncs(),
	}
	if h.random == nil {
		h.random = rand.Uint64
	}
	if h.activeCallsMax == nil {
		h.activeCallsMax = unlimited
	}
	if h.sharesRequestID == nil {
		h.sharesRequestID = func(time.Time) bool { return false }
	}
	if h.time == nil {
		h.time = func() clock.Span { return clock.Exactly(clock.Now()) }
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	var background context.Context
	background, h.stopBackground = context.WithCancel(h.ctx)
	for _, def := range c.Services {
		r := newServiceRunner(h, def, c.Metrics.Service(def.Name))
		h.runners[def.Name] = r
		h.background.Go(func() { r.run(background) })
	}
	return h
}

func unlimited() int { return math.MaxInt }

// ErrNotRunning refuses a call at a member that is starting or stopping. Its kind makes the sender try the next member.
var ErrNotRunning = replica.Errorf(replica.KindNotOwner, "the member that runs the service is starting, or stopping")

// Call carries out a call at this member. P is the partition of the call's key. The context must
// have a deadline. When it ends, Call returns. A call that has begun continues until the deadline.
// Errors are *replica.Error.
func (h *Host) Call(
	ctx context.Context, p ring.PartitionID, call replica.Call, traceparent string,
) (replica.CallAnswer, error) {
	r := h.runners[call.Service]
	if r == nil {
		return replica.CallAnswer{}, replica.Errorf(replica.KindNotOwner, "the member does not run service %q",
			call.Service)
	}
	if call.Target == replica.TargetMessages {
		return r.answerDelivery(ctx, p, call, traceparent)
	}
	return r.call(ctx, p, call, traceparent)
}

// closeWithin is how long Close waits for running handlers before it cancels their contexts, and
// again afterwards.
const closeWithin = 2 * time.Second

// Close refuses further calls, and waits for those in flight. It returns an error if a handler
// ignores the end of its context. Nothing that such a handler changes is stored.
func (h *Host) Close() error {
	defer h.workers.Close()
	h.stopBackground()
	drained := h.calls.Close()
	isDrained := closesWithin(drained, closeWithin)
	h.cancel()
	<-h.background.Close()
	if !isDrained && !closesWithin(drained, closeWithin) {
		return errors.New("a handler of a service has not returned, although its context has ended")
	}
	return nil
}

func closesWithin(c <-chan struct{}, d time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(d):
		return false
	}
}

// errorOf converts a client error to a *replica.Error. The second argument becomes the prefix of
// the message, and the third is true if the failed request was a write.
func errorOf(err error, doing string, writes bool) error {
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err
	}
	out := &replica.Error{
		Kind:       replica.KindUnavailable,
		Message:    fmt.Sprintf("%s: %s", doing, e.Message),
		RetryAfter: e.RetryAfter,
		Lasting:    e.Lasting,
	}
	switch {
	case e.Code == client.CodeUnknown && writes:
		out.Kind = replica.KindUnknown
		out.MaybeApplied = true
	case e.Code == client.CodeOverloaded:
		out.Kind = replica.KindOverloaded
		out.Field = e.Field // the reason, such as a full disk
	case e.Code == client.CodeInvalid:
		out.Kind = replica.KindInvalid
	}
	return out
}

// permanentErrorf returns an error that clients don't retry, because it persists until the program or its
// data is fixed.
func permanentErrorf(format string, args ...any) *replica.Error {
	e := replica.Errorf(replica.KindInternal, format, args...)
	e.Lasting = true
	return e
}
