package vnode

import (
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

// A vnode that lost data is incomplete. It takes writes, but answers no reads until it was compared with enough
// other owners to have every acknowledged write again.

func (p *partition) becomeIncomplete() {
	p.incomplete, p.sources = true, make(map[ring.MemberID]bool)
	p.batch.Set(records.PartitionKey(p.id, recordIncomplete), []byte{records.Version})
	p.notice(NoticeIncomplete, "")
}

func (p *partition) becomeComplete() {
	p.incomplete = false
	p.batch.Delete(records.PartitionKey(p.id, recordIncomplete))
}

// completeIfPossible makes an incomplete vnode complete if it was compared with enough complete owners.
func (p *partition) completeIfPossible() {
	if p.incomplete && p.hasEnoughSources() {
		p.becomeComplete()
		p.notice(NoticeWhole, "")
	}
}

// checkComplete returns an error if the vnode is incomplete.
func (p *partition) checkComplete() error {
	self := p.view.Self
	switch {
	case !p.incomplete:
		return nil
	case p.slot.isCopy:
		return replica.Errorf(replica.KindUnavailable, "member %v has not been given all of its copy of partition %d yet", self, p.id)
	case p.loss() == replica.LossStuck:
		return replica.Errorf(replica.KindUnavailable, "member %v lost its data of partition %d, and too few of the other owners are complete to give it back: an operator has to bring the data back, or accept the loss", self, p.id)
	default:
		return replica.Errorf(replica.KindUnavailable, "member %v lost its data of partition %d and has not got all of it back from the other owners yet", self, p.id)
	}
}

// hasEnoughSources reports whether the vnode was compared with enough complete owners (see partition.sources). Together
// they must have had every write that a quorum acknowledged, even if this vnode was part of the quorum. A copy needs
// one complete owner, because no quorum counts on it.
func (p *partition) hasEnoughSources() bool {
	if p.slot.isCopy {
		return slices.Contains(slices.Collect(maps.Values(p.sources)), true)
	}
	if m, ok := p.rebuild(); ok {
		return p.isEnough(p.sources, m.Sources)
	}
	return p.isEnough(p.sources, replica.AllSources) && p.hasAllVoters() && !p.isSoleOwnerOfAny()
}

// isSoleOwner reports whether t is a strict type that is shared with other sites, and that no other owner holds. The vnode
// does not get over a loss of its keys until a person accepts that. Otherwise a mirror would take these keys for deleted, and
// a damaged mirror would pass for complete.
func (p *partition) isSoleOwner(t view.Type) bool {
	return t.IsStrict && t.IsShared && slices.Equal(p.view.OwnersOf(p.id, t.Class), []ring.MemberID{p.view.Self})
}

func (p *partition) isSoleOwnerOfAny() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(p.view.Types)), p.isSoleOwner)
}

// hasAllVoters reports whether the vnode was compared with every other owner of the strict keys that it holds. One of
// them may still count on a promise or a vote that this vnode has lost. That owner has the same promise or state itself,
// so the comparison brings it back. A rebuild does not need this, because owners refuse messages of the ring before it.
//
// Comparisons from before the last change of owners don't count. A removed owner may count on the lost vote, and may have
// got further votes since such a comparison.
func (p *partition) hasAllVoters() bool {
	for _, id := range p.view.Ring.FirstOwners(p.id, p.strictOwners()) {
		_, isCompared := p.sources[id]
		if id != p.view.Self && (!isCompared || p.history.Peer(id).OwnersChanged != p.view.Ring.OwnersChanged(p.id)) {
			return false
		}
	}
	return true
}

// isEnough reports whether the set members includes replica.SourcesNeeded other owners of each class held here.
//
// Limit is normally replica.AllSources. If a person has accepted that the data of some owners is lost, limit is how
// many other owners of the partition are left. The number does not say which owners were lost. So for each class,
// isEnough assumes that as many of the lost owners as possible held that class. It requires no more owners than the
// class then has left.
func (p *partition) isEnough(members map[ring.MemberID]bool, limit int) bool {
	owners := p.view.Ring.Owners(p.id)
	for n := 1; n <= len(owners); n++ {
		isOwner, others := false, 0
		for _, id := range owners[:n] {
			if id == p.view.Self {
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

// loss reports whether the vnode has lost data, and whether it can get the data back. The loss is stuck if the vnode
// was compared with all other owners, and too few of them were complete. A copy is never stuck.
func (p *partition) loss() replica.Loss {
	if !p.incomplete {
		return replica.LossNone
	}
	if p.slot.isCopy || !p.hasAllVoters() {
		return replica.LossMending
	}
	for _, id := range p.view.Ring.Owners(p.id) {
		if _, isCompared := p.sources[id]; !isCompared && id != p.view.Self {
			return replica.LossMending
		}
	}
	return replica.LossStuck
}

// lossStatus answers with the result of loss.
func (p *partition) lossStatus() error {
	p.answerNow(replica.LossAnswer{Loss: p.loss()})
	return nil
}

// acceptLoss completes a vnode whose loss is stuck, because a person decided so. The vnode has everything that the
// other owners still have. A write is gone if every owner that had it lost it.
func (p *partition) acceptLoss() error {
	answer := replica.LossAnswer{Loss: p.loss()}
	if answer.Loss == replica.LossStuck {
		p.becomeComplete()
		p.notice(NoticeLossAccepted, "")
	}
	p.answerAfterAll(answer)
	return nil
}

// Lose adds to b the changes that mark a partition as having lost data. Call it before the vnode starts. The argument
// left is the store with the remains of the partition. Objects and hints stay. Records that describe the partition as a
// whole, such as seen, are removed.
//
// Agreed is the agreed state, and self the member. If self is an owner, the vnode is incomplete. The caller must then
// repair the indexes with replica.CheckTree before the vnode is compared with other owners.
func Lose(b *storage.Batch, left storage.Reader, id ring.PartitionID, self ring.MemberID, agreed Installed) error {
	for _, derived := range storage.DerivedRanges(uint32(id)) {
		b.DeleteRange(derived.Lower, derived.Upper)
	}
	if slot, isOwner := lostSlot(id, self, agreed.Ring, agreed.Moves[id]); isOwner {
		b.Set(records.PartitionKey(id, recordIncomplete), []byte{records.Version})
		b.Set(records.PartitionKey(id, recordSlotStatus), slot.encode())
	}
	if agreed.SparseTrees {
		tree.MarkDoubted(b, id)
	}
	return hints.Recount(b, left, id, agreed.Ring)
}

func (p *partition) loadIncomplete() error {
	_, found, err := p.batch.Lookup(records.PartitionKey(p.id, recordIncomplete))
	if found {
		p.incomplete, p.sources = true, make(map[ring.MemberID]bool)
	}
	return err
}
