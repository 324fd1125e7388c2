package request

import (
	"context"

	"google.golang.org/protobuf/proto"
)

// Group carries out requests that arrive together, such as those of one stream, without a goroutine for each. One goroutine at a
// time may call its methods.
type Group struct {
	session Session
	ctx     context.Context
	steps   steps
	// accepted has the calls that wait for Flush.
	accepted []*call
}

// Receiver takes the outcome of one request of a group. Its methods are called from any goroutine, and must not block.
type Receiver interface {
	// Ready returns an error if the request is to be refused after all, because there is no room for a large answer. It is
	// called when the request has been admitted, but not for writes.
	Ready() error
	// Done is called once.
	Done(Outcome)
}

// Group returns a group whose requests end with ctx.
func (s Session) Group(ctx context.Context) *Group {
	return &Group{session: s, ctx: WithCaller(ctx, s.caller), steps: steps{workers: s.core.workers}}
}

// Begin is Session.Do for a front end that does not wait. It blocks only to check a password, or to write to the audit log.
// If it returns an error, the request is refused. Otherwise the request goes on with the next Flush, and to gets its outcome.
func (g *Group) Begin(r proto.Message, a Arrival, to Receiver) error {
	op, err := operationOf(r)
	if err != nil {
		return err
	}
	return g.begin(op, r, a, to)
}

func (g *Group) begin(op *operation, r any, a Arrival, to Receiver) error {
	c := spareCalls.Get().(*call)
	c.isRecycled = true
	g.enroll(c, op, r, to)
	c.came, c.traceparent = a.Time, a.Traceparent
	if err := c.accept(); err != nil {
		return c.finish(nil, err).Err
	}
	g.accepted = append(g.accepted, c)
	return nil
}

// enroll makes the empty call c a request of the group.
func (g *Group) enroll(c *call, op *operation, r any, to Receiver) {
	c.core, c.caller, c.ctx, c.group = g.session.core, g.session.caller, g.ctx, g
	c.op, c.request, c.receiver = op, r, to
}

// Flush passes the requests that Begin has accepted to admission. Those that need not wait begin together. It does not block.
func (g *Group) Flush() {
	g.steps.gather(func() {
		for _, c := range g.accepted {
			c.admit()
		}
	})
	clear(g.accepted)
	g.accepted = g.accepted[:0]
}
