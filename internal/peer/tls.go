package peer

import (
	"context"
	"crypto/tls"
	"errors"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/ring"
)

// TLS configures mutual TLS between members. A certificate has to name the member, not its host,
// because members change their addresses.
type TLS struct {
	Source *certs.Source
	// AllowPlain allows connections without TLS, from any dialer and to members that have no TLS.
	AllowPlain bool
	// NameOf returns a member's name in the cluster state. It returns "" for a member that is not
	// known yet, and then the certificate of any member will do.
	NameOf func(ring.MemberID) string
	// CheckNotRevoked, if set, returns an error if a certificate is revoked for the given member, whose
	// id may be zero. Incoming control calls are left to Handler.Control, so that it can tell a removed
	// member to stop.
	CheckNotRevoked func(ring.MemberID, certs.Identity) error
}

func (c *TLS) checkNotRevoked(id ring.MemberID, named certs.Identity) error {
	if c == nil || c.CheckNotRevoked == nil {
		return nil
	}
	return c.CheckNotRevoked(id, named)
}

// checkStreamDialer is like checkIncoming, but also refuses a revoked certificate.
func (t *Transport) checkStreamDialer(ctx context.Context, h hello) error {
	state, _ := tlsOf(ctx)
	if err := t.config.TLS.checkNotRevoked(h.member, certs.Identify(state)); err != nil {
		return tlsError{err}
	}
	return t.checkIncoming(ctx, h)
}

// CheckCaller returns an ErrTLS unless the caller of a gRPC call may act as the member with the
// given name, or as some member if name is empty. Without TLS, every caller may.
func (t *Transport) CheckCaller(ctx context.Context, name string) error {
	if t.config.TLS == nil {
		return nil
	}
	state, secure := tlsOf(ctx)
	if !secure && t.config.TLS.AllowPlain {
		return nil
	}
	if len(state.VerifiedChains) == 0 {
		return tlsError{errors.New("no certificate was presented: only members may use the service for members")}
	}
	if err := certs.Identify(state).CheckMember(name); err != nil {
		return tlsError{err}
	}
	return nil
}

// callerCert returns the certificate chain of a caller, or nil if it has none. The result holds
// only the chain, with no expiry time, so it counts as outdated until the chain is verified again.
func (t *Transport) callerCert(caller context.Context) *verifiedCert {
	if state, _ := tlsOf(caller); t.config.TLS != nil && len(state.VerifiedChains) > 0 {
		return &verifiedCert{chain: state.PeerCertificates}
	}
	return nil
}

// tlsOf returns the state of a caller's connection, and whether it has TLS.
func tlsOf(caller context.Context) (_ tls.ConnectionState, secure bool) {
	var info credentials.TLSInfo
	if from, ok := peer.FromContext(caller); ok {
		info, secure = from.AuthInfo.(credentials.TLSInfo)
	}
	return info.State, secure
}

// tlsError is an ErrTLS with its reason.
type tlsError struct{ error }

func (tlsError) Is(target error) bool { return target == ErrTLS }
