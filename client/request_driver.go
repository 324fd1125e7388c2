package client

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/base/idreuse"
)

// parallelMax limits the concurrent attempts of one request. It allows one attempt at each of three
// owners.
const parallelMax = 3

// retryBackoff bounds the random pause before a retry ("full jitter"). The first retry comes soon,
// because most failures concern one member only. The later ones give a cluster in trouble time to
// recover.
var retryBackoff = clock.Backoff{Min: 10 * time.Millisecond, Max: 500 * time.Millisecond}

// answerSlack is the minimum margin between the member's timeout and the client's longer one. It
// lets the member's timeout error, which has more details, reach the client in time.
const answerSlack = 20 * time.Millisecond

// memberTimeout returns the timeout that a member gets if the client has the given time left.
func memberTimeout(left time.Duration) time.Duration {
	return max(left-max(left/20, answerSlack), time.Millisecond)
}

// operation is a request that can be sent several times.
type operation interface {
	head() *opHeader
	// message returns a new message for one attempt. The member has to answer within timeout.
	message(timeout time.Duration) *ringdv1.PipelineRequest
}

// opHeader has the fields that all operations have.
type opHeader struct {
	name string // name of the operation, for error messages
	key  objectKey
	// allKeys has the keys of a transaction, some perhaps twice.
	allKeys []objectKey
	write   bool
	id      RequestID // set only for writes
	size    int       // bytes of the fields that may be large
	// invalidErr is why the request can't be sent; nil if it can.
	invalidErr *Error
	// needsStrict is true if the write has a condition, or changes an expiry: see Client.checkStrict.
	needsStrict bool
	// maybeApplied is true if the write was sent before, and may have been applied.
	maybeApplied bool
	// atMostOnce is true if the write has the delivery mode AtMostOnce, and so is never retried.
	atMostOnce bool
	// returnsValues is true if the write asks for the key's values in its response.
	returnsValues bool
	// repeat says whether the request may be sent again if its key is not strict.
	repeat plainRetryRule
	// isSentAlone is true if a batch call can't carry the request.
	isSentAlone bool
	// resent is true if the next attempt sets WriteOptions.Resent, which marks the retry of a write to
	// a non-strict key.
	resent bool
	// resend says whether the request may be sent again if its key is strict.
	resend strictRetryRule
	// repeated is true if the next attempt tells the member that an earlier one may have been applied.
	repeated bool
	// anyOwner is true if the request may go to any owner of its key, not just the first; see
	// requestDriver.prefer.
	anyOwner bool
	// slow is true if even a healthy member may take long to answer. It is set for service calls.
	slow bool
	// typeState, if not nil, overrides the client's state for the key's bucket type.
	typeState *bucketTypeState
	// batchErr is the error with which the request failed in a batch call, or nil.
	batchErr *Error
}

// requestDriver sends the attempts of one request, including retries and hedges, until the outcome
// is known. Only one goroutine uses it.
type requestDriver struct {
	c          *Client
	op         operation
	head       *opHeader
	retryState retryState
	// typeState is what the client knows about the key's bucket type.
	typeState *bucketTypeState
	// lookup is closed when the lookup of the bucket type has ended. It is nil unless an attempt is
	// waiting for the lookup.
	lookup <-chan struct{}
	// replies has room for one reply from each attempt in flight.
	replies  chan attemptResult
	timer    *time.Timer
	first    requestAttempt    // storage for the first attempt, which saves an allocation
	open     []*requestAttempt // the attempts in flight
	tried    []*endpoint       // members asked in this round; a new round begins when all were asked
	attempts int
	retries  int
	reroute  rerouteState
	choice   ownerChoice
	address  string // where the last attempt was sent
	// earlyHedge is the owner that gets the read because the first member has stalled, or nil.
	earlyHedge *endpoint
	// isHeld is true while the request waits to be retried after an overload error (see
	// overloadState.hold). heldAt is when the wait began.
	isHeld bool
	heldAt time.Duration
	// acknowledged holds back the first attempt's successful response until a retry that is still
	// in flight has ended. Otherwise that retry could be applied after the caller's next write.
	acknowledged *ringdv1.PipelineResponse
	// traceparent is the trace context that each attempt carries. It is empty if the caller has none.
	traceparent string
	// exemptions passes the mark of package exempt on to an embedded member.
	exemptions exempt.Limits

	// These times are since the client's start. retryAt and hedgeAt are 0 if not set. probedAt is
	// when the driver began to look for a member that is alive, and 0 once it has sent the attempt.
	deadline, retryAt, hedgeAt, probedAt time.Duration
	// hasSlidingDeadline is true if the caller set no deadline. The deadline then moves: it is
	// Config.Timeout after the last progress of the request on a slow link.
	hasSlidingDeadline bool
}

