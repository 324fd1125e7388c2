package upkeep

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// unownedDataID identifies a version of the data that this member stores for a partition but no
// longer owns. If two IDs are equal, the member acknowledged no writes to that data in between.
type unownedDataID struct {
	ownersChanged ring.Epoch // when the partition's owners last changed
	// fence is the number of the move in which this member gave up its replica slot. After disaster
	// recovery, the number may be 0 or unknown to the ring. It is also 0 if the member still owns
	// another slot of the partition.
	fence uint64
	upToN int // if not 0, only bucket types with at most this many replicas are included
}

// giveBackProgress records which owners have merged all the data of this member's former replica
// slot.
type giveBackProgress struct {
	unownedDataID
	// incarnations maps each owner that has merged all the data to its replica.StatusAnswer.Incarnation at
	// that time. That value changes if the owner later loses data.
	incarnations map[ring.MemberID]uint64
	retryAt      time.Time
}

// GiveBack is an action: read the local store's objects of a partition, and send those accepted by
// a [Selection] to the owner of the given replica slot. It succeeds once the owner has stored all
// of them durably. Corrupt objects are skipped.
type GiveBack struct {
	Partition ring.PartitionID
	Slot      int
	Owner     ring.MemberID
	// Types has all bucket types. If there is an object of another type, the action fails, because
	// it is not known which owners the object belongs to.
	Types map[string]replica.BucketType
	// UpToN, if not 0, limits the action to the bucket types whose n is at most UpToN.
	UpToN int
}

// giveToOwners sends the data of this member's former replica slot to each current owner of p that
// lacks some of it. The callback receives true if, for every key, a majority of its owners has the
// data.
//
// It is not enough that the move has copied the data to the slot's new owner. If the new owner
// acknowledged a write as a fallback, it and this member may hold the only copies of that write.
// The new owner may also have lost its disk since the move.
//
// Owners that are down, or that have not taken their slots yet, are skipped. If too few owners
// remain to form a majority, a later attempt asks the skipped owners again.
func (m *Machine) giveToOwners(p ring.PartitionID, data unownedDataID, then func(enough bool)) {
	r := m.former.returned[p]
	if r == nil || r.unownedDataID != data {
		r = &giveBackProgress{unownedDataID: data, incarnations: make(map[ring.MemberID]uint64)}
		m.former.returned[p] = r
	}
	if m.now.Before(r.retryAt) {
		then(false)
		return
	}
	has := make([]bool, len(m.ring().Owners(p)))
	var slots []int
	for slot := range has {
		if slot < cmp.Or(data.upToN, len(has)) {
			slots = append(slots, slot)
		} else {
			has[slot] = true // none of the data belongs to this slot
		}
	}
	each(1, slots, func(slot int, done func()) {
		owner := m.ownerFor(ring.Slot{Partition: p, Index: slot})
		if !m.reaches(owner) {
			done()
			return
		}
		ask(m, owner, p, replica.Status{}, func(a replica.StatusAnswer, ok bool) {
			if !ok {
				done()
				return
			}
			if r.incarnations[owner] == a.Incarnation {
				has[slot] = true
				done()
				return
			}
			m.giveTo(p, r, slot, owner, func(given bool) {
				if given {
					r.incarnations[owner], has[slot] = a.Incarnation, true
				}
				done()
			})
		})
	}, func() { then(m.clusterState().HaveMajorities(has)) })
}

// giveTo sends the data of this member's former replica slot to one owner. If the ring records the
// move in which the slot was given up, giveTo runs a one-way anti-entropy session. Otherwise it
// sends all the data.
func (m *Machine) giveTo(
	p ring.PartitionID, r *giveBackProgress, slot int, owner ring.MemberID, then func(given bool),
) {
	if owner == m.config.Self {
		then(false) // this member got a slot of p again in the meantime
		return
	}
	formerSlot, known := m.ring().ArrivedBy(p, r.fence)
	if !known {
		m.do(GiveBack{
			Partition: p,
			Slot:      slot,
			Owner:     owner,
			Types:     m.clusterState().BucketTypes,
			UpToN:     r.upToN,
		}, func(d Done) {
			if d.Err != nil {
				r.retryAt = m.now.Add(m.config.Pace.GiveBack)
			}
			then(d.Err == nil)
		})
		return
	}
	x := handoff.NewSession(handoff.SessionConfig{
		Partition:     p,
		Self:          m.config.Self,
		Peer:          owner,
		SelfSlot:      formerSlot,
		PeerSlot:      slot,
		Former:        true,
		Receipt:       m.former.acknowledgements[p],
		Replicas:      m.ring().Replicas(),
		FirstReplicas: m.ring().FirstReplicas(),
		Leaves:        m.leaves(),
		Sending:       m.config.Sending,
	})
	// This anti-entropy session does not count toward the limit of transfers, because the data may exist nowhere else.
	m.do(Transfer{Partition: p, Op: x}, func(d Done) { then(d.Err == nil && x.Agreed()) })
}
