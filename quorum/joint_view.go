package quorum

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// JointView is what the ops of a joint write know about the cluster. They need no View: their effects
// name the epochs, deadlines and partitions of their messages.
type JointView struct {
	Self ring.MemberID
	// Latest returns the member's current cluster state, and must not block.
	Latest func() *state.State
	Peers  JointPeers
	// Deadline is the clients' deadline.
	Deadline time.Time
}

// JointPeers is what a member has found out about the other owners of a joint write.
type JointPeers interface {
	Peers
	liveness.CoordinatorWatcher
	// SetNoRoomAt records that a joint write is being recovered because an acceptor's disk is full.
	SetNoRoomAt(time.Time)
	// NoRoomAt returns the latest such time.
	NoRoomAt() time.Time
}

// noRoomPause is how long transactions take locks after JointPeers.NoRoomAt. Locks are refused at once, and
// with the reason. Each joint write would leave revocations on the full disks.
const noRoomPause = time.Second

// A JointPlan says where the keys of a joint write are.
type JointPlan struct {
	Owners ring.JointOwners
	// IsAllowed is state.State.HasJointWrites.
	IsAllowed bool
	keys      []replica.JointState
	epoch     ring.Epoch
}

// Plan returns the plan of a joint write on the given keys. It reports false unless they have the same
// three owners, none of their slots is moving, and the coordinator and another owner work.
func (v *JointView) Plan(now time.Time, keys []replica.Key) (plan JointPlan, ok bool) {
	clusterState := v.Latest()
	plan = JointPlan{
		IsAllowed: clusterState.HasJointWrites,
		keys:      make([]replica.JointState, len(keys)),
		epoch:     clusterState.Ring.Epoch(),
	}
	for i, k := range keys {
		t, isKnown := clusterState.BucketType(k.Type)
		if !isKnown || t.Everywhere {
			return plan, false
		}
		p := clusterState.Partition(k)
		owners, areThree := ring.JointOwnersOf(clusterState.Ring.FirstOwners(p, t.N))
		if !areThree || i > 0 && owners != plan.Owners || isMoving(clusterState, p) {
			return plan, false
		}
		plan.Owners = owners
		plan.keys[i] = replica.JointState{Key: k, Partition: p}
	}
	coordinator, acceptors := plan.Owners.Coordinator(), plan.Owners.Acceptors()
	hasRoom := !now.Before(v.Peers.NoRoomAt().Add(noRoomPause))
	return plan, hasRoom && v.isUp(coordinator) && (v.isUp(acceptors[0]) || v.isUp(acceptors[1])) &&
		v.Peers.CoordinatorHealth(now, coordinator, plan.Owners[:], false) == liveness.Healthy
}

// jointKeysMax bounds the keys of a joint write that JointPlan.Add makes.
const jointKeysMax = 256

// Add adds the keys of other to p, and reports whether one joint write can take them all.
func (p *JointPlan) Add(other JointPlan) bool {
	fits := p.Owners == other.Owners && p.epoch == other.epoch && len(p.keys)+len(other.keys) <= jointKeysMax
	if fits {
		p.keys = append(p.keys, other.keys...)
	}
	return fits
}

func isMoving(clusterState *state.State, p ring.PartitionID) bool {
	for i := range clusterState.Moves {
		if clusterState.Moves[i].Partition == p {
			return true
		}
	}
	return false
}

func (v *JointView) isUp(id ring.MemberID) bool { return id == v.Self || v.Peers.Up(id) }

// faster returns the one of two members that is up and answers sooner.
func (v *JointView) faster(now time.Time, members [2]ring.MemberID) ring.MemberID {
	first, _ := v.Peers.Latency(now, members[0])
	second, _ := v.Peers.Latency(now, members[1])
	if !v.isUp(members[0]) || v.isUp(members[1]) && second < first {
		return members[1]
	}
	return members[0]
}
