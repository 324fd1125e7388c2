package upkeep

import (
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// ForVnodes returns the parts of the cluster state that the given member's vnodes need.
func ForVnodes(clusterState *state.State, self ring.MemberID) vnode.Installed {
	s := &clusterState.Settings
	return vnode.Installed{
		Ring:           clusterState.Ring,
		Moves:          movesByPartition(clusterState),
		Members:        hashOfMembers(clusterState),
		Leaving:        clusterState.Members[self].Leaving,
		BucketTypes:    clusterState.BucketTypes,
		HintBytesMax:   s.HintBytesMax,
		DeletedTypes:   clusterState.DeletedTypes,
		ClosedTypes:    clusterState.ClosedTypes,
		HeardUpTo:      heardUpTo(clusterState),
		OnceWindow:     s.OnceWindow,
		OnceIDsMax:     s.OnceIDsMax,
		OnceRecordsMax: s.OnceRecordsMax,
		VersionFloor:   clusterState.EffectiveVersionFloor(),
		HasJointWrites: clusterState.HasJointWrites,
	}
}

// heardUpTo returns, for each bucket type that receives writes from other sites, the time up to
// which cross-site replication has caught up. See vnode.Installed.HeardUpTo.
func heardUpTo(clusterState *state.State) (heard map[string]time.Time) {
	awaited := make(map[string][]time.Time)
	// Send-only links normally don't count. They do if the type also has a receive-only link, because
	// the sites may then form a cycle, such as A -> B -> C -> A.
	sentOneWay, isReceivedOneWay := make(map[string][]time.Time), make(map[string]bool)
	for _, link := range clusterState.Links {
		for name, t := range link.Types {
			in := t.Progress.Incoming.CaughtUp.Add(-t.Progress.Incoming.RelayLag)
			out := t.Progress.Outgoing.CaughtUp
			switch {
			case !t.Direction.Receives:
				sentOneWay[name] = append(sentOneWay[name], out)
			case t.Direction.Sends:
				awaited[name] = append(awaited[name], in, out)
			default:
				awaited[name] = append(awaited[name], in)
				isReceivedOneWay[name] = true
			}
		}
	}
	for name, times := range awaited {
		if isReceivedOneWay[name] {
			times = append(times, sentOneWay[name]...)
		}
		if heard == nil {
			heard = make(map[string]time.Time)
		}
		heard[name] = slices.MinFunc(times, time.Time.Compare)
	}
	return heard
}

// Holders maps each bucket type to the number of p's owners that hold it, for
// handoff.VerifyConfig.Types. A type with n=all gets one more than there are owners, which signals
// that non-owners hold copies too.
func Holders(clusterState *state.State, p ring.PartitionID) map[string]int {
	holders := make(map[string]int, len(clusterState.BucketTypes))
	for name, t := range clusterState.BucketTypes {
		holders[name] = len(clusterState.Ring.FirstOwners(p, t.N))
		if t.Everywhere {
			holders[name]++
		}
	}
	return holders
}

// movesByPartition returns the moves that can be carried out now. There is at most one for each partition.
func movesByPartition(clusterState *state.State) map[ring.PartitionID]replica.Move {
	moves := make(map[ring.PartitionID]replica.Move)
	for _, move := range clusterState.Active() {
		moves[move.Partition] = move
	}
	return moves
}
