package ports

import (
	"context"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/base/clock"
)

// MemberCertificate returns what id says about members.
func MemberCertificate(id certs.Identity) state.Certificate {
	return state.Certificate{Names: id.Members, Issued: id.Issued}
}

// CallerCertificate returns what the certificate of a gRPC call says about members.
func CallerCertificate(ctx context.Context) state.Certificate {
	var info credentials.TLSInfo
	if from, ok := peer.FromContext(ctx); ok {
		info, _ = from.AuthInfo.(credentials.TLSInfo)
	}
	return MemberCertificate(certs.Identify(info.State))
}

// checkNotRevoked returns an error if id names members, and is revoked for all of them.
func (a *AccessControl) checkNotRevoked(id certs.Identity) error {
	return a.config.State().CheckNotRevoked(MemberCertificate(id), "")
}

// CertificateTime returns a time by which all certificates so far were issued. That is the time of day,
// unless this member has seen a certificate from a CA whose clock is ahead of its own.
func (a *AccessControl) CertificateTime() time.Time {
	now, newest := clock.Wall(), a.acceptor.NewestIssued()
	if newest.After(now) {
		return newest
	}
	return now
}
