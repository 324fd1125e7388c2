package request

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/idempotency"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/replica"
)

// call is one request on its way through the core. Every request of every route takes these stages, in this order:
//
//	accept   checks the login, lists the request's accesses, checks their grants and quotas, applies
//	         the rate limit for administrative actions, and reserves memory for a write
//	admit    waits while a backup delays transactions, pays the rates, and waits for admission
//	prepare  computes the deadline
//	operate  waits for the share of a large write, and runs the operation
//	finish   checks the response's size, releases the admission permit and the reserved memory,
//	         counts the work or a refusal, and writes the audit log
//
// A call outside a Pipeline runs these stages in the goroutine that calls call.do. A call in a Pipeline
// runs them as non-blocking steps, so no goroutine waits for it.
type call struct {
	core    *Core
	caller  Caller
	op      *operation
	ctx     context.Context
	request any
	send    any // for a streaming operation, the pageSender that receives its pages
	// arrivedAt is when the request began to wait for admission. If it is zero, call.admit sets it.
	arrivedAt   time.Time
	traceparent string // set if the request has its own trace context, which overrides that of ctx

	// accesses is what the request does to each bucket. A short list lies in firstAccesses, which saves an allocation.
	accesses      []bucketAccess
	firstAccesses [2]bucketAccess
	lease         string // see operationSpec.lease

	ticket      admission.Ticket   // who has sent the request, and its cost
	size        pacing.Size        // the sum over all accesses
	bucketType  string             // the bucket type that the request names
	audited     *guard.Request     // nil unless the request has to be written to the audit log
	reserved    int                // bytes reserved in the write budget
	hasPermit   bool               // the call was admitted, and must call Admission.Leave
	wasAdmitted bool               // stays set when the permit is released
	hasWaited   bool               // the wait for admission exceeded waitedMin
	deadline    time.Time          // set only if the request has a timeout and had to wait for admission
	cancel      context.CancelFunc // set once c.deadline has been applied to c.ctx

	// These fields are used only by a call in a Pipeline, which passes its outcome to c.receiver.
	pipeline *Pipeline
	receiver Receiver
	pending  pendingQuorum
	// isRecycled is set if the call returns to callPool after its quorum read or write. The calls of
	// a batch don't, because the batch owns their memory.
	isRecycled bool
	// A call outside a Pipeline blocks on c.decided until it is admitted or refused.
	decided sync.WaitGroup
	refusal error
}

// Outcome is the result of a request: a response or an error.
type Outcome struct {
	// Answer is the response, or nil if Err is set. Bytes is its encoded size.
	Answer proto.Message
	Bytes  int
	Err    error
	// IsRead is true if the request changes nothing. Only then may the front end discard the response
	// and report the request as refused.
	IsRead bool
}

// do takes the call through all its stages, from authorization to the response, and blocks until it
// has finished.
func (c *call) do() (proto.Message, error) {
	defer c.release() // also after a panic, from which net/http recovers
	var answer proto.Message
	err := c.accept()
	if err == nil {
		c.decided.Add(1)
		c.admit()
		c.decided.Wait()
		err = c.refusal
	}
	if err == nil {
		err = c.prepare()
	}
	if err == nil {
		answer, err = c.operate()
	}
	o := c.finish(answer, err)
	return o.Answer, o.Err
}

// accept runs the checks that precede admission, and reserves memory for a write. It may block,
// because it may have to verify a password.
func (c *call) accept() error {
	if err := c.checkAllowed(); err != nil {
		return err
	}
	if err := c.checkJoined(); err != nil {
		return err
	}
	bytes := c.size.Bytes
	if bytes == 0 || !c.op.reservesBytes {
		return nil
	}
	err := c.core.reserveWrite(c.ticket.Tenant, bytes)
	if err == nil {
		c.reserved = bytes
	}
	return err
}

// checkAllowed checks that the caller is authorized and, for a write, that its client still
// waits, the bucket type is writable, and no quota is used up. Requests in a batch use it instead of c.accept.
func (c *call) checkAllowed() error {
	on := c.op.rangeOf(c.request)
	if err := c.authorize(on); err != nil {
		return err
	}
	c.fillTicket(on)
	if err := c.checkNotAbandoned(); err != nil {
		return err
	}
	if err := c.checkWritable(); err != nil {
		return err
	}
	return c.checkQuotas()
}

// authorize lists the call's accesses, and checks the caller's login, grants and rate limit for
// administrative actions.
func (c *call) authorize(on account.Range) error {
	c.bucketType = on.Type
	if c.caller == Program {
		return c.listAccesses(on)
	}
	asked := c.op.needs(c.request, on)
	err := c.caller.Check(c.ctx, asked)
	if err == nil {
		err = c.listAccesses(on)
	}
	if err != nil || !c.op.Audit {
		return err
	}
	c.audited = new(asked)
	return c.caller.AdmitAct()
}

// admit asks for admission, which then calls Begin or Refuse. It does not block.
func (c *call) admit() {
	if c.op.class == unadmitted {
		c.proceed()
		return
	}
	if c.op.class == rateLimited {
		c.payRate()
		return
	}
	if !c.waitsForBackup() {
		c.askAdmission()
	}
}

func (c *call) payRate() {
	if refusal := c.core.pacer.Spend(c.ctx, c.ticket, c.size); refusal != nil {
		c.Refuse(refusal)
		return
	}
	c.proceed()
}

func (c *call) askAdmission() {
	if c.arrivedAt.IsZero() {
		c.arrivedAt = clock.Now()
	}
	c.postponeRates()
	c.core.admission.Admit(c.ticket, c)
}

