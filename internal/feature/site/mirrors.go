package site

import (
	"context"
	"sync/atomic"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
)

// mirrorWorker is the connectionWorker for a strict (linearizable) bucket type. It implements
// mirror.Line.
type mirrorWorker struct {
	conn *connection
	// onVerdict receives the results of a verification. It is nil unless this end runs one.
	onVerdict func(pass.VerifyResult)
	received  chan []byte
	reported  atomic.Pointer[pass.Status]
}

func newMirrorWorker(c *connection, onVerdict func(pass.VerifyResult)) *mirrorWorker {
	m := &mirrorWorker{conn: c, onVerdict: onVerdict, received: make(chan []byte)}
	m.reported.Store(new(pass.Status))
	return m
}

func (m *mirrorWorker) run() error {
	c := m.conn
	throttle := c.newThrottle()
	job := mirror.Job{
		Member:   c.s.config.Member,
		Line:     m,
		Type:     c.bucketType,
		Link:     c.link,
		Cells:    c.cells,
		Throttle: throttle.wait,
		CopyRate: int64(throttle.rate),
		Window:   &c.s.mirrorWindow,
	}
	switch {
	case m.onVerdict != nil:
		return mirror.Verify(c.ctx, job, m.onVerdict)
	case c.verifies || c.direction.Sends:
		return mirror.Serve(c.ctx, job)
	}
	err := mirror.Copy(c.ctx, job, func(s pass.Status) { m.reported.Store(&s) })
	err = withChoices(err, c.bucketType.Name)
	if c.ctx.Err() == nil {
		m.reportFailure(err)
	}
	return err
}

// reportFailure marks the connection's whole status as failing with err. It then waits long enough
// for a status report to reach the source site before the connection closes.
func (m *mirrorWorker) reportFailure(err error) {
	s, cells := m.status(), len(m.conn.cells)
	s.Cells = cells
	s.Unsettled = cells
	s.Failing = cells
	s.KeysUnderWay = 0
	s.Err = replica.Errorf(replica.KindOf(err), "%v", err)
	if isDiverged(err) {
		s.Err = replica.AsError(err)
	}
	m.reported.Store(&s)
	clock.Sleep(m.conn.ctx, 2*tickEvery)
}

func (m *mirrorWorker) status() pass.Status { return *m.reported.Load() }

func (m *mirrorWorker) take(message []byte) error {
	select {
	case m.received <- message:
		return nil
	case <-m.conn.ctx.Done():
		return m.conn.ctx.Err()
	}
}

func (m *mirrorWorker) Send(_ context.Context, message []byte) error {
	return m.conn.send(kindMessage, message)
}

func (m *mirrorWorker) Receive(ctx context.Context) ([]byte, error) {
	select {
	case message := <-m.received:
		return message, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
