package ports

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/ring"
)

const (
	// remindEvery is the time between two warnings that --tls-transition is still on, or that a certificate expires.
	remindEvery = time.Minute
)

// requiresTLS reports whether connections without TLS are refused.
func (a *AccessControl) requiresTLS() bool { return a.config.Certs != nil && !a.config.AllowPlain }

func (a *AccessControl) auditTLS(from net.Addr, reason string) {
	a.guard.Audit.Record(audit.Event{
		Address: connlimit.AddressOf(from),
		Action:  "connect",
		Outcome: audit.Rejected,
		Reason:  reason,
	})
}

func (a *AccessControl) remindOfTLS() {
	if a.config.AllowPlain {
		event.TLSTransitionOn.Report(a.config.Logger)
	}
	expiry := a.config.Certs.Current().Expiry()
	switch now := clock.Now(); {
	case now.After(expiry.End):
		event.CertificateExpired.Report(a.config.Logger, "expired", expiry.End)
	case expiry.IsDue(now):
		event.CertificateExpiring.Report(a.config.Logger, "expires", expiry.End)
	}
}

// PeerTLS returns the configuration of TLS between members, or nil without TLS.
func (a *AccessControl) PeerTLS(
	nameOf func(ring.MemberID) string, checkNotRevoked func(ring.MemberID, certs.Identity) error,
) *peer.TLS {
	if a.config.Certs == nil {
		return nil
	}
	return &peer.TLS{Source: a.config.Certs, AllowPlain: a.config.AllowPlain, NameOf: nameOf, CheckNotRevoked: checkNotRevoked}
}

// checkTLS refuses a call without TLS if TLS is required. It also refuses a non-member's call to
// the gRPC service that members use among themselves. It runs before the call's message is read,
// and before the connection is counted as a member's.
func (s *Servers) checkTLS(ctx context.Context, method string) error {
	from, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return status.Error(codes.Internal, "checking TLS: the gRPC call has no peer information")
	}
	if err := s.access.acceptor.CheckCall(from); err != nil || !strings.HasPrefix(method, peerMethods) {
		return err
	}
	if err := s.CheckMember(ctx, ""); err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}
	return nil
}

// CheckMember returns an error unless the caller may act as the member with the given name, or as
// some member if name is empty. It logs a refusal.
func (s *Servers) CheckMember(ctx context.Context, name string) error {
	err := cmp.Or(s.config.Peers.CheckCaller(ctx, name), s.checkPlainMember(ctx))
	if from, ok := grpcpeer.FromContext(ctx); ok && err != nil {
		s.access.acceptor.Refused(from.Addr, err)
	}
	return err
}

// checkPlainMember refuses an unencrypted call from another member while accounts are on, so that
// the secrets in the cluster state don't leak. This matters only during startup: a member that
// allows unencrypted calls exits when it learns that accounts are on, but it listens before then.
func (s *Servers) checkPlainMember(ctx context.Context) error {
	clusterState := s.config.Node.State()
	if clusterState != nil && clusterState.AccountSet().Enabled && !s.access.grpcCaller(ctx).Encrypted() {
		return errors.New("the call is not encrypted: accounts are on, so members have to use TLS")
	}
	return nil
}
