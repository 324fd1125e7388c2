package member

import (
	"os"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/textfile"
	"github.com/ringd/ringd/ring"
)

// warnOfIgnoredSettings warns about settings that apply only when a cluster is created, if they
// differ from those of the member's cluster.
func (m *Member) warnOfIgnoredSettings() {
	clusterState, log := m.node.State(), m.config.Logger
	r := clusterState.Ring
	differs := func(replicas int) bool {
		return m.config.requestsOtherRing(ring.Config{Partitions: r.Partitions(), Replicas: replicas})
	}
	if differs(r.Replicas()) && differs(r.FirstReplicas()) {
		event.RingFlagsIgnored.Report(log, "partitions", r.Partitions(), "replicas", r.Replicas())
	}
	if seed := m.config.HashSeed; seed != 0 && seed != r.Seed() {
		event.HashSeedIgnored.Report(log, "given", seed, "hash_seed", r.Seed())
	}
	switch accounts := clusterState.AccountSet(); {
	case m.config.AdminPasswordFile == "":
	case !accounts.Enabled:
		event.AccountsOff.Report(log)
	case m.hasOtherPassword(accounts.Users[account.Admin].Password):
		event.AdminPasswordIgnored.Report(log)
	}
}

// requestsOtherRing reports whether c requests a different number of partitions or replicas than the
// cluster has. A default value is compared only if it was set explicitly, or if the member is
// configured to create a cluster.
func (c *Config) requestsOtherRing(has ring.Config) bool {
	defaults := DefaultConfig()
	mayCreate := c.mayCreateCluster()
	setsPartitions := mayCreate || c.PartitionsGiven || c.Partitions != defaults.Partitions
	setsReplicas := mayCreate || c.ReplicasGiven || c.Replicas != defaults.Replicas
	if setsPartitions && c.Partitions != has.Partitions {
		return true
	}
	return setsReplicas && c.Replicas != has.Replicas
}

// hasOtherPassword reports whether the password in AdminPasswordFile does not match hash. It
// returns false if the file was deleted, or is a pipe, because a second read of a pipe could block
// forever.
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
