package store

import (
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/script"
	"github.com/ringd/ringd/replica"
)

// capabilityChecks defines how to look up each command capability in the cluster state.
var capabilityChecks = []struct {
	capability command.Capabilities
	// isPresent reports whether all members have the capability. It runs for every call, and must be fast.
	isPresent func(*Store, *state.State) bool
	// check returns the error for the client if a member lacks the capability.
	check func(*state.State) error
}{
	{command.CapabilityQueues, (*Store).isUpgraded, (*state.State).CheckRedisQueues},
}

// missingCapabilities returns the capabilities that at least one member lacks.
func (s *Store) missingCapabilities(clusterState *state.State) (missing command.Capabilities) {
	for _, c := range capabilityChecks {
		if !c.isPresent(s, clusterState) {
			missing |= c.capability
		}
	}
	return missing
}

// checkCapabilities returns an error unless all members have the needed capabilities.
func checkCapabilities(clusterState *state.State, needed command.Capabilities) error {
	for _, c := range capabilityChecks {
		if needed&c.capability == 0 {
			continue
		}
		if err := c.check(clusterState); err != nil {
			return err
		}
	}
	return nil
}

// isUpgraded reports whether all members support paged keys, streams, bit commands and blocking
// commands (state.CapabilityRedisQueues). It caches a positive answer.
func (s *Store) isUpgraded(clusterState *state.State) bool {
	if clusterState == s.upgraded.Load() {
		return true
	}
	if !clusterState.Has(state.CapabilityRedisQueues) {
		return false
	}
	s.upgraded.Store(clusterState)
	return true
}

// checkDatabase returns an error unless db is a database number that all members support.
func (s *Store) checkDatabase(db int) error {
	if db < 0 || db >= redisdb.Count {
		return replica.Invalid("database", "is %d: use 0 to %d", db, redisdb.Count-1)
	}
	if db >= command.FirstWithOneTag && !s.isUpgraded(s.member.State()) {
		return replica.Errorf(replica.KindPrecondition, "database %d can't be used yet: %v",
			db, s.member.State().CheckRedisQueues())
	}
	return nil
}

// mustRunHere reports whether the call must not be forwarded to an owner, because it may need a
// feature that members on older releases lack. Such an owner would fail only the unknown command,
// and so apply part of a MULTI or script.
//
// Executed locally, the call is refused as a whole, unless it needs only the newer Lua libraries.
func (p *activeCall) mustRunHere() bool {
	needed := p.call.plan.capabilities
	if needed == 0 && !p.call.plan.hasScripts {
		return false
	}
	missing := p.store.missingCapabilities(p.store.member.State())
	if missing == 0 {
		return false
	}
	for _, args := range p.step.Commands {
		if needed&missing != 0 {
			break
		}
		needed |= scriptCapabilities(args)
	}
	return needed&missing != 0
}

// scriptCapabilities returns the capabilities that an EVAL may need, judging by the words in its
// source and its arguments. For any other command, it returns none.
func scriptCapabilities(args []string) (needed command.Capabilities) {
	row, _ := command.Find(args)
	if row == nil || !row.Is(command.Scripted) {
		return 0
	}
	if script.MayUseNewLibraries(args[1]) {
		needed = command.CapabilityQueues
	}
	for _, arg := range args {
		needed |= command.CapabilitiesIn(arg)
	}
	return needed
}
