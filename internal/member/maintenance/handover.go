package maintenance

import (
	"time"

	"github.com/ringd/ringd/handoff"
)

// DecommissionProgress is a snapshot of the progress of a member's decommissioning. If two
// snapshots are equal, it has stalled between them.
type DecommissionProgress struct {
	moves, former int   // counts of pending slot moves, and of formerly owned partitions still to hand over
	bytes         int64 // the size of the objects and hints delivered so far
	// running is the sum of the times for which the long transfers have been running. It makes a
	// transfer count as progress even while it only compares replicas and sends nothing. This can't
	// hide a stall, because a transfer that gets no answers times out.
	running time.Duration
}

// Handover returns the current progress of decommissioning. It is the zero value unless the member is leaving.
func (mr *Runner) Handover() DecommissionProgress {
	clusterState := mr.node.State()
	if !clusterState.Members[mr.self].Leaving {
		return DecommissionProgress{}
	}
	h := DecommissionProgress{moves: len(clusterState.Moves), former: mr.Status().Former}
	h.bytes = mr.metrics.MovedBytes.Load() + mr.metrics.HintBytesDelivered.Load()
	for _, t := range mr.transfers.snapshot() {
		_, isOwner := clusterState.Ring.SlotOf(t.Partition, mr.self)
		if isOwner && t.Kind != handoff.KindMove {
			continue
		}
		h.bytes += t.Bytes
		if age := time.Since(t.began); age > 2*answerWithin {
			h.running += age
		}
	}
	return h
}