// do sends op until its outcome is known, or until the deadline has passed.
func (c *Client) do(ctx context.Context, op operation) (*ringdv1.PipelineResponse, error) {
	c.checkStrict(ctx, op)
	if wrong := op.head().invalidErr; wrong != nil {
		op.head().annotate(wrong)
		return nil, wrong
	}
	if op.head().write {
		if guard := idreuse.For(ctx, op.head().id); guard != nil {
			return c.sendGuarded(ctx, op, guard)
		}
	}
	return c.send(ctx, op)
}

// send is Client.do for a request that has passed its checks.
func (c *Client) send(ctx context.Context, op operation) (*ringdv1.PipelineResponse, error) {
	d, _ := c.drivers.Get().(*requestDriver)
	if d == nil {
		d = &requestDriver{c: c, replies: make(chan attemptResult, parallelMax), timer: time.NewTimer(time.Hour)}
		d.timer.Stop()
	}
	d.op = op
	d.head = op.head()
	d.retryState = d.head.newRetryState()
	d.deadline = c.deadline(ctx)
	_, given := ctx.Deadline()
	d.hasSlidingDeadline = !given
	d.typeState = d.head.typeState
	if d.typeState == nil {
		d.typeState = c.typeState(d.head.key.bucketType)
	}
	c.budget.earn(d.head.size)
	span := startSpan(ctx, d.head.name, d.head.key)
	d.traceparent = traceparentOf(span)
	if c.local != nil {
		d.exemptions = exempt.Of(ctx)
	}
	response, err := d.run(ctx)
	d.endHold()
	d.recordLatency(err)
	endSpan(span, d.attempts, d.address, err)
	if err != nil {
		d.head.annotate(err)
		err.Attempts = d.attempts
		if err.Address == "" {
			err.Address = d.address
		}
	}
	d.recycle()
	if err != nil {
		return nil, err
	}
	return response, nil
}

// bounded applies Config.Timeout to ctx if it has no deadline. It is for operations that consist of
// several requests.
func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, c.config.Timeout)
}

// deadline returns the deadline of a request under ctx, as a time since the client's start.
func (c *Client) deadline(ctx context.Context) time.Duration {
	if at, ok := ctx.Deadline(); ok {
		return at.Sub(c.began)
	}
	return c.now() + c.config.Timeout
}

func (h *opHeader) newRetryState() retryState {
	return retryState{
		write:         h.write,
		maybeApplied:  h.maybeApplied,
		atMostOnce:    h.atMostOnce,
		returnsValues: h.returnsValues,
		mayRepeatCall: h.repeated,
	}
}

// annotate adds the operation, the key and the request id to err.
func (h *opHeader) annotate(err *Error) {
	err.Op = h.name
	err.Bucket = h.key.bucket
	err.Key = h.key.key
	err.RequestID = h.id
}

// recycle returns d to the pool, unless a reply to one of its attempts may still arrive.
func (d *requestDriver) recycle() {
	if len(d.open) > 0 {
		return
	}
	c := d.c
	replies := d.replies
	timer := d.timer
	clear(d.tried)
	*d = requestDriver{c: c, replies: replies, timer: timer, open: d.open[:0], tried: d.tried[:0]}
	c.drivers.Put(d)
}

func (d *requestDriver) run(ctx context.Context) (*ringdv1.PipelineResponse, *Error) {
	if ctx.Err() != nil {
		return nil, d.expire(context.Cause(ctx))
	}
	if err := d.c.topology.oneCluster(); err != nil {
		d.retryState.final = err
		return nil, d.retryState.finalError()
	}
	d.launch(ctx)
	if r, ok := d.awaitFirst(ctx); ok {
		if response, err, over := d.handleReply(ctx, r); over {
			return response, err
		}
	}
	defer d.timer.Stop()
	for !d.isStuck() {
		d.timer.Reset(d.next() - d.c.now())
		select {
		case r := <-d.replies:
			if response, err, over := d.handleReply(ctx, r); over {
				return response, err
			}
		case <-d.timer.C:
			now := d.c.now()
			switch {
			case now >= d.deadline && d.waitsForCapacity():
				d.extendDeadline(time.Duration(d.c.lastProgress.Load()))
				if now >= d.deadline {
					return d.finish(ctx, context.DeadlineExceeded)
				}
			case now >= d.deadline:
				return d.finish(ctx, context.DeadlineExceeded)
			case d.retryAt > 0 && now >= d.retryAt:
				if !d.endHold() {
					return nil, d.retryState.finalError()
				}
				d.retryAt = 0
				d.launch(ctx)
			case d.hedgeAt > 0 && now >= d.hedgeAt:
				d.hedge(ctx, now)
			}
		case <-d.lookup:
			d.lookedUp(ctx)
		case <-ctx.Done():
			return d.finish(ctx, context.Cause(ctx))
		case <-d.c.ctx.Done():
			return d.finish(ctx, ErrClosed)
		}
	}
	return nil, d.stuckError()
}

