package vnode

import (
	"encoding/binary"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// The names of three per-partition records: the SlotStatus, a marker for lost records, and a marker
// for lost large values.
const slotRecord, incompleteRecord, lacksValuesRecord = "standing", "incomplete", "lacks-values"

// slotLostRecord is a marker that stands for unknownStatus while there is no slotRecord. Lose can't
// store that status as a slotRecord: after a downgrade, release 0.4 rebuilds a former owner's lost
// indexes only if there is none.
const slotLostRecord = "slot-lost"

// ownership is what a vnode knows about its right to serve its partition: the status of its replica slot,
// and whether it has all the slot's data. Other code reads its fields, but only its methods change
// them.
type ownership struct {
	id      ring.PartitionID
	view    *view.View
	batch   *records.Batch
	history *history.History // read-only
	notify  func(NoticeKind)

	// incarnation is a random id for the current period without data loss. The vnode picks a new id
	// when the member starts, and when it loses or drops data. What the vnode has learned from
	// anti-entropy is valid only while the id stays the same.
	incarnation uint64

	slot SlotStatus
	// informed holds the other owners that know that this replica slot is being rebuilt. They refuse
	// messages sent with an older ring.
	informed map[ring.MemberID]bool

	// isIncomplete is set while lost data has yet to be fully restored from the other owners (see
	// incomplete.go).
	isIncomplete bool
	// sources has the owners that have run anti-entropy with this vnode since the vnode lost data.
	// An owner maps to true if its own data was complete.
	sources map[ring.MemberID]bool
	// lost says which objects were lost, if that is known. It is the zero value unless isIncomplete is set.
	lost lostRanges
	// hasTrees is set once the member has rebuilt the Merkle trees after a loss.
	hasTrees bool
	// lacksValues is set if large values may be missing. It stays until the member has read them
	// all, and restored the missing ones.
	lacksValues bool
}

// beginIncarnation starts a new period without data loss, with the given random id. Earlier
// anti-entropy results no longer count.
func (o *ownership) beginIncarnation(incarnation uint64) { o.incarnation = incarnation }

// reset forgets the status of the replica slot and any loss of data, in memory and on disk.
func (o *ownership) reset() {
	o.batch.Delete(records.PartitionKey(o.id, incompleteRecord))
	o.batch.Delete(records.PartitionKey(o.id, slotRecord))
	o.batch.Delete(records.PartitionKey(o.id, slotLostRecord))
	o.slot = SlotStatus{}
	o.informed = nil
	o.isIncomplete = false
	o.sources = nil
	o.lost = lostRanges{}
}

// changeSlot adopts and stores c.Next as the replica slot's status. If c asks for a reset of the vnode, the
// caller must do the reset first.
func (o *ownership) changeSlot(c SlotChange) {
	if o.slot != c.Next {
		o.slot = c.Next
		o.saveSlot()
	}
	if c.LacksData {
		o.isIncomplete = false
		o.sources = make(map[ring.MemberID]bool)
		if !o.hasEnoughSources() {
			o.becomeIncomplete()
		}
	}
}

// recordInformed records that the given owner knows that this replica slot is being rebuilt. That
// owner now refuses messages sent with an older ring.
func (o *ownership) recordInformed(id ring.MemberID) {
	if o.informed == nil {
		o.informed = make(map[ring.MemberID]bool)
	}
	o.informed[id] = true
}

// role returns this member's role in the partition.
func (o *ownership) role() Role {
	return RoleOf(o.id, o.view.Self, o.view.Ring, o.view.Moves[o.id])
}

// rebuild returns the partition's current move, and reports whether that move rebuilds this
// member's replica from the other owners.
func (o *ownership) rebuild() (replica.Move, bool) {
	role := o.role()
	return role.Move, role.Rebuilds()
}

// ownsNothing reports whether this member neither owns a replica slot of the partition nor is about
// to get one.
func (o *ownership) ownsNothing() bool {
	if _, isOwner := o.view.Ring.SlotOf(o.id, o.view.Self); isOwner {
		return false // fast path without computing the role, because this runs for every replicated write
	}
	role := o.role()
	return role.ownsNothing()
}

// admit returns nil if the vnode may handle a request: as an owner, or for a bucket type that every
// member stores (n=all).
func (o *ownership) admit(env *replica.Envelope) error {
	role := o.role()
	switch o.slot.Admit(&role, env.From, env.Message) {
	case RefusedNoSlot:
		if !o.admitToCopy(env.Message) {
			return replica.Errorf(replica.KindNotOwner, "member %v owns no slot of partition %d", role.Self, o.id)
		}
	case RefusedNoData:
		return replica.Errorf(replica.KindNotOwner,
			"member %v was given a replica slot of partition %d, but does not have its data yet", role.Self, o.id)
	case RefusedFenced:
		if _, isStatus := env.Message.(replica.Status); isStatus && o.isIncomplete {
			// Allow the request, to avoid a deadlock. The handoff waits for the other owners, which
			// may need this answer to verify their objects after a data loss.
			return nil
		}
		return replica.Errorf(replica.KindNotOwner,
			"member %v is handing its replica slot of partition %d over to a new owner, and no longer serves it",
			role.Self, o.id)
	case RefusedRebuilding:
		return replica.Errorf(replica.KindNotOwner, "member %v is still rebuilding its replica slot of partition %d",
			role.Self, o.id)
	case AdmittedIfInformed:
		if !o.isEnough(o.informed, role.Move.Sources) {
			return replica.Errorf(replica.KindNotOwner,
				"member %v was given a replica slot of partition %d, but refuses writes until the other owners know of the change",
				role.Self, o.id)
		}
	}
	if err := o.checkNoSuspects(env.Message); err != nil {
		return err
	}
	return o.checkComplete(env.Message)
}

func (o *ownership) saveSlot() {
	o.batch.Set(records.PartitionKey(o.id, slotRecord), o.slot.encode())
}

func (o *ownership) loadSlot() error {
	encoded, found, err := o.batch.Lookup(records.PartitionKey(o.id, slotRecord))
	if err != nil {
		return err
	}
	if !found {
		_, wasLost, err := o.batch.Lookup(records.PartitionKey(o.id, slotLostRecord))
		if wasLost {
			o.slot = unknownStatus
		}
		return err
	}
	o.slot, err = decodeSlotStatus(encoded)
	if err != nil {
		o.batch.ReportUnreadable("slot status: " + err.Error())
		o.replaceCorruptStatus()
	}
	return nil
}

// replaceCorruptStatus replaces a replica slot status that can't be decoded. An owner keeps its data, but
// is marked as possibly lacking some (incomplete). A member that was receiving a slot begins to
// receive it anew.
func (o *ownership) replaceCorruptStatus() {
	var isOwner bool
	o.slot, isOwner = lostSlot(o.id, o.view.Self, o.view.Ring, o.view.Moves[o.id])
	if isOwner {
		o.becomeIncomplete()
	}
	o.saveSlot()
}

// lostSlot returns the replica slot status to use when the stored one is lost, and whether the given member
// is an owner of partition id.
func lostSlot(id ring.PartitionID, self ring.MemberID, r *ring.Ring, move replica.Move) (SlotStatus, bool) {
	if !r.HasOwners() {
		return SlotStatus{}, false // the cluster has no data yet, so the vnode can be one of its first owners
	}
	role := RoleOf(id, self, r, move)
	return LostSlotStatus(&role), role.IsOwner
}

// encode returns the stored form of s:
//
//	+--------------+------------+------------------+----------------+---------+----------+
//	| version (1B) | flags (1B) | arrival (varint) | fence (varint) | lastKey | CRC (4B) |
//	+--------------+------------+------------------+----------------+---------+----------+
//
// From the lowest bit on, the flags are hasArrived, hasKeys, isCopy, wasDropped and keptObjects.
// lastKey is a bucket type, a bucket and a key, each after its length as a varint.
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
	s.arrival = number()
	s.fence = number()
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

// mayRefuteDropped reports whether this vnode's version vector could be needed to show that a
// bucket was dropped. That is so if the vnode owns a replica slot or is about to serve one, and the
// partition has enough owners for one of them to miss a drop.
func (o *ownership) mayRefuteDropped() bool {
	isAboutTo := o.slot.hasArrived && o.view.Moves[o.id].To == o.view.Self
	return (o.role().IsOwner || isAboutTo) && len(o.view.Ring.Owners(o.id)) >= history.MissableOwners
}

// refutesDropped reports whether another owner may have missed a bucket drop. If so, reads need
// this vnode's version vector to recognize that owner's values as deleted.
func (o *ownership) refutesDropped() bool {
	return o.mayRefuteDropped() && o.history.HasUnsettledDrops()
}

// strictOwners returns the largest replica count (n) among the strict bucket types that this owner
// stores, or 0 if it stores none.
func (o *ownership) strictOwners() int {
	role := o.role()
	most := 0
	for _, t := range o.view.Types {
		if n := len(o.view.OwnersOf(o.id, t.Class)); t.IsStrict && role.IsOwner && n > role.Slot {
			most = max(most, n)
		}
	}
	return most
}
