package replica

import "github.com/ringd/ringd/ring"

// Move describes the transfer of a slot (one replica of a partition) from one member to another.
type Move struct {
	// Number names the move. No other move of the cluster ever has the same number.
	Number    uint64           `json:"number"`
	Partition ring.PartitionID `json:"partition"`
	Slot      int              `json:"slot"`
	From      ring.MemberID    `json:"from"`
	To        ring.MemberID    `json:"to"`
	// Rebuild is true if the old owner is permanently lost. The new owner then owns the slot
	// immediately, and fetches the data from the partition's other owners.
	Rebuild bool `json:"rebuild,omitempty"`
	// Sources, for a rebuild, limits the number of other owners from which the new owner must fetch
	// the data. An operator sets it to the number of owners that are left, and thereby accepts that
	// these owners may not have every acknowledged write. AllSources is no limit.
	Sources int `json:"sources,omitempty"`
	// Adds is true if the replica slot is new, because the replication factor was raised. Such a slot
	// is filled by two moves:
	//   - In the first, From is the owner of the preceding slot. It sends its data, but keeps its
	//     slot.
	//   - In the second, Rebuild is set, and both From and To are the new owner. It fetches any
	//     writes that it still lacks from the other owners.
	Adds bool `json:"adds,omitempty"`
}

// AllSources is the value of Move.Sources that means no limit.
const AllSources = ring.ReplicasMax

// SourcesNeeded returns how many other owners a new owner must sync with to rebuild keys that have
// n replicas. Any set of that size intersects every majority, even one that included the slot's
// former owner. So the new owner receives every write that a majority acknowledged. If n is 1,
// there is no other owner, and the result is 0.
func SourcesNeeded(n int) int { return min(n-n/2, n-1) }

// BeginMove begins a move at the vnode that will get the replica slot. Unless it has begun the same
// move before, the vnode durably drops what it holds of the partition, except for hints and for
// objects that may exist nowhere else.
type BeginMove struct{ Move uint64 }

// TakeSlot tells a vnode that the ring gives it a replica slot. If the vnode does not hold the
// slot's data, it first does the same as for BeginMove, and then gets the data from the other
// owners.
type TakeSlot struct {
	// Move is the number of the move that gave the replica slot to this member (ring.Ring.Arrival). It
	// is 0 if the member has owned the slot since the ring was first committed.
	Move uint64
}

// BeginMoveAnswer says that the vnode has durably begun the move.
type BeginMoveAnswer struct {
	// Started is true if an earlier attempt of the move has already transferred some objects. The field
	// After is then the last key that arrived.
	Started bool
	After   Key
}

// CompleteMove tells the receiving vnode that it has every write that the old owner acknowledged,
// and that the old owner has stopped serving the replica slot (see [Fence]). From then on the vnode
// may own the slot.
type CompleteMove struct {
	Move uint64
	// Incarnation is the StatusAnswer.Incarnation that the vnode reported in its last anti-entropy
	// session with the old owner. The vnode refuses the message if it has restarted or lost data since.
	Incarnation uint64
}

// CompleteMoveAnswer says that the vnode has durably recorded the completion.
type CompleteMoveAnswer struct{}

// TrimTrees takes a page of tombstones out of the Merkle trees, if the vnode's seen vector covers them.
type TrimTrees struct {
	After Key // the zero Key for the first page
}

// TrimTreesAnswer answers TrimTrees.
type TrimTreesAnswer struct {
	Next Key // the cursor for the next page, or the zero Key after the last
}

// The messages below go to vnodes of the same member only.

// ScanObjects asks for whole objects in the order in which they are stored, beginning after a cursor.
type ScanObjects struct {
	Started bool
	After   Key
}

// ScanObjectsAnswer has as many objects as fit into one message. Corrupt ones are left out.
type ScanObjectsAnswer struct {
	Items []Item
	Last  Key  // the cursor for the next request
	Done  bool // there are no more objects
	Keys  int  // the number of keys in the whole partition, or 0 if the vnode does not count them
}

// Fence durably stops the old owner from serving a replica slot that is being moved. The fence is
// lifted only if the cluster state says that the move was cancelled.
type Fence struct{ Move uint64 }

// FenceAnswer says that the fence is durable.
type FenceAnswer struct{}

// FenceStatus asks a vnode whether it has stopped serving its replica slot for the move in progress
// (see [Fence]).
type FenceStatus struct{}

// FenceStatusAnswer answers FenceStatus.
type FenceStatusAnswer struct{ IsFenced bool }

// OldRingRefused tells a vnode that is replacing a lost owner that another owner, By, has learned
// of the replacement. That owner now refuses messages whose ring is older than the rebuild.
type OldRingRefused struct{ By ring.MemberID }

// OldRingRefusedAnswer says that the vnode has recorded the OldRingRefused.
type OldRingRefusedAnswer struct{}

// Leftovers asks a vnode that owns no replica slot whether it still holds objects.
type Leftovers struct{}

// LeftoversAnswer tells what the vnode still holds.
type LeftoversAnswer struct {
	Any bool
	// Owned says that the vnode may have acknowledged some of the objects as an owner. The objects must
	// then be sent to the current owners before they are dropped.
	Owned bool
	// Fence is the number of the move in which the vnode gave up its replica slot. It is 0 if the vnode
	// lost the slot because disaster recovery restored an earlier ring.
	Fence uint64
}

// DropLeftovers tells a vnode that owns no replica slot to drop its remaining data, except for
// hints.
type DropLeftovers struct {
	// Fence is the move number from LeftoversAnswer.Fence. If the vnode's number has changed since, the
	// vnode has owned a replica slot again in the meantime, and refuses the message.
	Fence uint64
}

// DropLeftoversAnswer says that the removal is durable.
type DropLeftoversAnswer struct{}

// Surplus asks an owner's vnode whether it stores keys that don't belong in its replica slot,
// because their bucket type's n is too small. Such keys remain from another slot that the member
// owned before.
type Surplus struct{}

// SurplusAnswer reports whether the vnode stores keys that don't belong in its slot.
type SurplusAnswer struct{ Any bool }

// DropSurplus deletes the keys that don't belong in the vnode's replica slot: see [Surplus].
type DropSurplus struct {
	// OwnersChanged is the value that ring.Ring.OwnersChanged returned before the surplus keys were
	// sent to their owners. The vnode refuses the request if the owners have changed since.
	OwnersChanged ring.Epoch
}

// DropSurplusAnswer says that the removal is durable.
type DropSurplusAnswer struct{}

func (BeginMove) message()            {}
func (TakeSlot) message()             {}
func (BeginMoveAnswer) message()      {}
func (CompleteMove) message()         {}
func (CompleteMoveAnswer) message()   {}
func (TrimTrees) message()            {}
func (TrimTreesAnswer) message()      {}
func (ScanObjects) message()          {}
func (ScanObjectsAnswer) message()    {}
func (Fence) message()                {}
func (FenceAnswer) message()          {}
func (FenceStatus) message()          {}
func (FenceStatusAnswer) message()    {}
func (OldRingRefused) message()       {}
func (OldRingRefusedAnswer) message() {}
func (Leftovers) message()            {}
func (LeftoversAnswer) message()      {}
func (DropLeftovers) message()        {}
func (DropLeftoversAnswer) message()  {}
func (Surplus) message()              {}
func (SurplusAnswer) message()        {}
func (DropSurplus) message()          {}
func (DropSurplusAnswer) message()    {}