// waitsForCapacity reports whether the request could not be sent yet because too many bytes are in flight.
func (d *requestDriver) waitsForCapacity() bool {
	return len(d.open) == 0 && d.retryState.failed != nil && d.retryState.failed.inFlightBytesFull
}

// extendDeadline extends the deadline to Config.Timeout after the given time, at which the request
// last made progress. It never extends a deadline that the caller set.
func (d *requestDriver) extendDeadline(moved time.Duration) {
	if d.hasSlidingDeadline {
		d.deadline = max(d.deadline, moved+d.c.config.Timeout)
	}
}

// next returns the time of the driver's next timer event: a retry, a hedge or the deadline.
func (d *requestDriver) next() time.Duration {
	at := d.deadline
	if d.retryAt > 0 {
		at = min(at, d.retryAt)
	}
	if d.hedgeAt > 0 {
		at = min(at, d.hedgeAt)
	}
	return at
}

// launch starts another attempt, at the most suitable member whose endpoint accepts it.
func (d *requestDriver) launch(ctx context.Context) {
	if !d.mayLaunch() {
		return
	}
	v := d.c.topology.current.Load()
	var refused *Error
	for len(d.open) < parallelMax {
		now := d.c.now()
		var e *endpoint
		if len(d.tried) == 0 {
			e = d.prefer(v, now)
		} else if d.attempts == 1 && !slices.Contains(d.tried, d.earlyHedge) {
			e = d.earlyHedge
		}
		if e == nil {
			e = v.pickFor(d.typeState, d.head, now, d.tried)
		}
		if e == nil && refused == nil {
			// All members were tried. Begin again, with those that have no attempt in flight.
			d.tried = d.tried[:0]
			for _, a := range d.open {
				d.tried = append(d.tried, a.endpoint)
			}
			e = v.pickFor(d.typeState, d.head, now, d.tried)
		}
		if e == nil {
			break
		}
		if len(d.tried) == 0 {
			e = d.avoidStalled(v, e, now)
		}
		d.tried = append(d.tried, e)
		if d.needsProbe(e, now) {
			refused = d.awaitAlive(ctx, e)
			now = d.c.now()
			if len(d.replies) > 0 {
				return // an earlier attempt just ended, so a new one may be unnecessary
			}
			if refused != nil && (ctx.Err() != nil || now >= d.deadline) {
				break
			}
			if refused != nil {
				continue
			}
		}
		if d.waitsForCapacity() {
			d.extendDeadline(now) // waiting for capacity does not count against the timeout
		}
		timeout := memberTimeout(d.deadline - now)
		a := &d.first
		if d.attempts > 0 {
			a = new(requestAttempt)
		}
		*a = requestAttempt{
			request:  d.op.message(timeout),
			size:     d.head.size,
			replies:  d.replies,
			began:    now,
			repeated: d.head.repeated,
			resent:   d.head.resent,
		}
		a.request.Traceparent = d.traceparent
		a.exemptions = d.exemptions
		d.expectAnswer(e, now)
		if refused = e.start(a); refused != nil {
			continue
		}
		d.retryState.inFlight++
		d.attempts++
		d.open = append(d.open, a)
		d.address = e.address
		d.hedgeAt = d.nextHedge(now)
		d.probedAt = 0
		return
	}
	if refused != nil {
		// Nothing was sent, so even a write that may be sent only once can be retried.
		d.attempts++
		d.retryState.failed = refused
		d.retry(actionRetry, refused)
	}
}

