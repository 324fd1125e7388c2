package member

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/certs"
	"github.com/ringd/ringd/internal/access/origin"
	"github.com/ringd/ringd/internal/base/textfile"
	"github.com/ringd/ringd/internal/member/ports"
)

// auditFile is the name of the audit log in the data directory.
const auditFile = "audit.log"

// RequiresTLS reports whether the member refuses connections without TLS. If it does not, anybody
// who reaches its port can act as a member.
func (c *Config) RequiresTLS() bool { return !c.TLS.IsZero() && !c.TLSTransition }

// exposed reports whether the member listens on an address that other hosts can reach, and Insecure
// is not set. Such a member may run only while accounts are on.
func (c *Config) exposed() bool {
	for _, a := range c.listened() {
		if host, _, _ := net.SplitHostPort(a.addr); !loopback(host) {
			return !c.Insecure
		}
	}
	return false
}

// capabilities returns what the member announces to the others: the features of its release,
// whether it requires TLS, and whether it needs accounts because other hosts can reach it (see
// exposed).
func (c *Config) capabilities() state.Capabilities {
	all := state.ReleaseCapabilities
	if c.RequiresTLS() {
		all = all.With(state.CapabilityTLSOnly)
	}
	if c.exposed() {
		all = all.With(state.CapabilityExposed)
	}
	return all
}

// readCertificates reads the member's certificates. It returns nil without TLS.
func (c *Config) readCertificates() (*certs.Source, error) {
	if c.TLS.IsZero() {
		return nil, nil
	}
	name, err := datadir.NameFor(c.DataDir, c.Name)
	if err != nil {
		return nil, err
	}
	source, err := certs.OpenMember(c.TLS, name, c.Logger)
	if err != nil {
		return nil, fmt.Errorf("TLS for --name %q: %w", name, err)
	}
	return source, nil
}

// openAccess opens the audit log, and prepares the checks of TLS and of logins. Without TLS, source is nil.
func (m *Member) openAccess(source *certs.Source) (err error) {
	m.access, err = ports.OpenAccess(ports.AccessConfig{
		Certs: source, AllowPlain: m.config.TLSTransition, Exposed: m.config.exposed(),
		Origin:   origin.Policy{Open: m.config.HTTPAPI == httpAPIOpen, Hosts: m.config.HTTPHosts},
		AuditLog: cmp.Or(m.config.AuditLog, filepath.Join(m.config.DataDir, auditFile)), Passwords: m.passwords,
		State: m.State, Waiting: m.Waiting, Logger: m.config.Logger,
	})
	if err == nil {
		m.running.Go(func() { m.access.Run(m.ctx) })
	}
	return err
}

// firstAccounts returns the accounts with which this member would create a new cluster, or nil for
// none. A member that already belongs to a cluster does not read the password file, so the file can
// be deleted after the first start.
func (m *Member) firstAccounts() (*account.Set, error) {
	if m.config.AdminPasswordFile == "" || m.dir.ClusterID() != "" {
		return nil, nil
	}
	secret, err := textfile.ReadPassword(m.config.AdminPasswordFile)
	if err != nil {
		return nil, fmt.Errorf("--admin-password-file: %w", err)
	}
	hash, err := m.passwords.Hash(m.ctx, secret, "")
	if err != nil {
		return nil, fmt.Errorf("--admin-password-file %s: %w", m.config.AdminPasswordFile, err)
	}
	return account.First(hash), nil
}
