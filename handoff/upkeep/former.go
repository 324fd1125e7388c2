package upkeep

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// former finds data that the member no longer owns, and drops it once the owners have it.
// Package vnode calls such data leftovers.
type former struct {
	// suspects has the partitions of which the member may hold data that it does not own. The value is the number
	// of the agreed state (see states) that last gave a reason to suspect the partition.
	suspects map[ring.PartitionID]uint64
	states   uint64 // numbers the agreed states that the machine has seen
	// returned says, by partition, which owners have the data already.
	returned map[ring.PartitionID]*returned
	// dropped has the partitions whose data was dropped, and whose disk space is not free yet.
	dropped  map[ring.PartitionID]bool
	clearing bool      // a search is under way
	due      time.Time // when the next search may begin
}

// returned says which owners have merged everything that this member has of a slot that it no longer owns.
type returned struct {
	fence uint64 // the number of the move that took the slot away
	// lives has the owners that merged everything, and the life of each owner's vnode at that time. A vnode
	// that has lost its data since has another life.
	lives   map[ring.MemberID]uint64
	retryAt time.Time
}

// GiveBack is an action: the member reads what its store holds of a partition, and has the owner of a slot
// merge the objects for which Belongs is true. It ends without an error once all of them are durable at the
// owner. Damaged objects are left out.
type GiveBack struct {
	Partition ring.PartitionID
	Slot      int
	Owner     ring.MemberID
	// Types has all bucket types. If there is an object of another type, the action fails, because it is not
	// known which owners the object belongs to.
	Types map[string]replica.BucketType
}

// Belongs reports whether the slot holds a key. Known is false if the key's bucket type no longer exists.
func (g GiveBack) Belongs(k replica.Key) (belongs, known bool) {
	t, known := g.Types[k.Type]
	return known && t.N > g.Slot, known
}

// Reclaim is an action: the store frees the disk space of the deleted data of a partition.
type Reclaim struct{ Partition ring.PartitionID }

func newFormer() former {
	return former{
		suspects: make(map[ring.PartitionID]uint64), returned: make(map[ring.PartitionID]*returned),
		dropped: make(map[ring.PartitionID]bool),
	}
}

// followMoves suspects the partitions in which a move takes a slot from this member, or brings one to it:
// such a move may be cancelled halfway. If all is set, it suspects all partitions.
func (f *former) followMoves(m *Machine, all bool) {
	f.states++
	for _, move := range m.agreed().Moves {
		if move.From == m.config.Self || move.To == m.config.Self {
			f.suspects[move.Partition] = f.states
		}
	}
	if all {
		for p := range m.ring().Partitions() {
			f.suspects[ring.PartitionID(p)] = f.states
		}
	}
}

// clearFormer searches the suspected partitions for data that the member does not own, and drops it once the
// owners have it.
func (m *Machine) clearFormer() {
	f := &m.former
	if f.clearing || m.now.Before(f.due) {
		return
	}
	f.clearing, f.due = true, m.now.Add(m.config.Pace.Former)
	each(1, slices.Sorted(maps.Keys(f.suspects)), func(p ring.PartitionID, done func()) {
		since := f.suspects[p]
		m.clearPartition(p, func(clear bool) {
			if clear {
				f.acquit(p, since)
			}
			done()
		})
	}, func() {
		m.reclaim(func() { f.clearing = false })
	})
}

// acquit notes that the member holds nothing of a partition that it does not own. The partition stays
// suspected if an agreed state with a number above "since" gave another reason for it.
func (f *former) acquit(p ring.PartitionID, since uint64) {
	if f.suspects[p] == since {
		delete(f.suspects, p)
	}
}

// clearPartition drops what this member holds of p without owning it, once the owners have it. The callback gets
// true if no such data is left.
func (m *Machine) clearPartition(p ring.PartitionID, then func(clear bool)) {
	isMoving := func(end func(replica.Move) ring.MemberID) bool {
		return slices.ContainsFunc(m.agreed().Moves, func(move replica.Move) bool { return move.Partition == p && end(move) == m.config.Self })
	}
	if _, owner := m.ring().SlotOf(p, m.config.Self); owner {
		delete(m.former.returned, p) // the other owners don't have what the member gets from now on
		then(!isMoving(func(move replica.Move) ring.MemberID { return move.From }))
		return
	}
	if isMoving(func(move replica.Move) ring.MemberID { return move.To }) {
		then(false)
		return
	}
	askOwn(m, p, replica.Leftovers{}, func(left replica.LeftoversAnswer, ok bool) {
		if !ok || !left.Any {
			then(ok)
			return
		}
		drop := func() {
			askOwn(m, p, replica.DropLeftovers{Fence: left.Fence}, func(_ replica.DropLeftoversAnswer, ok bool) {
				if ok {
					delete(m.former.returned, p)
					m.former.dropped[p] = true
				}
				then(ok)
			})
		}
		if !left.Owned {
			drop()
			return
		}
		m.giveToOwners(p, left.Fence, func(enough bool) {
			if enough {
				drop()
			} else {
				then(false)
			}
		})
	})
}