// handleReply handles the result of an attempt. It returns over == true once the outcome of the
// request is known.
func (d *requestDriver) handleReply(
	ctx context.Context, r attemptResult,
) (response *ringdv1.PipelineResponse, err *Error, over bool) {
	i := slices.Index(d.open, r.attempt)
	d.open = slices.Delete(d.open, i, i+1)
	if r.err == nil {
		d.typeState.learnFrom(r.response)
		r.err = refusalIn(r)
	} else if r.err.Code == CodePrecondition && isOnceTransaction(r.attempt.request) {
		r.err.mayBeFinal = true // a patch has failed, which counts as a condition
	}
	if r.err == nil {
		d.typeState.overload.answered(d.c.now())
		if d.reroute == rerouteInFlight {
			d.typeState.overload.reroutes.helped()
		}
		if d.awaitResent(r.response) || d.awaitResentCall(r.attempt) {
			return nil, nil, false
		}
		d.abandon()
		return r.response, nil, true
	}
	if r.err.Code == CodeUnavailable || r.err.Code == CodeUnknown {
		d.c.topology.requestRefresh()
	}
	var next retryAction
	switch {
	case d.typeState.isStrict():
		next = d.retryState.endedStrict(r.err, d.head.resend, r.attempt.repeated)
	case !r.attempt.resent:
		next = d.retryState.ended(r.err)
	case d.acknowledged != nil && !r.err.MaybeApplied:
		return d.acknowledged, nil, true
	default:
		next = d.retryState.endedResent(r.err)
	}
	if next == actionEnd || d.hasCallTimedOut(r.attempt) {
		d.abandon()
		return nil, d.retryState.finalError(), true
	}
	if r.err.Code == CodeOverloaded {
		switch {
		case len(d.open) > 0:
			return nil, nil, false // another attempt is in flight, and may still succeed
		case d.tryReroute(ctx):
			return nil, nil, false
		case !d.typeState.overload.retries.refused() && !d.hold(r.err):
			return nil, d.retryState.finalError(), true
		}
	}
	d.retry(next, r.err)
	if d.retryAt >= d.deadline && len(d.open) == 0 {
		// The retry would come after the deadline, so fail now.
		return nil, d.retryState.finalError(), true
	}
	return nil, nil, false
}

// hold reports whether a request that got the overload error err may wait and be retried, although
// the client's budget for retries (retryThrottle) is used up. The member must have set
// err.RetryAfter: without that delay, the retry would come too soon.
func (d *requestDriver) hold(err *Error) bool {
	d.heldAt = d.c.now()
	if !d.isHeld && err.RetryAfter > 0 {
		d.isHeld = d.typeState.overload.hold(d.heldAt)
	}
	return d.isHeld
}

// endHold ends the wait that requestDriver.hold began after an overload error, if there is one. It
// reports whether the request may be retried.
func (d *requestDriver) endHold() bool {
	if !d.isHeld {
		return true
	}
	d.isHeld = false
	d.typeState.overload.release(1)
	return d.c.isServed(d.typeState, d.heldAt)
}

// rerouteState tracks whether a request that one member refused as overloaded was sent straight to another
// member.
type rerouteState uint8

const (
	rerouteNone rerouteState = iota
	rerouteInFlight
	rerouteDone
)

// tryReroute sends a request that a member refused as overloaded to the next member immediately,
// and reports whether it did. That helps if only one member is overloaded. Each request is rerouted
// at most once, and the client stops rerouting when the next members mostly refuse them too.
func (d *requestDriver) tryReroute(ctx context.Context) bool {
	if d.reroute == rerouteInFlight {
		d.reroute = rerouteDone
		d.typeState.overload.reroutes.refused()
	}
	if d.reroute == rerouteDone || len(d.tried) >= len(d.c.topology.current.Load().members) ||
		!d.typeState.overload.reroutes.allows() {
		return false
	}
	d.reroute = rerouteInFlight
	d.retryAt = 0
	d.launch(ctx)
	return true
}

// retry sets the time of the next attempt after err.
func (d *requestDriver) retry(next retryAction, err *Error) {
	if next != actionRetry {
		d.retryAt = 0
		d.hedgeAt = 0
		return
	}
	if len(d.open) == 0 {
		d.hedgeAt = 0
	}
	at := d.c.now() + err.RetryAfter + jitter(d.retries)
	if err.RetryAfter > 0 {
		// Requests that were refused at the same time must not come back at the same time.
		at += rand.N(err.RetryAfter/2 + 1)
	}
	d.retries++
	d.retryAt = max(at, d.retryAt)
}

// finish returns the outcome of the request when no time is left, or the caller gave up.
func (d *requestDriver) finish(ctx context.Context, cause error) (*ringdv1.PipelineResponse, *Error) {
	d.reroute = rerouteDone // keep handleReply from sending further attempts
	for {
		select {
		case r := <-d.replies:
			if response, err, over := d.handleReply(ctx, r); over {
				return response, err
			}
		default:
			return nil, d.expire(cause)
		}
	}
}

// expire abandons the attempts in flight, and returns the error of the request.
func (d *requestDriver) expire(cause error) *Error {
	for _, a := range d.open {
		if d.c.now() >= d.deadline {
			a.endpoint.silent(a.began)
		}
		d.retryState.abandoned(a.endpoint.abandon(a))
	}
	err := d.retryState.finalError()
	err.cause = cause
	return err
}

// abandon gives up all attempts in flight, since the outcome is known.
func (d *requestDriver) abandon() {
	for _, a := range d.open {
		d.retryState.abandoned(a.endpoint.abandon(a))
	}
}

// jitter returns a random backoff that grows with the given number of earlier retries.
func jitter(retries int) time.Duration {
	return 1 + rand.N(retryBackoff.Doubled(retries))
}
