package tlsport

import (
	"crypto/x509"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/base/event"
)

// verifiedConn is the connection below a *tls.Conn. If the other side has presented a certificate,
// the connection stays registered in c.set until it is closed.
type verifiedConn struct {
	net.Conn
	set    *verifiedConns
	chain  []*x509.Certificate
	named  certs.Identity
	client clientCertificate

	// Only Sweep uses these fields.
	bundle       *certs.Bundle // the CAs against which c.chain was last verified
	validUntil   time.Time     // when c.chain expires, according to c.bundle
	invalidSince time.Time     // zero while c.chain is valid
}

// Close implements net.Conn.
func (c *verifiedConn) Close() error {
	c.set.remove(c)
	return c.Conn.Close()
}

// NetConn returns the connection that c wraps.
func (c *verifiedConn) NetConn() net.Conn { return c.Conn }

// verifiedConns is a set of open connections.
type verifiedConns struct {
	mu struct {
		sync.Mutex
		conns map[*verifiedConn]bool
		// newestIssued is the latest time of issue among the certificates of all connections so far.
		newestIssued time.Time
	}
}

func (s *verifiedConns) add(c *verifiedConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.conns == nil {
		s.mu.conns = make(map[*verifiedConn]bool)
	}
	s.mu.conns[c] = true
	if c.named.Issued.After(s.mu.newestIssued) {
		s.mu.newestIssued = c.named.Issued
	}
}

func (s *verifiedConns) remove(c *verifiedConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.conns, c)
}

func (s *verifiedConns) all() []*verifiedConn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.mu.conns))
}

// NewestIssued returns the latest time of issue among the certificates that callers have presented.
func (a *Acceptor) NewestIssued() time.Time {
	a.verified.mu.Lock()
	defer a.verified.mu.Unlock()
	return a.verified.mu.newestIssued
}

// register makes Sweep watch a connection whose handshake has verified chain.
func (a *Acceptor) register(c *verifiedConn, chain []*x509.Certificate, now time.Time) {
	c.chain = chain
	c.named = certs.NamedBy(chain[0])
	c.client = clientCertificateOf(chain[0])
	a.noteHandshake(c, now)
	a.verified.add(c)
}

// Sweep closes the connections whose certificates have been invalid for certs.Grace, because they
// expired, their member was removed, or their CA is no longer trusted. It also updates ExpiringClients.
// Only one goroutine may call it, and only if the member has TLS.
func (a *Acceptor) Sweep(now time.Time) {
	bundle := a.config.Source.Current()
	for _, c := range a.verified.all() {
		a.noteOpen(c, now)
		switch err := a.verifyAgain(c, bundle, now); {
		case err == nil:
			c.invalidSince = time.Time{}
		case c.invalidSince.IsZero():
			c.invalidSince = now
		case now.Sub(c.invalidSince) >= certs.Grace:
			a.warn(event.ConnectionExpired, c.RemoteAddr(), err)
			_ = c.Close()
		}
	}
	a.expiring.forget(now)
}

// verifyAgain returns an error if the certificate of c is no longer valid.
func (a *Acceptor) verifyAgain(c *verifiedConn, bundle *certs.Bundle, now time.Time) (err error) {
	if c.bundle != bundle || !now.Before(c.validUntil) {
		c.bundle = bundle
		c.validUntil, err = bundle.ValidUntil(c.chain, x509.ExtKeyUsageClientAuth)
	}
	if err == nil && c.named.IsMember() && a.config.CheckMember != nil {
		return a.config.CheckMember(c.named)
	}
	return err
}
