package ports

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/origin"
	"github.com/ringd/ringd/internal/access/password"
	"github.com/ringd/ringd/internal/access/tlsport"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// AccessConfig says how a member identifies its callers, and which callers it refuses.
type AccessConfig struct {
	// Certs has the member's certificates. It is nil without TLS.
	Certs *certs.Source
	// AllowPlain allows connections without TLS although the member has certificates.
	AllowPlain bool
	// Exposed is true if other hosts can reach the member and --insecure is not set. The member
	// then requires logins even if accounts are switched off in the cluster state.
	Exposed bool
	// Origin says which callers may reach stored data over HTTP while accounts are off.
	Origin origin.Policy
	// AuditLog is the path of the audit log, or audit.Stdout.
	AuditLog  string
	Passwords *password.Checker
	// State returns the cluster state, or nil as long as the member has none that it can trust.
	State func() *state.State
	// Waiting describes what the member's start is waiting for. It returns "" if the start is not waiting.
	Waiting func() string
	Logger  *slog.Logger
}

// AccessControl identifies the callers of a member, and checks what they may do. It has the certificates,
// and the guard that checks logins and grants.
type AccessControl struct {
	config   AccessConfig
	acceptor *tlsport.Acceptor
	guard    *guard.Guard
}

// OpenAccess opens the audit log. The caller has to call Run.
func OpenAccess(c AccessConfig) (*AccessControl, error) {
	log, err := audit.Open(c.AuditLog, c.Logger)
	if err != nil {
		return nil, fmt.Errorf("--audit-log: %w", err)
	}
	a := &AccessControl{config: c}
	a.guard = &guard.Guard{Accounts: a.enforcedAccounts, Passwords: c.Passwords, Audit: log, CheckMember: a.checkNotRevoked}
	a.acceptor = tlsport.New(tlsport.Config{
		Source:      c.Certs,
		AllowPlain:  c.AllowPlain,
		Logger:      c.Logger,
		Audit:       a.auditTLS,
		CheckMember: a.checkNotRevoked,
	})
	if c.Certs != nil {
		event.TLSOn.Report(c.Logger, "tls", c.Certs.Current())
		a.remindOfTLS()
	}
	return a, nil
}

// Run writes the audit log and monitors the certificates until ctx ends. It also closes the connections
// whose certificates are no longer valid.
func (a *AccessControl) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	if a.config.Certs != nil {
		running.Go(func() { clock.Every(ctx, remindEvery, a.remindOfTLS) })
		running.Go(func() { clock.Every(ctx, certs.ReloadEvery/2, func() { a.acceptor.Sweep(clock.Now()) }) })
	}
	a.guard.Audit.Run(ctx)
}

var errAccountsUnknown = replica.ReasonStarting.Errorf("the member is starting, or joining: it can't check logins before it has heard from its cluster")

// enforcedAccounts returns the accounts against which logins and grants are checked.
func (a *AccessControl) enforcedAccounts() (account.Set, error) {
	switch clusterState := a.config.State(); {
	case clusterState != nil:
		accounts := clusterState.AccountSet()
		// A member that other hosts can reach (Exposed) always requires logins. It can't rely on the
		// cluster state for that: until the other members learn that it is exposed, they still allow
		// accounts to be switched off.
		accounts.Enabled = accounts.Enabled || a.config.Exposed
		return accounts, nil
	case a.requiresTLS():
		if waiting := a.config.Waiting(); waiting != "" {
			// Safe to reveal without a login, because /readyz shows it to anybody.
			return account.Set{}, checks.WaitingError(waiting)
		}
		return account.Set{}, errAccountsUnknown
	}
	return account.Set{}, nil // Without required TLS, assume that accounts are off. If they are on, the start fails.
}

// Read returns the counts of refused callers, and the state of the certificates, for the monitor.
func (a *AccessControl) Read() reading.Access {
	r := reading.Access{Refused: a.guard.Audit.Refusals(), AuditUnwritten: a.guard.Audit.Unwritten()}
	if a.config.Certs != nil {
		r.Certificate = a.config.Certs.Current().Expiry()
		r.TLSFilesProblem = a.config.Certs.Problem()
		r.ExpiringClients = a.acceptor.ExpiringClients()
	}
	return r
}
