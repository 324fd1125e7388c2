package vnode

import (
	"errors"
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/hints"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/tree"
	"github.com/ringd/ringd/vnode/internal/view"
)

// A vnode that has lost data is incomplete. It accepts writes, but answers no reads until
// anti-entropy with enough other owners has restored every acknowledged write.

func (o *ownership) loadIncomplete() error {
	record, found, err := o.batch.Lookup(records.PartitionKey(o.id, incompleteRecord))
	if err != nil {
		return err
	}
	if found {
		o.isIncomplete = true
		o.sources = make(map[ring.MemberID]bool)
		o.lost = decodeLostRanges(record)
	}
	_, o.lacksValues, err = o.batch.Lookup(records.PartitionKey(o.id, lacksValuesRecord))
	return err
}

// IsComplete reports whether a partition is marked neither as lacking records nor as lacking large
// values. It returns false on a read error.
func IsComplete(engine storage.Reader, id ring.PartitionID) bool {
	for _, name := range []string{incompleteRecord, lacksValuesRecord} {
		if _, err := engine.Get(records.PartitionKey(id, name)); !errors.Is(err, storage.ErrNotFound) {
			return false
		}
	}
	return true
}

func (o *ownership) saveIncomplete() {
	o.batch.Set(records.PartitionKey(o.id, incompleteRecord), o.lost.encode())
}

func (o *ownership) becomeIncomplete() {
	o.isIncomplete = true
	o.sources = make(map[ring.MemberID]bool)
	o.saveIncomplete()
	o.notify(NoticeIncomplete)
}

func (o *ownership) becomeComplete() {
	o.isIncomplete = false
	o.lost = lostRanges{}
	o.batch.Delete(records.PartitionKey(o.id, incompleteRecord))
}

// recordSource records a finished anti-entropy session with the given owner. If the vnode had lost
// data, it may now have enough of it back to serve reads.
func (o *ownership) recordSource(id ring.MemberID, wasComplete bool) {
	if o.isIncomplete {
		o.sources[id] = o.sources[id] || wasComplete
		o.completeIfPossible()
	}
}

// completeIfPossible lets a vnode that has lost data serve reads again, if it has finished
// anti-entropy with enough intact owners.
func (o *ownership) completeIfPossible() {
	if o.isIncomplete && o.hasEnoughSources() {
		o.becomeComplete()
		o.notifyIfWhole()
	}
}

func (o *ownership) notifyIfWhole() {
	if !o.isIncomplete && !o.lacksValues {
		o.notify(NoticeWhole)
	}
}

// lossStatus records the repair progress in m, and reports which lost data the vnode still lacks.
func (o *ownership) lossStatus(m replica.LossStatus) replica.LossAnswer {
	o.hasTrees = o.hasTrees || m.HasTrees
	if m.HasValues && o.lacksValues {
		o.lacksValues = false
		o.batch.Delete(records.PartitionKey(o.id, lacksValuesRecord))
		o.notifyIfWhole()
	}
	return replica.LossAnswer{Loss: o.loss(), LacksValues: o.lacksValues, HasSuspects: o.lost.hasSuspects}
}

// mayLackIndexes reports whether a data loss may have left objects without their entries in the
// Merkle trees and the other indexes (see [Lose]).
func (o *ownership) mayLackIndexes() bool {
	if o.isIncomplete || o.slot == unknownStatus {
		return true
	}
	// Releases up to 0.4 leave no record of such a loss, unless the vnode is an owner.
	role := o.role()
	holdsSlot := role.IsOwner && o.slot.Holds(&role)
	return !holdsSlot && o.slot == SlotStatus{}
}

// needsAllData reports whether only a complete vnode may handle m. That holds for each message that is
// not listed here, so a new kind of read is safe by default. It also holds for the messages of Paxos,
// because promises may be among the lost data.
func needsAllData(m replica.Message) bool {
	switch m := m.(type) {
	case replica.Store, replica.Coordinate, replica.Import:
		return false // these writes are merged with what is stored, and with what returns later
	case replica.BeginMove, replica.TakeSlot, replica.OldRingRefused, replica.Leftovers, replica.DropLeftovers,
		replica.Surplus, replica.DropSurplus, replica.LastCompared:
		return false // moves and repairs have to go on
	case replica.Hints, replica.DropHints, replica.HintCount, replica.FoldCounter, replica.Reap, replica.Expired,
		replica.Unsettled, replica.BuildIndexes, replica.SweepIndexes, replica.ClearType, replica.ReadKeyLog,
		replica.RetainKeyLog, replica.EraseKeyLog, replica.FindStrays, replica.Salvaging:
		return false // this is the member's upkeep of what it does have
	case replica.Prepare:
		return !m.Revokes // see replica.Promise.LacksData
	case replica.WatchTransactions:
		return !m.Ends
	}
	return !isRepairOrMove(m)
}

// checkComplete returns an error if the vnode may lack data that it needs for m.
func (o *ownership) checkComplete(m replica.Message) error {
	self := o.view.Self
	switch {
	case !o.isIncomplete, !needsAllData(m):
		return nil
	case o.slot.isCopy:
		return replica.Errorf(replica.KindUnavailable,
			"member %v can't serve reads yet: it is still receiving its copy of partition %d", self, o.id)
	case o.loss() == replica.LossStuck:
		return replica.Errorf(replica.KindUnavailable,
			"member %v lost its data of partition %d, and too few of the other owners are complete to give it back: an operator has to bring the data back, or accept the loss", self, o.id)
	default:
		return replica.Errorf(replica.KindUnavailable,
			"member %v lost its data of partition %d and has not got all of it back from the other owners yet",
			self, o.id)
	}
}

