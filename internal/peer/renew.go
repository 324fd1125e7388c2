package peer

import (
	"context"
	"crypto/x509"
	"errors"
	"time"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// TLS checks certificates only during the handshake. So the dialer replaces a connection when its
// own TLS files change, or when the peer's certificate expires. It opens the new stream first, and
// sends further requests there. The old stream stays open for its outstanding answers. Requests may
// be reordered at that moment, as they may after a broken stream.

// retireEvery is how often the transport checks whether a replaced stream still has requests in flight.
const retireEvery = 20 * time.Millisecond

var errReplaced = errors.New("the connection was replaced by another")

// outdated reports whether s must be replaced because of its certificates. Only the dialer can
// replace a connection, so a session that the peer has dialed is good as long as the peer's
// certificate is valid.
func (s *session) outdated() bool {
	return s.proof.outdated(s.t.config.TLS) && (!s.accepted || !s.trusted())
}

// trusted reports whether the peer's certificate is still valid.
func (s *session) trusted() bool {
	c, usage := s.t.config.TLS, x509.ExtKeyUsageServerAuth
	if s.accepted {
		usage = x509.ExtKeyUsageClientAuth
	}
	p, err := c.verifyCert(c.Source.Current(), s.proof.chain, usage, s.link.id)
	if err == nil && s.accepted {
		s.proof = p
	}
	return err == nil
}

// renew returns a new session if s must be replaced because of its certificates (see
// session.outdated). If it can't connect, it returns nil. Requests then continue on s as long as
// the other member's certificate is valid.
func (ln *requestLane) renew(s *session, addr string, now time.Time) *session {
	t := ln.link.t
	if now.Before(s.renewAfter) || !s.outdated() {
		return nil
	}
	next, err := ln.connect(addr)
	switch {
	case err == nil:
		return next
	case !s.trusted():
		s.end(err)
	case s.renewAfter.IsZero() && t.ctx.Err() == nil:
		event.PeerRenewalFailed.Report(t.config.Logger, "peer", ln.link.id, "addr", addr, "error", err)
	}
	s.renewAfter = now.Add(t.config.DialTimeout + t.config.BackoffMax)
	return nil
}

// retryDirect retries a direct connection if s has fallen back to gRPC. It returns the new session,
// or nil.
func (ln *requestLane) retryDirect(s *session, addr string, now time.Time) *session {
	if s.directAfter.IsZero() || now.Before(s.directAfter) {
		return nil
	}
	s.directAfter = now.Add(directAgainAfter)
	next, err := ln.connect(addr)
	if err == nil && !next.direct {
		next.end(errReplaced)
		return nil
	}
	return next
}

// retire releases a session that ln has replaced. It waits for ln's requests in flight on s, and
// fails those that remain after certs.Grace. If isSound is true (s is healthy), there is no such
// timeout.
//
// Only the member that dialed s closes it. If s is shared, that member first waits the full
// certs.Grace, because the peer may have requests on s too.
func (ln *requestLane) retire(s *session, isSound bool) {
	ctx, cancel := context.WithTimeoutCause(s.ctx, certs.Grace, errReplaced)
	defer cancel()
	if s.shared && !s.accepted {
		<-ctx.Done()
	}
	if isSound {
		ctx = s.ctx
	}
	for ln.hasInFlight(s) && clock.Sleep(ctx, retireEvery) {
	}
	if !s.accepted {
		s.end(errReplaced)
	}
	for id, f := range ln.abandon(s) {
		f.onAnswer(replica.Envelope{}, s.errLost(id, context.Cause(ctx)))
	}
}

// hasInFlight reports whether a request is in flight on s.
func (ln *requestLane) hasInFlight(s *session) bool {
	ln.mu.Lock()
	defer ln.mu.Unlock()
	for _, f := range ln.mu.flight {
		if f.on == s {
			return true
		}
	}
	return false
}

// abandon removes the requests that are in flight on s, and returns them. It removes none if s has
// become the current session again.
func (ln *requestLane) abandon(s *session) map[uint64]inFlightRequest {
	lost := make(map[uint64]inFlightRequest)
	ln.mu.Lock()
	defer ln.mu.Unlock()
	for id, f := range ln.mu.flight {
		if f.on == s && ln.mu.session != s {
			lost[id] = f
			delete(ln.mu.flight, id)
		}
	}
	return lost
}

// awaitOutdated blocks until this member's TLS files change, the peer's certificate expires, or ctx
// ends. The caller then closes the connection. Raft reconnects and retries its unanswered RPCs.
func (o *clientConn) awaitOutdated(ctx context.Context) {
	for !o.outdated() && clock.Sleep(ctx, clock.UntilTick(certs.ReloadEvery)) {
	}
}

// getCurrent is like c.get, but replaces the connection if this member's TLS files have changed or
// the peer's certificate has expired. Calls in flight finish on the old connection.
func (c *controlConns) getCurrent(config *Config, addr string) (*controlConn, error) {
	cc, err := c.get(config, addr)
	if err != nil || !cc.conn.outdated() {
		return cc, err
	}
	c.mu.Lock()
	if !cc.stale {
		cc.stale = true
		delete(c.mu.byAddr, addr)
	}
	c.mu.Unlock()
	c.put(cc)
	return c.get(config, addr)
}
