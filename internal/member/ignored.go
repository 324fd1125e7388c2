package member

import (
	"os"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/textfile"
	"github.com/ringd/ringd/ring"
)

// warnOfIgnoredSettings warns of the settings that only count when a cluster begins, if the member's cluster differs
// from them.
func (m *Member) warnOfIgnoredSettings() {
	agreed, log := m.node.State(), m.config.Logger
	r := agreed.Ring
	differs := func(replicas int) bool {
		return m.config.asksForOtherShape(ring.Config{Partitions: r.Partitions(), Replicas: replicas})
	}
	if differs(r.Replicas()) && differs(r.FirstReplicas()) {
		event.RingFlagsIgnored.Report(log, "partitions", r.Partitions(), "replicas", r.Replicas())
	}
	if seed := m.config.HashSeed; seed != 0 && seed != r.Seed() {
		event.HashSeedIgnored.Report(log, "given", seed, "hash_seed", r.Seed())
	}
	switch accounts := agreed.AccountSet(); {
	case m.config.AdminPasswordFile == "":
	case !accounts.Enabled:
		event.AccountsOff.Report(log)
	case m.hasOtherPassword(accounts.Users[account.Admin].Password):
		event.AdminPasswordIgnored.Report(log)
	}
}

// asksForOtherShape reports whether c asks for other partitions or replicas than a cluster has. A default asks for
// nothing, unless it was chosen, or the member would begin a cluster with it.
func (c *Config) asksForOtherShape(has ring.Config) bool {
	defaults, begins := DefaultConfig(), c.Bootstrap || c.BootstrapExpect > 0 && c.Role != state.RoleGateway
	return c.Partitions != has.Partitions && (begins || c.PartitionsGiven || c.Partitions != defaults.Partitions) ||
		c.Replicas != has.Replicas && (begins || c.ReplicasGiven || c.Replicas != defaults.Replicas)
}

// hasOtherPassword reports whether AdminPasswordFile is known to have another password than the one with the given hash.
// The file may have been deleted. If it is a pipe, reading it once more could wait for ever.
func (m *Member) hasOtherPassword(hash account.Hash) bool {
	if info, err := os.Stat(m.config.AdminPasswordFile); err != nil || !info.Mode().IsRegular() || hash == "" {
		return false
	}
	secret, err := textfile.ReadPassword(m.config.AdminPasswordFile)
	if err != nil {
		return false
	}
	same, err := m.passwords.Hash(m.ctx, secret, hash)
	return err == nil && same != hash
}
