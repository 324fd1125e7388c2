package member

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// ready returns the answer of /readyz: a text if the member can answer requests, and an error if it
// can't. While a member is not ready, load balancers send it no clients, and Kubernetes evicts no
// other member.
//
// A member need not own partitions to be ready, because it forwards requests to the owners.
//
// In a new cluster, a member is ready even before the partitions are assigned, because the start of
// the other members may wait for that. Only with --bootstrap-expect does it wait for the assignment.
func (m *Member) ready() (string, error) {
	switch waiting := m.node.Waiting(); {
	case waiting != "":
		return "", errors.New(waiting)
	case !m.serving.Load() || m.stopping.Load():
		return "", errNotServing
	case m.terminator.MayStop():
		return "", errAboutToStop
	case !m.node.State().Ring.HasOwners():
		return "ok: the partitions have no owners yet: ringctl commit", nil
	}
	return "ok", m.checkReach(m.node.State())
}

// checkReach returns an error unless the member reaches enough storage members to read or to write
// a key of the default bucket type. These need not be the key's owners, because fallbacks stand in
// for owners.
func (m *Member) checkReach(clusterState *state.State) error {
	t := clusterState.BucketTypes[replica.DefaultBucketType]
	if clusterState.Ring.Short() > 0 {
		// The replication factor is being raised, and some partitions still have the old number of
		// replicas.
		t.N = clusterState.Ring.FirstReplicas()
	}
	needed := max(1, min(t.R.Resolve(t.N), t.W.Resolve(t.N)))
	reached, all := 0, 0
	for id, other := range clusterState.Members {
		if other.Role == state.RoleStorage && !other.Gone {
			all++
			if m.coordinating.Load().Reaches(id) {
				reached++
			}
			if reached > needed {
				return nil
			}
		}
	}
	if !m.node.Committed() && !m.isGateway() {
		// Require at least one other member. Alone, this member can't tell whether its data
		// directory is an outdated copy.
		needed = max(needed, min(2, all))
	}
	if reached < needed {
		return fmt.Errorf("the member reaches %d of %d storage members, and needs %d", reached, all, needed)
	}
	return nil
}

var errAboutToStop = errors.New("the member is about to stop")
