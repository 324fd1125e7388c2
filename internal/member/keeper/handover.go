package keeper

import (
	"time"

	"github.com/ringd/ringd/handoff"
)

// Handover is a reading of how far a member has come with its leave. If two readings are equal, the leave has stalled
// between them.
type Handover struct {
	moves, former int   // what is left to do
	bytes         int64 // of the objects and hints that have arrived
	// running is the age of the leave's long transfers. They may compare for a long time without sending anything, and they
	// end by themselves if they get no answers.
	running time.Duration
}

// Handover returns the present reading. It is the zero value unless the member is leaving.
func (k *Keeper) Handover() Handover {
	agreed := k.node.State()
	if !agreed.Members[k.self].Leaving {
		return Handover{}
	}
	h := Handover{moves: len(agreed.Moves), former: k.Status().Former}
	h.bytes = k.metrics.MovedBytes.Load() + k.metrics.HintBytesDelivered.Load()
	for _, t := range k.transfers.snapshot() {
		_, isOwner := agreed.Ring.SlotOf(t.Partition, k.self)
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
