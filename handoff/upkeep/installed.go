package upkeep

import (
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// ForVnodes returns what the vnodes of a member need to know of an agreed state.
func ForVnodes(agreed *state.State, self ring.MemberID) vnode.Installed {
	s := &agreed.Settings
	return vnode.Installed{
		Ring: agreed.Ring, Moves: movesByPartition(agreed), Leaving: agreed.Members[self].Leaving,
		BucketTypes: agreed.BucketTypes, Sheds: agreed.Has(state.CapabilityShed), HintBytesMax: s.HintBytesMax,
		SparseTrees: agreed.Has(state.CapabilitySparseTrees), DeletedTypes: agreed.DeletedTypes, HeardUpTo: heardUpTo(agreed),
		OnceWindow: s.OnceWindow, OnceIDsMax: s.OnceIDsMax, OnceRecordsMax: s.OnceRecordsMax, VersionFloor: uint64(s.VersionFloor),
	}
}

// heardUpTo returns vnode.Installed.HeardUpTo.
func heardUpTo(agreed *state.State) (heard map[string]time.Time) {
	for _, link := range agreed.Links {
		for name, t := range link.Types {
			earliest, isKnown := heard[name]
			if at := t.Progress.Incoming.CaughtUp; t.Direction.Receives && (!isKnown || at.Before(earliest)) {
				if heard == nil {
					heard = make(map[string]time.Time)
				}
				heard[name] = at
			}
		}
	}
	return heard
}

// Classes returns the class of each bucket type.
func Classes(agreed *state.State) map[string]int {
	classes := make(map[string]int, len(agreed.BucketTypes))
	for name, t := range agreed.BucketTypes {
		classes[name] = replica.ClassesOf(agreed.Ring).Of(t)
	}
	return classes
}

// Holders returns what handoff.VerifyConfig.Types has to say for partition p.
func Holders(agreed *state.State, p ring.PartitionID) map[string]int {
	holders := make(map[string]int, len(agreed.BucketTypes))
	for name, t := range agreed.BucketTypes {
		if holders[name] = len(agreed.Ring.FirstOwners(p, t.N)); t.Everywhere {
			holders[name]++
		}
	}
	return holders
}

// movesByPartition returns the moves that can be carried out now. There is at most one for each partition.
func movesByPartition(agreed *state.State) map[ring.PartitionID]replica.Move {
	moves := make(map[ring.PartitionID]replica.Move)
	for _, move := range agreed.Active() {
		moves[move.Partition] = move
	}
	return moves
}
