package vnode

import (
	"encoding/binary"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
)

// role returns this member's role in the partition.
func (p *partition) role() Role {
	return RoleOf(p.id, p.view.Self, p.view.Ring, p.view.Moves[p.id])
}

// rebuild returns the move by which this member's slot is being rebuilt.
func (p *partition) rebuild() (replica.Move, bool) {
	role := p.role()
	return role.Move, role.Rebuilds()
}

// ownsNothing reports whether this member neither owns a slot of the partition nor is about to get one.
func (p *partition) ownsNothing() bool {
	if _, isOwner := p.view.Ring.SlotOf(p.id, p.view.Self); isOwner {
		return false // skip the rest of the role, because this runs for every replicated write
	}
	role := p.role()
	return role.ownsNothing()
}

// admit returns an error if the vnode may not handle a request, either for a slot or for a copy.
func (p *partition) admit(env *replica.Envelope) error {
	role := p.role()
	switch p.slot.Admit(&role, env.From, env.Message) {
	case RefusedNoSlot:
		if !p.admitToCopy(env.Message) {
			return replica.Errorf(replica.KindNotOwner, "member %v owns no slot of partition %d", role.Self, p.id)
		}
	case RefusedNoData:
		return replica.Errorf(replica.KindNotOwner, "member %v was given a slot of partition %d, but does not have its data yet", role.Self, p.id)
	case RefusedFenced:
		return replica.Errorf(replica.KindNotOwner, "member %v is handing its slot of partition %d over", role.Self, p.id)
	case RefusedRebuilding:
		return replica.Errorf(replica.KindNotOwner, "member %v is still rebuilding its slot of partition %d", role.Self, p.id)
	case AdmittedIfInformed:
		if !p.isEnough(p.informed, role.Move.Sources) {
			return replica.Errorf(replica.KindNotOwner, "member %v was given a slot of partition %d, and waits for the other owners to know", role.Self, p.id)
		}
	}
	return nil
}

func (p *partition) saveSlot() {
	p.batch.Set(records.PartitionKey(p.id, recordSlotStatus), p.slot.encode())
}

func (p *partition) loadSlot() error {
	encoded, found, err := p.batch.Lookup(records.PartitionKey(p.id, recordSlotStatus))
	if err != nil || !found {
		return err
	}
	if p.slot, err = decodeSlotStatus(encoded); err != nil {
		p.notice(NoticeReadFailed, "slot status: "+err.Error())
		p.replaceCorruptStatus()
	}
	return nil
}

// replaceCorruptStatus replaces a slot status that can't be decoded. An owner keeps its data, and is incomplete. A
// member that was about to get a slot begins again.
func (p *partition) replaceCorruptStatus() {
	var isOwner bool
	if p.slot, isOwner = lostSlot(p.id, p.view.Self, p.view.Ring, p.view.Moves[p.id]); isOwner {
		p.becomeIncomplete()
	}
	p.saveSlot()
}

// lostSlot returns the status that takes the place of a lost one, and whether self is an owner.
func lostSlot(id ring.PartitionID, self ring.MemberID, r *ring.Ring, move replica.Move) (SlotStatus, bool) {
	role := RoleOf(id, self, r, move)
	return LostSlotStatus(&role), role.IsOwner
}

// encode returns the stored form of the status: the version, the flags, arrival, fence, the three parts of lastKey
// with their lengths, and a CRC-32C.
func (s *SlotStatus) encode() []byte {
	var flags byte
	for i, flag := range [...]bool{s.hasArrived, s.hasKeys, s.isCopy, s.wasDropped, s.keptObjects} {
		if flag {
			flags |= 1 << i
		}
	}
	b := []byte{records.Version, flags}
	b = binary.AppendUvarint(binary.AppendUvarint(b, s.arrival), s.fence)
	for _, part := range [...]string{s.lastKey.Type, s.lastKey.Bucket, s.lastKey.Key} {
		b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
	}
	return records.Seal(b)
}

func decodeSlotStatus(record []byte) (SlotStatus, error) {
	body, err := records.Unseal(record)
	if err != nil {
		return SlotStatus{}, err
	}
	if len(body) == 0 {
		return SlotStatus{}, causal.ErrMalformed
	}
	var s SlotStatus
	for i, flag := range [...]*bool{&s.hasArrived, &s.hasKeys, &s.isCopy, &s.wasDropped, &s.keptObjects} {
		*flag = body[0]&(1<<i) != 0
	}
	body = body[1:]
	number := func() uint64 {
		n, size := binary.Uvarint(body)
		if size <= 0 {
			body = nil
			return 0
		}
		body = body[size:]
		return n
	}
	s.arrival, s.fence = number(), number()
	for _, part := range [...]*string{&s.lastKey.Type, &s.lastKey.Bucket, &s.lastKey.Key} {
		n := number()
		if n > uint64(len(body)) {
			return SlotStatus{}, causal.ErrMalformed
		}
		*part, body = string(body[:n]), body[n:]
	}
	if len(body) > 0 {
		return SlotStatus{}, causal.ErrMalformed
	}
	return s, nil
}

// mayRefuteDropped reports whether another owner can miss a drop that this vnode has. That takes enough owners, and a slot
// that the vnode owns or is about to serve.
func (p *partition) mayRefuteDropped() bool {
	isAboutTo := p.slot.hasArrived && p.view.Moves[p.id].To == p.view.Self
	return (p.role().IsOwner || isAboutTo) && len(p.view.Ring.Owners(p.id)) >= history.MissableOwners
}

// refutesDropped reports whether reads depend on this vnode's seen, because another owner may have missed a drop.
func (p *partition) refutesDropped() bool {
	return p.mayRefuteDropped() && p.history.HasUnsettledDrops()
}
