package site

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/internal/feature/site/pipe"
)

// The kinds of records sent over a connection. The receiver ignores unknown kinds.
const (
	kindMessage = 1 // a message for the connectionWorker
	kindReport  = 2 // a ringdv1.LineReport

	kindQuestion = 8 // a homeQuestion
	kindAnswer   = 9 // a homeAnswer
)

const (
	// tickEvery is how often a connection checks its state, and reports changes to the other end.
	tickEvery = time.Second
	// Each end of a connection sends a status report at least every reportEvery, even when idle. The
	// connection is closed once nothing has arrived for silenceMax.
	reportEvery = 5 * time.Second
	silenceMax  = 3 * reportEvery
	// newsWithin is how long the other end may send no report before the silence counts as lag. Until
	// then, its status is assumed unchanged.
	newsWithin = reportEvery + 2*tickEvery
	// objectBytesMax is the maximum size of a received record, the same limit as between members. An
	// end that receives only lists of keys uses listBytesMax instead.
	objectBytesMax = 1 << 30
	listBytesMax   = 64 << 20
)

var (
	errSilent   = fmt.Errorf("connection timed out: nothing has arrived for %v", silenceMax)
	errStopping = errors.New("the member is shutting down")
)

// connectionWorker replicates or verifies data at one end of a connection.
type connectionWorker interface {
	// run returns when the work is done, or the connection's context has ended.
	run() error
	// take receives a message from the other end's worker. It is called from another goroutine, and may
	// block until the connection closes.
	take(message []byte) error
	// status returns the worker's progress. It may be called at any time.
	status() pass.Status
}

// connection is one end of a stream between two sites. It replicates a set of cells (subsets of the
// keys) of one linked bucket type. The protocol calls it a Line.
type connection struct {
	linkEnd
	s        *Service
	cells    []int
	verifies bool
	opened   time.Time
	// mend makes a verifying connection find or discard the writes that only the receiving site has. It
	// must be set before newWorker is called.
	mend pass.MendMode
	// otherRole is whether the other site is the type's home site, a demoted home, or neither. The
	// connection closes when that changes.
	otherRole homeRole
	// canAsk is true if this connection can carry the queries with which a site is promoted to a
	// bucket type's home (see homeQuestion). Both sites must support them: see linkEnd.keepsTerms.
	canAsk    bool
	questions pendingQuestions

	// checkGrants and review are optional hooks, to be set before c.run is called. checkGrants is
	// called for each new cluster state, and review at each tick. If either returns an error, the
	// connection closes.
	checkGrants func() error
	review      func(now time.Time) error

	ctx    context.Context
	fail   context.CancelCauseFunc
	stream pipe.Stream
	pipe   *pipe.Pipe
	worker connectionWorker

	// checked is the most recent cluster state for which c.check succeeded.
	checked atomic.Pointer[state.State]
	// heard is the other end's last report, or nil.
	heard                    atomic.Pointer[receivedReport]
	sentBytes, receivedBytes atomic.Uint64
}

// newConnection wraps a stream on which both sites have already sent their hello messages. The
// caller must close the stream after connection.run returns.
func (s *Service) newConnection(
	ctx context.Context, e linkEnd, theirs *ringdv1.LineHello, cells []int, verifies bool, stream pipe.Stream,
) *connection {
	c := &connection{
		linkEnd:     e,
		s:           s,
		cells:       cells,
		verifies:    verifies,
		opened:      clock.Now(),
		otherRole:   roleOf(theirs),
		stream:      stream,
		canAsk:      e.keepsTerms() && theirs.GetKeepsTerms(),
		checkGrants: func() error { return nil },
		review:      func(time.Time) error { return nil },
	}
	c.ctx, c.fail = context.WithCancelCause(ctx)
	c.pipe = pipe.New(countedStream{c})
	if e.link.Dials() && e.bucketType.Linearizable {
		c.pipe.Sizer = new(pieceSizer)
	}
	return c
}

