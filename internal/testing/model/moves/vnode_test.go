package moves_test

import (
	"math/bits"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// This file asks package vnode for its decisions, and carries them out on the model's disks. The product has no
// switches for its rules. To take a rule out, the model passes a false argument, or overrides the result.

// Each of these messages stands for all requests of its kind.
var (
	reads    replica.Message = replica.Read{}
	stores   replica.Message = replica.Store{}
	compares replica.Message = replica.Status{}
)

// statusIndex is an index into run.statuses. The zero index stands for the zero status.
type statusIndex uint8

func (r *run) intern(status vnode.SlotStatus) statusIndex {
	i := slices.Index(r.statuses, status)
	if i < 0 {
		i, r.statuses = len(r.statuses), append(r.statuses, status)
	}
	return statusIndex(i)
}

// slot returns a member's slot status, and its role in the cluster state that it knows. Both are read-only.
func (r *run) slot(s *state, m uint8) (*vnode.SlotStatus, *vnode.Role) {
	return &r.statuses[s.m[m].mem.status], &r.at(s, m).roles[m]
}

// epoch reports whether a member accepts a message that was sent with the ring of an epoch. If it does not, waits
// says whether the member holds the message back until it knows that ring.
func (r *run) epoch(s *state, m, epoch uint8) (ok, waits bool) {
	a := vnode.AdmitEpoch(r.at(s, m).Ring, part, ring.Epoch{Generation: 1, Number: uint64(epoch)})
	if !r.epochCheck && a == vnode.RefusedStaleRing && others.has(m) {
		return true, false
	}
	return a == vnode.Admitted, a == vnode.WaitsForRing
}

// admit reports whether a member's vnode handles a request.
func (r *run) admit(s *state, m uint8, request replica.Message, from uint8) bool {
	if _, isRead := request.(replica.Read); isRead && s.m[m].mem.incomplete {
		return false
	}
	status, role := r.slot(s, m)
	a := status.Admit(role, idOf[from], request)
	switch {
	case !r.ringKnown && a == vnode.RefusedNoSlot:
		return role.Gets && hasTaken(status, role.Move.Number)
	case !r.statusCheck && a == vnode.RefusedNoData:
		return true
	case !r.arrivalNumber && a == vnode.RefusedNoData:
		return hasTaken(status, 1) || hasTaken(status, 2)
	case a == vnode.AdmittedIfInformed:
		return r.isEnough(s, m, s.m[m].informed) || !r.informed
	}
	return a == vnode.Admitted
}

// hasTaken reports whether a vnode has taken the slot that a move brings.
func hasTaken(status *vnode.SlotStatus, move uint64) bool {
	return status.Holds(&vnode.Role{IsOwner: true, Arrival: move})
}

// isEnough reports whether every majority of the owners that m knows includes one of these other owners.
func (r *run) isEnough(s *state, m uint8, owners set) bool {
	return owners.size() >= replica.SourcesNeeded(r.at(s, m).owners.size())
}

func (s set) size() int { return bits.OnesCount8(uint8(s)) }

// take hands a message of a move to its receiver, and reports whether the receiver accepts it.
func (r *run) take(s *state, m message) bool {
	to, from, request := r.receiver(m), r.moves[m.number].from, m.request()
	if ok, _ := r.epoch(s, to, m.epoch); !ok || !r.admit(s, to, request, from) {
		return false
	}
	v := &s.m[to]
	status, role := r.slot(s, to)
	change, ok := vnode.SlotChange{Next: *status}, true
	switch request := request.(type) {
	case replica.BeginMove:
		believed := *role
		if !r.beginNumber {
			believed.Move.Number = request.Move
		}
		change, ok = status.BeginMove(&believed, idOf[from], request)
	case replica.Transfer:
		s.receive(to, m.object)
	case replica.AddSeen:
		if ok = m.incarnation == v.incarnation || !r.addSeenIncarnation; ok {
			v.mem.seen |= m.seen
		}
	case replica.Fence:
		if change, ok = status.Fence(role, request); !r.fence {
			return ok
		}
	case replica.CompleteMove:
		if !r.completeIncarnation {
			request.Incarnation = uint64(v.incarnation)
		}
		if !r.completeNumber {
			request.Move = role.Move.Number
		}
		change, ok = status.CompleteMove(uint64(v.incarnation), request)
	}
	if ok {
		r.change(s, to, change)
	}
	return ok
}

// change carries out a change of a member's slot status.
func (r *run) change(s *state, m uint8, c vnode.SlotChange) {
	v := &s.m[m]
	if c.KeepsObjects && v.mem.object == (object{}) {
		c.NothingToKeep()
	}
	if c.Resets {
		if r.drop && !c.KeepsObjects {
			v.mem.object = object{}
		}
		if r.drop && r.dropSeen {
			v.mem.seen = 0
		}
		v.mem.incomplete, v.sources, v.informed = false, 0, 0
		v.incarnation++
	}
	if c.LacksData {
		v.mem.incomplete, v.sources = true, 0
	}
	v.mem.status = r.intern(c.Next)
}

// liftFence removes a member's fence. No vnode does that, so the model fences it for move 0, which stands for none.
func (r *run) liftFence(s *state, m uint8) {
	status, _ := r.slot(s, m)
	c, _ := status.Fence(&vnode.Role{Gives: true}, replica.Fence{})
	r.change(s, m, c)
}

// lose empties a member's store.
func (r *run) lose(s *state, m uint8) {
	role := r.at(s, m).roles[m]
	role.Gives = role.Gives && r.fenceOfLost
	d := disk{status: r.intern(vnode.LostSlotStatus(&role)), incomplete: role.IsOwner}
	s.m[m].mem, s.m[m].dur = d, d
}
