package cluster

import (
	"context"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// prepare is state.State.Prepare, and also makes c revoke the certificates of those whom it removes. The
// member that has made c and the leader both call it, so one clock that is behind spares no certificate.
func (b *nodeBase) prepare(c state.Command) (state.Command, error) {
	s := b.State()
	c, err := s.Prepare(c)
	if err != nil || b.config.CertificateTime == nil {
		return c, err
	}
	return s.Revoking(c, b.config.CertificateTime()), nil
}

// callerCertificate returns the certificate with which a call was made. It is zero without TLS.
func (b *nodeBase) callerCertificate(ctx context.Context) state.Certificate {
	if b.config.CallerCertificate == nil {
		return state.Certificate{}
	}
	return b.config.CallerCertificate(ctx)
}

// checkCallerNotRevoked refuses a call with a revoked certificate. A removed member learns only what it
// needs to shut down: that it is out, and whether raft still counts on it.
func (n *Node) checkCallerNotRevoked(ctx context.Context, kind string, q callRequest) error {
	s, c := n.State(), n.callerCertificate(ctx)
	err := s.CheckNotRevoked(c, n.NameOf(q.From))
	if err == nil && q.Member != nil {
		err = s.CheckNotRevoked(c, q.Member.Name)
	}
	switch {
	case err == nil:
		return nil
	case !s.IsOut(q.From):
		return replica.Errorf(replica.KindUnavailable, "%v", err) // A new certificate helps without a restart.
	case kind == callRoles:
		return nil
	}
	return s.CheckNotOut(q.From)
}

// CheckPeerNotRevoked returns an error if c is revoked for the given member, whose id may be zero. A
// removed member passes until raft has dropped it, because that step may need its vote.
func (n *Node) CheckPeerNotRevoked(id ring.MemberID, c state.Certificate) error {
	s := n.State()
	err := s.CheckNotRevoked(c, n.NameOf(id))
	if err != nil && s.IsOut(id) && n.Roles()[id] != "" {
		return nil
	}
	return err
}