// hasEnoughSources reports whether the vnode has finished anti-entropy with enough intact owners to
// have every acknowledged write again, even a write whose quorum included this vnode. If the vnode
// is not an owner, and only holds a bucket type that is replicated to every member, then it was
// never part of a quorum, and one complete owner is enough.
func (o *ownership) hasEnoughSources() bool {
	if o.slot.isCopy {
		return slices.Contains(slices.Collect(maps.Values(o.sources)), true)
	}
	if o.lost.hasSuspects || o.lost.needsOperator {
		return false
	}
	if m, ok := o.rebuild(); ok {
		return o.isEnough(o.sources, m.Sources)
	}
	return o.isEnough(o.sources, replica.AllSources) && o.hasAllVoters() && !o.isSoleOwnerOfAny()
}

// isSoleOwner reports whether t is a strict (linearizable) type, shared with other sites, that has
// no other owner at this site. If such a vnode loses data, it serves no reads until an operator
// accepts the loss. Otherwise the lost keys would look deleted, both to readers and to the sites
// that mirror the type from this one.
func (o *ownership) isSoleOwner(t view.BucketType) bool {
	return t.IsStrict && t.IsShared && slices.Equal(o.view.OwnersOf(o.id, t.Class), []ring.MemberID{o.view.Self})
}

func (o *ownership) isSoleOwnerOfAny() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(o.view.Types)), o.isSoleOwner)
}

// hasAllVoters reports whether the vnode has got back the Paxos promises and votes that it may have
// lost. That takes an anti-entropy session with every other owner of its strict (linearizable)
// keys: any of them may rely on a lost promise or vote, and then stores the same promise or state.
// A member that rebuilds a replica slot needs no such check, because the owners refuse messages
// sent with a ring from before the rebuild.
//
// Anti-entropy sessions from before the last change of owners don't count. An owner that has since
// been removed may rely on a vote that this vnode has lost, and may have collected further votes
// after such a session.
func (o *ownership) hasAllVoters() bool {
	for _, id := range o.view.Ring.FirstOwners(o.id, o.strictOwners()) {
		_, isCompared := o.sources[id]
		if id != o.view.Self && (!isCompared || o.history.Peer(id).OwnersChanged != o.view.Ring.OwnersChanged(o.id)) {
			return false
		}
	}
	return true
}

// isEnough reports whether the given members include enough other owners to restore this vnode's
// data. For each replica count n of the vnode's keys, that takes replica.SourcesNeeded(n) of the
// owners of these keys.
//
// The argument limit is normally replica.AllSources. After an operator has declared some owners
// lost, limit is the number of other owners that are left, which may lower the requirement.
// isEnough can't tell which owners were lost. So for each n, it assumes that all lost owners were
// among the first n, and requires at most the remaining ones.
func (o *ownership) isEnough(members map[ring.MemberID]bool, limit int) bool {
	owners := o.view.Ring.Owners(o.id)
	for n := 1; n <= len(owners); n++ {
		isOwner, others := false, 0
		for _, id := range owners[:n] {
			if id == o.view.Self {
				isOwner = true
			} else if members[id] {
				others++
			}
		}
		available := max(0, limit-(len(owners)-n))
		if isOwner && others < min(replica.SourcesNeeded(n), available) {
			return false
		}
	}
	return true
}

// loss reports whether the vnode has lost data, and whether it can get the data back. It returns
// LossStuck if the vnode has finished anti-entropy with all other owners, and too few of them had all their
// data. A vnode that is not an owner, and only holds a bucket type that is replicated to every
// member, never returns LossStuck.
func (o *ownership) loss() replica.Loss {
	if !o.isIncomplete {
		return replica.LossNone
	}
	if o.slot.isCopy || o.lost.hasSuspects || !o.hasAllVoters() {
		return replica.LossMending
	}
	for _, id := range o.view.Ring.Owners(o.id) {
		if _, isCompared := o.sources[id]; !isCompared && id != o.view.Self {
			return replica.LossMending
		}
	}
	return replica.LossStuck
}

// acceptLoss lets a vnode that has lost data serve reads again on an operator's order, but only if
// the other owners can't restore the data (LossStuck). By then the vnode has everything that they
// still have, so only the writes that no owner has kept are gone. It returns the status from before
// the call.
func (p *partition) acceptLoss() replica.Loss {
	loss := p.ownership.loss()
	if loss == replica.LossStuck {
		p.notice(NoticeLossAccepted, DescribeKeys(p.id, p.ownership.lost.ranges))
		p.ownership.becomeComplete()
	}
	return loss
}

// Lose writes to b the changes that mark partition id as having lost data. Call it before the vnode
// starts, and pass a reader of the surviving data (left). Objects and hints are kept. Records that
// describe the partition as a whole, such as its version vector, are removed.
//
// The argument self is this member's id. If self is an owner in the cluster state, Lose marks the
// vnode as incomplete. The caller must then repair the indexes with replica.CheckTree before the
// vnode runs anti-entropy with other owners.
func Lose(
	b *storage.Batch, left storage.Reader, id ring.PartitionID, self ring.MemberID, clusterState Installed,
) error {
	for _, derived := range storage.DerivedRanges(uint32(id)) {
		b.DeleteRange(derived.Lower, derived.Upper)
	}
	slot, isOwner := lostSlot(id, self, clusterState.Ring, clusterState.Moves[id])
	if isOwner {
		b.Set(records.PartitionKey(id, incompleteRecord), []byte{records.Version})
		b.Set(records.PartitionKey(id, slotRecord), slot.encode())
	} else if slot == unknownStatus {
		b.Set(records.PartitionKey(id, slotLostRecord), []byte{records.Version})
	}
	tree.MarkDoubted(b, id)
	return hints.Recount(b, left, id, clusterState.Ring)
}