// giveToOwners sends the data of this member's former slot to the present owners of p, as far as they lack it. The
// callback gets true if a majority of the owners of each key has everything.
//
// The new owner got the data by the move. But it may be the only other member that has a write, because it
// took the write as a fallback, or it may have lost its disk since. Owners that are down, or that have not
// taken their slots yet, get the data in a later attempt if there are too few others.
//
// Fence is the number of the move that took the slot away. After a recovery, it can happen that no owner got
// its slot through that move. Then it is not known which classes of keys the slot had, and all data is read and
// sent.
func (m *Machine) giveToOwners(p ring.PartitionID, fence uint64, then func(enough bool)) {
	r := m.former.returned[p]
	if r == nil || r.fence != fence {
		r = &returned{fence: fence, lives: make(map[ring.MemberID]uint64)}
		m.former.returned[p] = r
	}
	if m.now.Before(r.retryAt) {
		then(false)
		return
	}
	has := make([]bool, m.ring().Replicas())
	slots := make([]int, len(has))
	for slot := range slots {
		slots[slot] = slot
	}
	each(1, slots, func(slot int, done func()) {
		owner := m.ring().Owners(p)[slot]
		ask(m, owner, p, replica.Status{}, func(a replica.StatusAnswer, ok bool) {
			if !ok {
				done()
				return
			}
			if r.lives[owner] == a.Life {
				has[slot] = true
				done()
				return
			}
			m.giveTo(p, r, slot, owner, func(given bool) {
				if given {
					r.lives[owner], has[slot] = a.Life, true
				}
				done()
			})
		})
	}, func() { then(m.agreed().HaveMajorities(has)) })
}

// giveTo sends one owner what it lacks.
func (m *Machine) giveTo(p ring.PartitionID, r *returned, slot int, owner ring.MemberID, then func(given bool)) {
	if owner == m.config.Self {
		then(false) // this member got a slot of p again in the meantime
		return
	}
	formerSlot, known := m.ring().ArrivedBy(p, r.fence)
	if !known {
		m.do(GiveBack{Partition: p, Slot: slot, Owner: owner, Types: m.agreed().BucketTypes}, func(d Done) {
			if d.Err != nil {
				r.retryAt = m.now.Add(m.config.Pace.GiveBack)
			}
			then(d.Err == nil)
		})
		return
	}
	x := handoff.NewExchange(handoff.ExchangeConfig{
		Partition: p, Self: m.config.Self, Peer: owner, SelfSlot: formerSlot, PeerSlot: slot, Former: true,
		Replicas: m.ring().Replicas(), Leaves: m.leaves(), Whole: !m.agreed().Has(state.CapabilityShed), Sending: m.config.Sending,
	})
	// This does not count toward the limit of transfers, because the data may be nowhere else.
	m.do(Transfer{Partition: p, Op: x}, func(d Done) { then(d.Err == nil && x.Agreed()) })
}

// reclaim frees the disk space of dropped partitions. It waits until nothing more is to be dropped, because
// the store rewrites tables for that, and a table holds data of several partitions. A member that is about to
// leave does not do it, since its disk is no longer needed. If the process ends before, the store frees the
// space later, when it compacts.
func (m *Machine) reclaim(then func()) {
	var dropped []ring.PartitionID
	if len(m.former.suspects) == 0 && !m.agreed().Members[m.config.Self].Leaving {
		dropped = slices.Sorted(maps.Keys(m.former.dropped))
	}
	failed := false
	each(1, dropped, func(p ring.PartitionID, done func()) {
		if failed {
			done()
			return
		}
		m.do(Reclaim{Partition: p}, func(d Done) {
			if failed = d.Err != nil; !failed {
				delete(m.former.dropped, p)
			}
			done()
		})
	}, then)
}