// carry runs the connection with the worker that suits its bucket type. It returns the error that
// closed the connection.
func (c *connection) carry() error { return c.run(c.newWorker(nil)) }

// newWorker returns the worker for the bucket type. With a non-nil onVerdict, the worker verifies
// instead of replicating.
func (c *connection) newWorker(onVerdict func(pass.VerifyResult)) connectionWorker {
	if c.bucketType.Linearizable {
		return newMirrorWorker(c, onVerdict)
	}
	return newSessionDriver(c, onVerdict)
}

// run runs w over the connection. It returns nil if w finishes, and otherwise the error that closed
// the connection.
func (c *connection) run(w connectionWorker) error {
	c.worker = w
	defer context.AfterFunc(c.s.ctx, func() { c.fail(errStopping) })()
	if !c.verifies {
		defer c.s.statuses.open(c)()
	}
	bytesMax := listBytesMax
	if c.direction.Receives || c.link.Dials() {
		bytesMax = objectBytesMax
	}
	// These two goroutines may block in gRPC until the stream is closed.
	c.s.config.Cluster.Go(func() { c.fail(c.pipe.Write(c.ctx)) })
	c.s.config.Cluster.Go(func() { c.fail(c.pipe.Read(bytesMax, c.receive)) })
	var ticking sync.WaitGroup
	defer ticking.Wait()
	ticking.Go(func() { c.fail(c.tick()) })
	err := w.run()
	c.fail(err)
	if err == nil {
		return nil
	}
	return context.Cause(c.ctx)
}

// tick periodically checks the connection and sends status reports. It returns when the connection
// must close.
func (c *connection) tick() (err error) {
	reports := reporter{conn: c}
	heardAt := c.opened
	heardBytes := uint64(0)
	// Tick faster at first, so that the status of a bucket type with few keys quickly shows it as
	// copied.
	ticks := clock.Backoff{Min: tickEvery / 16, Max: tickEvery}
	for pause := ticks.Min; err == nil && clock.Sleep(c.ctx, pause); pause = ticks.Next(pause) {
		now := clock.Now()
		if n := c.receivedBytes.Load(); n != heardBytes {
			heardAt, heardBytes = now, n
		}
		if now.Sub(heardAt) > silenceMax {
			return errSilent
		}
		err = cmp.Or(c.check(), c.review(now), reports.sendIfDue(now))
	}
	return err
}

// check returns an error if the cluster state no longer allows the connection. It is called for
// every record that is sent or received.
func (c *connection) check() error {
	clusterState := c.s.config.Cluster.State()
	if clusterState == c.checked.Load() {
		return nil
	}
	if c.in(clusterState).params() != c.params() {
		return errReopen
	}
	err := c.checkGrants()
	if err == nil {
		c.checked.Store(clusterState)
	}
	return err
}

// send queues a record for the other end. It does not block, and retains body.
func (c *connection) send(kind byte, body []byte) error {
	if err := c.check(); err != nil {
		return err
	}
	return c.pipe.Send(pipe.Record{Kind: kind, Body: body})
}

func (c *connection) receive(r pipe.Record) error {
	switch err := c.check(); {
	case err != nil:
		return err
	case r.Kind == kindMessage:
		return c.worker.take(r.Body)
	case r.Kind == kindReport:
		return c.takeReport(r.Body)
	case r.Kind == kindQuestion && c.canAsk:
		return c.takeQuestion(r.Body)
	case r.Kind == kindAnswer:
		return c.takeAnswer(r.Body)
	}
	return nil
}

// countedStream counts the bytes of a connection's stream.
type countedStream struct{ *connection }

func (c countedStream) Send(piece []byte) error {
	c.sentBytes.Add(uint64(len(piece)))
	return c.stream.Send(piece)
}

func (c countedStream) Receive() ([]byte, error) {
	piece, err := c.stream.Receive()
	c.receivedBytes.Add(uint64(len(piece)))
	return piece, err
}