// waitedMin is the shortest wait for admission that is subtracted from the timeout of a request,
// and shown in its trace.
const waitedMin = time.Millisecond

// Begin implements Applicant.
func (c *call) Begin() {
	c.hasPermit = true
	c.wasAdmitted = true
	c.hasWaited = clock.Now().Sub(c.arrivedAt) > waitedMin
	if r, ok := c.request.(*RedisCall); ok && c.hasWaited {
		r.Queued += clock.Now().Sub(c.arrivedAt)
	}
	c.proceed()
}

func (c *call) proceed() {
	if c.pipeline != nil {
		c.pipeline.steps.do(c)
		return
	}
	c.decided.Done()
}

// Refuse implements Applicant.
func (c *call) Refuse(err *replica.Error) {
	if c.pipeline != nil {
		c.end(nil, err)
		return
	}
	c.refusal = err
	c.decided.Done()
}

// prepare sets the context for the operation. It returns an error if the request was canceled or
// timed out while it waited.
func (c *call) prepare() error {
	if c.op.scan != 0 && !IsOwnWork(c.ctx) {
		c.ctx = c.core.pacer.WithScan(c.ctx, c.ticket, c.op.scan)
	}
	if c.op.class == paged {
		c.releasePermit()
		return nil // a streaming operation has no deadline, and checks its context itself
	}
	if c.traceparent != "" {
		c.ctx = WithArrival(c.ctx, Arrival{Time: c.arrivedAt, Traceparent: c.traceparent})
	}
	if c.hasWaited {
		c.countWait()
	}
	if err := c.ctx.Err(); err != nil || c.deadline.IsZero() || clock.Now().Before(c.deadline) {
		return err
	}
	return context.DeadlineExceeded
}

// countWait makes the wait for admission a part of the request's trace, and of the request's timeout.
func (c *call) countWait() {
	if a := ArrivalOf(c.ctx); a.Time.IsZero() {
		c.ctx = WithArrival(c.ctx, Arrival{Time: c.arrivedAt, Traceparent: a.Traceparent})
	}
	if c.op.timeout == nil {
		return
	}
	if timeout := c.op.timeout(c.request).AsDuration(); timeout > 0 {
		c.deadline = c.arrivedAt.Add(timeout)
	}
}

// operate runs the operation, which may block. It may call the member several times, so the
// deadline goes into the context.
func (c *call) operate() (proto.Message, error) {
	needsShare := c.needsShare()
	if needsShare {
		c.countWait()
	}
	if !c.deadline.IsZero() {
		c.ctx, c.cancel = context.WithDeadline(c.ctx, c.deadline)
	}
	if needsShare {
		end := c.awaitShare()
		defer end()
		if err := c.ctx.Err(); err != nil {
			return nil, err
		}
	}
	if idempotency.HasKey(c.request) {
		return c.attempt()
	}
	return c.op.run(c)
}

// shortenTimeout subtracts the wait for admission from the timeout in o. For an operation that calls the
// member only once, this enforces the deadline without a timer.
func (c *call) shortenTimeout(o *replica.Options) {
	if !c.deadline.IsZero() {
		o.Timeout = max(c.deadline.Sub(clock.Now()), time.Nanosecond) // 0 would be the default
	}
}

// Run implements workpool.Job. It starts executing a Pipeline's call once the call has been admitted.
func (c *call) Run() {
	err := c.prepare()
	if err == nil && c.op.class != writes {
		err = c.receiver.Ready()
	}
	switch {
	case err != nil:
		c.end(nil, err)
	case c.op.begin == nil || idempotency.HasKey(c.request) || c.needsShare() || !c.op.begin(c):
		c.core.workers.Do(workpool.JobFunc(func() { c.end(c.operate()) }))
	}
}

// end finishes a call in a Pipeline, and passes the outcome to its Receiver. It blocks only if the
// call has to be written to the audit log.
func (c *call) end(answer proto.Message, err error) { c.receiver.Done(c.finish(answer, err)) }

// finish builds the call's Outcome from the given response and error. It also releases the call's
// resources and, if required, writes to the audit log.
func (c *call) finish(answer proto.Message, err error) Outcome {
	if refusal := c.chargeUnlessLock(answer); refusal != nil {
		answer = nil
		err = refusal
	}
	o := Outcome{Answer: answer, Err: err, IsRead: c.op.class == reads}
	if answer != nil && !c.op.boundsItself {
		o.Bytes = proto.Size(answer)
	}
	if c.wasAdmitted {
		c.countWork(o.Bytes)
	}
	if err != nil && c.core != nil && !IsOwnWork(c.ctx) && !c.isRedisAttempt() {
		c.core.pacer.CountFailure(c.ticket, err)
	}
	if o.Bytes > AnswerBytesMax {
		tooLarge := replica.TooLarge(o.Bytes, AnswerBytesMax)
		tooLarge.MaybeApplied = !o.IsRead
		o.Answer = nil
		o.Bytes = 0
		o.Err = tooLarge
	}
	c.release()
	if c.audited != nil {
		RecordAct(c.caller, *c.audited, o.Err)
	}
	return o
}

// release frees the call's context, reserved bytes and admission permit. It is idempotent.
func (c *call) release() {
	if c.cancel != nil {
		c.cancel()
	}
	if c.reserved > 0 {
		c.core.releaseWrite(c.ticket.Tenant, c.reserved)
		c.reserved = 0
	}
	c.releasePermit()
}

func (c *call) releasePermit() {
	if c.hasPermit {
		c.hasPermit = false
		c.core.admission.Leave(c.ticket.Class, c.ticket.Tenant)
	}
}
