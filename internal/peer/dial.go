package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/base/rawsock"
	"github.com/ringd/ringd/ring"
)

// clientConn is a gRPC connection to another member, with the result of its last TLS handshake.
type clientConn struct {
	*grpc.ClientConn
	config *Config
	to     ring.MemberID // zero if any member may answer

	plain   atomic.Bool                  // this member has no TLS, or the other has none and TLS.AllowPlain is set
	proof   atomic.Pointer[verifiedCert] // nil unless a TLS handshake has succeeded
	refusal atomic.Pointer[tlsError]     // why TLS failed; kept here because gRPC reduces the error to a string
}

// verifiedCert is the result of checking the other member's certificate.
type verifiedCert struct {
	bundle *certs.Bundle       // this member's TLS files at the time of the check
	chain  []*x509.Certificate // the other member's certificate chain
	until  time.Time           // when chain expires
}

// verifyCert checks that chain is a valid certificate of the member id for the given usage.
func (c *TLS) verifyCert(
	bundle *certs.Bundle, chain []*x509.Certificate, usage x509.ExtKeyUsage, id ring.MemberID,
) (*verifiedCert, error) {
	until, err := bundle.ValidUntil(chain, usage)
	if err == nil {
		named := certs.NamedBy(chain[0])
		err = cmp.Or(named.CheckMember(c.NameOf(id)), c.checkNotRevoked(id, named))
	}
	return &verifiedCert{bundle, chain, until}, err
}

// outdated reports whether this member's TLS files have changed since p was verified, or the peer's
// certificate has expired. A nil p, as for a connection without TLS, is never outdated.
func (p *verifiedCert) outdated(c *TLS) bool {
	return p != nil && (p.bundle != c.Source.Current() || time.Until(p.until) < 0)
}

// connTo returns a gRPC connection to the given member at addr. It connects on first use.
func (c *Config) connTo(to ring.MemberID, addr string) (conn *clientConn, err error) {
	conn = &clientConn{config: c, to: to}
	conn.plain.Store(c.TLS == nil)
	creds, options := dialCredentials{insecure.NewCredentials(), conn}, c.dialOptions()
	if c.TLS != nil {
		options = append(options, grpc.WithContextDialer(conn.dial))
	}
	conn.ClientConn, err = grpc.NewClient("passthrough:///"+addr,
		append(options, grpc.WithTransportCredentials(creds))...)
	return conn, err
}

// dial connects to addr. If plain connections are allowed, it first probes with a separate
// connection whether the member has TLS. It does not fall back to plaintext if a certificate is
// refused.
func (o *clientConn) dial(ctx context.Context, addr string) (net.Conn, error) {
	o.refusal.Store(nil)
	o.proof.Store(nil)
	if o.config.TLS.AllowPlain {
		probe, err := o.connect(ctx, addr)
		if err != nil {
			return nil, err
		}
		err = tls.Client(probe, o.tlsConfig(o.config.TLS.Source.Current())).HandshakeContext(ctx)
		_ = probe.Close()
		o.plain.Store(errors.Is(certs.Explain(err), certs.ErrNoTLS))
	}
	return o.connect(ctx, addr)
}

func (o *clientConn) connect(ctx context.Context, addr string) (net.Conn, error) {
	if o.config.Dial != nil {
		return o.config.Dial(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// tlsConfig returns a configuration that accepts only a certificate of the expected member.
func (o *clientConn) tlsConfig(bundle *certs.Bundle) *tls.Config {
	config := bundle.ClientConfig("")
	config.NextProtos = []string{"h2"}
	config.VerifyConnection = func(s tls.ConnectionState) error {
		p, err := o.config.TLS.verifyCert(bundle, s.PeerCertificates, x509.ExtKeyUsageServerAuth, o.to)
		if err == nil {
			o.proof.Store(p)
		}
		return err
	}
	return config
}

// recordTLSError records err if it means that one side has rejected the other's TLS.
func (o *clientConn) recordTLSError(err error) {
	if err != nil && !certs.IsBroken(err) {
		o.refusal.Store(&tlsError{certs.Explain(err)})
	}
}

// explain returns the ErrTLS that made a call fail with err, or err itself if there is none.
func (o *clientConn) explain(err error) error {
	if refusal := o.refusal.Load(); refusal != nil && err != nil {
		return *refusal
	}
	return err
}

// outdated reports whether the connection must be replaced because this member's TLS files have
// changed or the peer's certificate has expired.
func (o *clientConn) outdated() bool { return o.proof.Load().outdated(o.config.TLS) }

// dialCredentials performs the TLS handshakes of one clientConn.
type dialCredentials struct {
	credentials.TransportCredentials // for plain connections

	of *clientConn
}

// ClientHandshake implements credentials.TransportCredentials.
func (c dialCredentials) ClientHandshake(
	ctx context.Context, authority string, raw net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	raw = rawsock.Wrap(raw) // wrap here, not in the dialer: gRPC sets socket options only on an unwrapped socket
	if c.of.plain.Load() {
		return c.TransportCredentials.ClientHandshake(ctx, authority, raw)
	}
	conn, info, err := credentials.NewTLS(c.of.tlsConfig(c.of.config.TLS.Source.Current())).ClientHandshake(ctx,
		authority, raw)
	if err != nil {
		c.of.recordTLSError(err)
		return nil, nil, err
	}
	return errorRecordingConn{conn, c.of}, info, nil
}

// Clone implements credentials.TransportCredentials.
func (c dialCredentials) Clone() credentials.TransportCredentials { return c }

// errorRecordingConn records the errors of reads. In TLS 1.3, a dialer learns only from its first
// read that its certificate was refused.
type errorRecordingConn struct {
	net.Conn
	of *clientConn
}

// Read implements net.Conn.
func (c errorRecordingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.of.recordTLSError(err)
	return n, err
}
