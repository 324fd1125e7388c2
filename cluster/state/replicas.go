package state

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A commit that raises the number of replicas changes the ring's N and the bucket types at once.
// The partitions then get their new replica slots one by one, each in a move. handoff/DESIGN.md says why
// that is safe.

// HasStaged reports whether any change waits for a commit.
func (s *State) HasStaged() bool { return len(s.Staged) > 0 || s.StagedReplicas != 0 }

// stageReplicas stages a new number of replicas. Passing the current number cancels a staged
// change.
func (s *State) stageReplicas(n int) error {
	switch have := s.Ring.Replicas(); {
	case n < 1 || n > ring.ReplicasMax:
		return replica.Invalid("replicas", "is %d: use %d to %d", n, have, ring.ReplicasMax)
	case n < have:
		return replica.Errorf(replica.KindPrecondition,
			"the cluster keeps %d replicas, and that can't be lowered: create a bucket type with n=%d, or restore a backup into a new cluster", have, n)
	case n == have && s.StagedReplicas == 0:
		return replica.Errorf(replica.KindPrecondition, "the number of replicas is %d already", have)
	case n == have:
		n = 0
	}
	s.StagedReplicas = n
	return nil
}

// raiseReplicas applies the staged replication factor to the ring, and to each bucket type whose n
// equals the old factor.
func (s *State) raiseReplicas() error {
	if s.StagedReplicas == 0 {
		return nil
	}
	raised, err := s.Ring.WithReplicas(s.nextEpoch(), s.StagedReplicas)
	if err != nil {
		return replica.Invalid("replicas", "%v", err)
	}
	for name, t := range s.BucketTypes {
		if t.N == s.Ring.Replicas() {
			s.BucketTypes[name] = t.Widened(raised.Replicas())
		}
	}
	s.Ring = raised
	s.StagedReplicas = 0
	return nil
}

// canAdd reports whether a replica slot can be added to a partition with the given owners. The slots of
// permanently lost members have to be rebuilt first: the new owner may need their data, and a rebuild
// would wait behind the addition.
func (s *State) canAdd(slot int, owners []ring.MemberID) bool {
	isGone := func(id ring.MemberID) bool { return s.Members[id].Gone }
	return slot == len(owners) && slot < s.Ring.Replicas() && !slices.ContainsFunc(owners, isGone)
}

// addSlot appends the moves that add a replica of partition p on the given member, which becomes
// the last in the list of owners.
func (s *State) addSlot(p ring.PartitionID, owners []ring.MemberID, to ring.MemberID) {
	n := len(owners)
	s.appendMove(replica.Move{Partition: p, Slot: n, From: owners[n-1], To: to, Adds: true})
	if replica.Quorum.Resolve(n) < n {
		// The move above copies from one owner, which may have missed quorum writes. So the new replica is
		// also rebuilt from the other owners.
		s.appendMove(replica.Move{
			Partition: p,
			Slot:      n,
			From:      to,
			To:        to,
			Adds:      true,
			Rebuild:   true,
			Sources:   replica.AllSources,
		})
	}
}
