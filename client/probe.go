package client

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// probe is one question whether a member is there.
type probe struct {
	done chan struct{}
	err  *Error // set before done is closed
}

// probe asks the member whether it is there, unless such a question is under way. Once the member has answered, heardSince
// reports it.
func (e *endpoint) probe() *probe {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.mu.probe != nil {
		return e.mu.probe
	}
	p := &probe{done: make(chan struct{})}
	if e.mu.closed {
		close(p.done)
		return p
	}
	e.mu.probe = p
	e.wg.Go(func() {
		ctx, cancel := context.WithTimeout(e.ctx, openTimeout)
		defer cancel()
		began := e.c.now()
		if p.err = e.ping(ctx); p.err != nil {
			e.silent(began) // a member that gets only probes needs a new connection, too
		}
		e.mu.Lock()
		e.mu.probe = nil
		e.mu.Unlock()
		close(p.done)
	})
	return p
}

// ping returns nil once the member has answered. A health check is the cheapest call, and any answer to it will do.
func (e *endpoint) ping(ctx context.Context) *Error {
	if cc := e.readyConn(); cc != nil {
		_, err := healthpb.NewHealthClient(cc).Check(ctx, &healthpb.HealthCheckRequest{})
		if code := status.Code(err); code == codes.OK || code == codes.Unimplemented {
			e.health.heard(e.c.now())
			return nil
		}
	}
	return e.identify(ctx)
}

// heardWithin is how recent an answer has to be to count as a sign of life. A busy client always has one, and needs no probes.
const heardWithin = time.Millisecond

// awaitLife returns an error unless the member e gives a sign of life. It waits no longer than an attempt would before it is
// hedged. An answer to an earlier probe of this request counts, so that a member far away gets the request in the next round.
func (f *flight) awaitLife(ctx context.Context, e *endpoint) *Error {
	now := f.c.now()
	if f.probedAt == 0 {
		f.probedAt = now
	}
	if f.c.local != nil || e.heardSince(max(f.probedAt-heardWithin, 0)) {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, min(f.c.config.AttemptAfter, f.deadline-now))
	defer cancel()
	p := e.probe()
	select {
	case <-p.done:
		if p.err != nil && p.err.Code == CodeUnavailable {
			return new(*p.err)
		}
		return nil // the attempt reports a refused login
	case <-wait.Done():
	}
	if ctx.Err() == nil && !e.silent(now) {
		return nil
	}
	return &Error{Code: CodeUnavailable, Address: e.address, Message: "the member does not answer"}
}
