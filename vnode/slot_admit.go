package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Admission says whether a vnode handles a request, and if not, why.
type Admission uint8

// The results of [AdmitEpoch] and [SlotStatus.Admit].
const (
	// Admitted means that the vnode handles the request.
	Admitted Admission = iota
	// AdmittedIfInformed means that the request is a write to a replica slot that is being rebuilt. The
	// vnode handles it if enough other owners know of the rebuild.
	AdmittedIfInformed
	// WaitsForRing means that the sender has a newer ring. The request waits until this member has that ring too.
	WaitsForRing
	// RefusedStaleRing means that the partition's owners have changed since the sender's ring.
	RefusedStaleRing
	// RefusedNoSlot means that the member owns no replica slot of the partition.
	RefusedNoSlot
	// RefusedNoData means that the ring makes the member an owner, but the vnode has not taken over
	// the replica slot yet (see SlotStatus.Holds).
	RefusedNoData
	// RefusedFenced means that the vnode has stopped serving its replica slot, because it is handing
	// the slot off to another member.
	RefusedFenced
	// RefusedRebuilding means that the request needs a Paxos promise or vote, which a replica can't
	// give until its rebuild is finished.
	RefusedRebuilding
)

// AdmitEpoch decides whether a member with ring r handles a request for a partition, given the epoch of the
// sender's ring.
func AdmitEpoch(r *ring.Ring, id ring.PartitionID, sent ring.Epoch) Admission {
	switch order := sent.Compare(r.Epoch()); {
	case order > 0:
		return WaitsForRing
	case order < 0 && sent.Compare(r.OwnersChanged(id)) < 0:
		return RefusedStaleRing
	}
	return Admitted
}

// Admit decides whether a vnode handles a message as the owner of a replica slot, or as its future or former owner.
func (s *SlotStatus) Admit(r *Role, from ring.MemberID, m replica.Message) Admission {
	isWrite, isVote := false, false
	switch m := m.(type) {
	case replica.BeginMove, replica.TakeSlot, replica.Leftovers, replica.DropLeftovers:
		return Admitted // checked later, by SlotStatus.BeginMove, SlotStatus.TakeSlot and so on
	case replica.BuildIndexes, replica.SweepIndexes, replica.ClearType, replica.Unsettled, replica.FindStrays,
		replica.Salvaging:
		return Admitted // these work on stored objects, which even a non-owner may have
	case replica.Store, replica.Coordinate:
		isWrite = true
	case replica.Prepare:
		isVote = !m.Revokes // see replica.Promise.LacksData
	case replica.Propose, replica.Accept, replica.BeginJoint, replica.JointOffer, replica.WatchTransactions:
		isVote = true
	}
	switch {
	case !r.IsOwner:
		if !s.admitsWithoutSlot(r, from, m) {
			return RefusedNoSlot
		}
	case !s.Holds(r):
		return RefusedNoData
	case s.IsFenced(r):
		// A fenced vnode still serves its own member's repair requests, because the handoff ends with
		// anti-entropy against the new owner.
		if from != r.Self || !isRepairOrMove(m) {
			return RefusedFenced
		}
	case isVote && r.Rebuilds():
		return RefusedRebuilding
	case isWrite && r.Rebuilds():
		return AdmittedIfInformed
	}
	return Admitted
}

// admitsWithoutSlot reports whether a vnode that is not an owner of its partition may handle m.
func (s *SlotStatus) admitsWithoutSlot(r *Role, from ring.MemberID, m replica.Message) bool {
	if !r.Gets {
		// A former owner runs anti-entropy with the current owners before it drops its data, so admit those
		// requests. But refuse incoming objects. A session that began while it was still an owner could
		// send some, and they would stay forever if they arrived after the drop.
		_, isTransfer := m.(replica.Transfer)
		return from == r.Self && isRepairOrMove(m) && !isTransfer
	}
	if s.arrival != r.Move.Number {
		return false
	}
	// A record received in this handoff may have become corrupt since. The handoff can't finish until
	// it is restored.
	if _, isRestore := m.(replica.Restore); isRestore && from == r.Self {
		return true
	}
	return from == r.Move.From && isRepairOrMove(m)
}

// isRepairOrMove reports whether a message belongs to anti-entropy, to the repair of a vnode, or to
// the move of a slot. Some of these messages have other uses too: the coordinator of a write sends
// Heads if a key is close to its limits.
func isRepairOrMove(m replica.Message) bool {
	switch m.(type) {
	case replica.Status, replica.BeginSession, replica.EndSession, replica.AddSeen, replica.Hashes,
		replica.Entries, replica.Heads, replica.Fetch,
		replica.Transfer, replica.CompleteMove, replica.ScanObjects, replica.Fence,
		replica.Restore, replica.CheckTree, replica.CheckHashes, replica.VerifyRecords,
		replica.ChangedKeys, replica.ScanVersions, replica.FenceStatus, replica.LossStatus,
		replica.Suspects, replica.AcceptLoss, replica.TrimTrees:
		return true
	}
	return false
}
