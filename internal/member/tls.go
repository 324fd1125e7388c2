package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/connlimit"
	"github.com/ringd/ringd/internal/access/tlsport"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/ring"
)

const (
	// remindEvery is the time between two warnings about the transition mode or a certificate's end.
	remindEvery = time.Minute
)

// RequiresTLS reports whether the member refuses connections without TLS. If it does not, anybody who reaches its
// port can act as a member.
func (c *Config) RequiresTLS() bool { return !c.TLS.IsZero() && !c.TLSTransition }

// openTLS reads the member's certificates, if it has any. It runs before the data directory is opened, so that a new
// directory does not keep a name that the certificate lacks.
func (a *access) openTLS() error {
	if err := a.readCertificates(); err != nil {
		return err
	}
	a.acceptor = tlsport.New(tlsport.Config{Source: a.certs, AllowPlain: a.config.TLSTransition, Logger: a.config.Logger, Audit: a.auditTLS})
	if a.certs != nil {
		a.watchTLS()
	}
	return nil
}

func (a *access) readCertificates() error {
	if a.config.TLS.IsZero() {
		return nil
	}
	name, err := cluster.NameFor(a.config.DataDir, a.config.Name)
	if err != nil {
		return err
	}
	if a.certs, err = certs.OpenMember(a.config.TLS, name, a.config.Logger); err != nil {
		return fmt.Errorf("TLS for --name %q: %w", name, err)
	}
	return nil
}

func (a *access) auditTLS(from net.Addr, reason string) {
	a.guard.Audit.Record(audit.Event{Address: connlimit.AddressOf(from), Action: "connect", Outcome: audit.Rejected, Reason: reason})
}

// watchTLS begins to follow the files and the certificates of open connections.
func (a *access) watchTLS() {
	event.TLSOn.Report(a.config.Logger, "tls", a.certs.Current())
	a.remindOfTLS()
	a.running.Go(func() { clock.Every(a.ctx, remindEvery, a.remindOfTLS) })
	a.running.Go(func() { clock.Every(a.ctx, certs.ReloadEvery/2, func() { a.acceptor.Sweep(clock.Now()) }) })
}

func (a *access) remindOfTLS() {
	if a.config.TLSTransition {
		event.TLSTransitionOn.Report(a.config.Logger)
	}
	bundle := a.certs.Current()
	end := bundle.Expires()
	switch {
	case time.Until(end) < 0:
		event.CertificateExpired.Report(a.config.Logger, "expired", end)
	case time.Until(renewBy(bundle)) < 0:
		event.CertificateExpiring.Report(a.config.Logger, "expires", end)
	}
}

// renewBy returns the time from which a member warns of the end of its certificate.
func renewBy(b *certs.Bundle) time.Time {
	return certs.RenewBy(b.Certificate().NotBefore, b.Expires())
}

// peerTLS returns the configuration of TLS between members, or nil without TLS.
func (a *access) peerTLS() *peer.TLS {
	if a.certs == nil {
		return nil
	}
	return &peer.TLS{
		Source: a.certs, AllowPlain: a.config.TLSTransition,
		NameOf: func(id ring.MemberID) string { return a.node.NameOf(id) },
	}
}

// checkTLS refuses a call that lacks the required TLS, and a call of the members' service by anybody else. It runs
// before the call's message is read, and before its connection takes a place that is reserved for members.
func (a *access) checkTLS(ctx context.Context, method string) error {
	from, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return status.Error(codes.Internal, "the call has no connection")
	}
	if err := a.acceptor.CheckCall(from); err != nil || !strings.HasPrefix(method, peerMethods) {
		return err
	}
	if err := a.checkMember(ctx, ""); err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}
	return nil
}

// checkMember returns an error unless the caller may act as the member with the given name, or as some member if name
// is empty. It logs a refusal.
func (a *access) checkMember(ctx context.Context, name string) error {
	err := cmp.Or(a.peers.CheckCaller(ctx, name), a.checkPlainMember(ctx))
	if from, ok := grpcpeer.FromContext(ctx); ok && err != nil {
		a.acceptor.Refused(from.Addr, err)
	}
	return err
}

// checkPlainMember refuses a caller without TLS while accounts are on. A member whose flags allow such callers fails to
// start, but first it asks the others for news. Meanwhile it must not hand out the agreed state, which has secrets.
func (a *access) checkPlainMember(ctx context.Context) error {
	if s := a.node.State(); s != nil && s.AccountSet().Enabled && !a.grpcCaller(ctx).Encrypted() {
		return errors.New("accounts are on, so members have to use TLS")
	}
	return nil
}
