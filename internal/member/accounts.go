package member

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"

	"github.com/ringd/ringd/api"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/password"
	"github.com/ringd/ringd/internal/base/textfile"
	"github.com/ringd/ringd/replica"
)

// auditFile is the name of the audit log in the data directory.
const auditFile = "audit.log"

// exposed reports whether the member may only run while accounts are on: other hosts can reach it, and Insecure is not set.
func (c *Config) exposed() bool {
	for _, a := range c.listened() {
		if host, _, _ := net.SplitHostPort(a.addr); !loopback(host) {
			return !c.Insecure
		}
	}
	return false
}

// capabilities returns what the member's release can do, and what the others have to know of its flags.
func (c *Config) capabilities() state.Capabilities {
	all := state.CapabilitiesOf(uint32(c.WireMax))
	if c.RequiresTLS() {
		all = all.With(state.CapabilityTLSOnly)
	}
	if c.exposed() {
		all = all.With(state.CapabilityExposed)
	}
	return all
}

// openGuard opens the audit log, and makes the guard that gRPC and HTTP ask.
func (a *access) openGuard() error {
	log, err := audit.Open(cmp.Or(a.config.AuditLog, filepath.Join(a.config.DataDir, auditFile)), a.config.Logger)
	if err != nil {
		return fmt.Errorf("--audit-log: %w", err)
	}
	a.running.Go(func() { log.Run(a.ctx) })
	exposed := a.config.exposed()
	a.guard = &guard.Guard{
		Accounts: func() (account.Set, error) { return a.enforcedAccounts(exposed) }, Passwords: password.NewChecker(), Audit: log,
	}
	return nil
}

var errAccountsUnknown = replica.Errorf(replica.KindUnavailable, "the member is starting, or joining: it can't check logins before it has heard from its cluster")

// enforcedAccounts returns the accounts by which requests are judged.
func (a *access) enforcedAccounts(exposed bool) (account.Set, error) {
	switch agreed := a.State(); {
	case agreed != nil:
		accounts := agreed.AccountSet()
		// Until this start is agreed on, the others don't know that the member is exposed, and may switch accounts off.
		accounts.Enabled = accounts.Enabled || exposed
		return accounts, nil
	case a.config.RequiresTLS():
		if waiting := a.node.Waiting(); waiting != "" { // /readyz tells this to anybody, too.
			return account.Set{}, api.WaitingError(waiting)
		}
		return account.Set{}, errAccountsUnknown
	}
	return account.Set{}, nil // If accounts turn out to be on, the start of this member fails.
}

// firstAccounts returns the accounts of the cluster that this member may begin, or nil if it has none. A member that
// belongs to a cluster does not read the password, so the file can be deleted after the first start.
func (a *access) firstAccounts() (*account.Set, error) {
	if a.config.AdminPasswordFile == "" || a.dir.ClusterID() != "" {
		return nil, nil
	}
	secret, err := textfile.ReadPassword(a.config.AdminPasswordFile)
	if err != nil {
		return nil, fmt.Errorf("--admin-password-file: %w", err)
	}
	hash, err := a.guard.Passwords.Hash(a.ctx, secret, "")
	if err != nil {
		return nil, fmt.Errorf("--admin-password-file %s: %w", a.config.AdminPasswordFile, err)
	}
	return account.First(hash), nil
}
