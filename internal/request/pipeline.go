package request

import (
	"context"

	"google.golang.org/protobuf/proto"
)

// Pipeline carries out requests that arrive together, such as those of one stream, without a goroutine
// for each. One goroutine at a time may call its methods.
type Pipeline struct {
	hidesCancellations bool

	session Session
	ctx     context.Context
	steps   stepQueue
	// accepted holds the calls that Begin has accepted and that the next Flush will start.
	accepted []*call
}

// Receiver receives the outcome of one request that was started through a [Pipeline]. Its methods are
// called from any goroutine, and must not block.
type Receiver interface {
	// Ready returns an error to refuse the request if the receiver can't buffer a large answer. It is
	// called after admission, and never for writes.
	Ready() error
	// Done is called once.
	Done(Outcome)
}

// Pipeline returns a new Pipeline for this session. Its requests are cancelled when ctx ends.
func (s Session) Pipeline(ctx context.Context) *Pipeline {
	return &Pipeline{session: s, ctx: WithCaller(ctx, s.caller), steps: stepQueue{workers: s.core.workers}}
}

// Begin is the asynchronous form of Session.Do. It blocks only to check a password, or to
// write to the audit log. If it returns an error, the request is refused. Otherwise the request
// starts at the next Flush, and its outcome is passed to the Receiver.
func (p *Pipeline) Begin(r proto.Message, a Arrival, to Receiver) error {
	op, err := operationOf(r)
	if err != nil {
		return err
	}
	return p.begin(op, r, a, to)
}

func (p *Pipeline) begin(op *operation, r any, a Arrival, to Receiver) error {
	c := callPool.Get().(*call)
	c.isRecycled = true
	p.initCall(c, op, r, to)
	c.arrivedAt = a.Time
	c.traceparent = a.Traceparent
	if err := c.accept(); err != nil {
		return c.finish(nil, err).Err
	}
	p.accepted = append(p.accepted, c)
	return nil
}

// initCall initializes the zero call c as a request of the pipeline.
func (p *Pipeline) initCall(c *call, op *operation, r any, to Receiver) {
	c.core = p.session.core
	c.caller = p.session.caller
	c.ctx = p.ctx
	c.pipeline = p
	c.op = op
	c.request = r
	c.receiver = to
}

// Flush passes the requests that Begin has accepted to admission. Those that need not wait begin
// together. It does not block.
func (p *Pipeline) Flush() {
	p.steps.gather(func() {
		for _, c := range p.accepted {
			c.admit()
		}
	})
	clear(p.accepted)
	p.accepted = p.accepted[:0]
}
