package replica

import "github.com/ringd/ringd/replica/causal"

// These messages go from a fallback to its own vnode.

// Hints asks for the hints that the vnode keeps for the owner of a replica slot. They come in the order of
// their keys, beginning after a cursor.
type Hints struct {
	Slot int
	// Incarnation is the owner's current StatusAnswer.Incarnation, which changes when its vnode restarts or loses
	// data.
	Incarnation uint64
	Started     bool
	After       Key
	Limit       int
}

// HintsAnswer has up to Limit hints, and fewer if they are large.
type HintsAnswer struct {
	Hints []Hint
	Done  bool // there are no more hints
	// Own covers writes that this vnode coordinated as a fallback. Once all current hints are
	// delivered, the owner has all of these writes, provided that it has not restarted or lost data
	// since it reported Hints.Incarnation.
	Own causal.Vector
}

// Hint is an object that a fallback keeps for the owner of a replica slot.
type Hint struct {
	Item    Item
	Version uint64 // the object's hash (causal.Object.Digest)
}

// DropHints removes hints that the owner of the replica slot has durably stored. The field Incarnation is
// the owner's StatusAnswer.Incarnation during the delivery. A hint whose version has changed is kept,
// because a newer write was merged into it in the meantime.
type DropHints struct {
	Slot        int
	Incarnation uint64
	Keys        []Key
	Versions    []uint64
}

// DropHintsAnswer says that the removal is durable.
type DropHintsAnswer struct{ Dropped int }

// HintCount asks how many hints are kept for each replica slot.
type HintCount struct{}

// HintCountAnswer has the number of hints and their bytes, by replica slot.
type HintCountAnswer struct {
	Count, Bytes []int64
	// Leaving says that the vnode takes no more hints, because its member is leaving the cluster.
	Leaving bool
}

func (Hints) message()           {}
func (HintsAnswer) message()     {}
func (DropHints) message()       {}
func (DropHintsAnswer) message() {}
func (HintCount) message()       {}
func (HintCountAnswer) message() {}
