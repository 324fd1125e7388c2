package strict_test

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// change says how the owners change, or is 0 if they don't. Package moves explores the steps of a change in detail. Here they are coarse, and
// never fail.
type change uint8

const (
	// move gives the slot of A to N.
	move change = iota + 1
	// twoMoves is move, after which the slot of B moves to D.
	twoMoves
	// rebuild gives the slot of A to N, and removes A. A goes on running, and never learns of that.
	rebuild
	// raise adds two slots, for the two members after the owners.
	raise
)

// part is the partition of the key.
const part = ring.PartitionID(0)

// The stages of a move.
const (
	catchingUp uint8 = iota
	caughtUp
	fenced
)

// clusterState is what the model needs of a cluster state.
type clusterState struct {
	ring   *ring.Ring
	move   replica.Move
	owners set
	roles  [members]vnode.Role
}

func (r *run) role(s *state, m uint8) *vnode.Role { return &r.agreed[s.m[m].view].roles[m] }

// agreedStates returns the cluster states that a change goes through.
func (r *run) agreedStates() []clusterState {
	n, c := r.n, r.change
	known := must(ring.New(ring.Config{Partitions: 8, Replicas: n}))
	known = must(known.WithSlots(ring.Epoch{Generation: 1, Number: 1}, slices.Repeat([][]ring.MemberID{idOf[:n]}, 8)))
	var all []clusterState
	add := func(m replica.Move) {
		a := clusterState{ring: known, move: m}
		for i, id := range idOf {
			if a.roles[i] = vnode.RoleOf(part, id, known, m); a.roles[i].IsOwner {
				a.owners |= of(uint8(i))
			}
		}
		all = append(all, a)
	}
	arrive := func(m replica.Move) {
		arrived := ring.Arrived{Slot: ring.Slot{Partition: part, Index: m.Slot}, Owner: m.To, Number: m.Number}
		known = must(known.WithArrivals(ring.Epoch{Generation: 1, Number: known.Epoch().Number + 1}, []ring.Arrived{arrived}))
	}
	first := replica.Move{Number: 1, From: idOf[memberA], To: idOf[memberN], Rebuild: c == rebuild, Sources: replica.AllSources}
	second := replica.Move{Number: 2, Slot: 1, From: idOf[memberB], To: idOf[memberD]}
	switch c {
	case move, twoMoves:
		add(first)
		if arrive(first); c == twoMoves {
			add(second)
			arrive(second)
		}
	case rebuild:
		add(replica.Move{})
		arrive(first)
		add(first)
	case raise:
		known = must(known.WithReplicas(ring.Epoch{Generation: 1, Number: 2}, n+2))
		for slot := n; slot < n+2; slot++ {
			m := replica.Move{Number: uint64(2 * slot), Slot: slot, From: idOf[slot-1], To: idOf[slot], Adds: true}
			add(m)
			if arrive(m); slot >= 3 && r.keeps(addedOwnerCatchesUp) {
				m.Number, m.From, m.Rebuild, m.Sources = m.Number+1, m.To, true, replica.AllSources
				arrive(m)
				add(m)
			}
		}
	}
	add(replica.Move{})
	return all
}

func (r *run) stepChange(s *state, emit emit) {
	switch m := r.agreed[s.log].move; {
	case r.change == rebuild:
		r.stepRebuild(s, emit)
	case m.Rebuild:
		r.stepCatchUp(s, memberOf(m.To), emit)
	case m.Number != 0:
		r.stepMove(s, emit)
	}
	for m := range members {
		// Only the owners need a new ring, and nothing changes for them when a rebuild ends.
		if view := s.m[m].view; r.agreed[view].ring != r.agreed[s.log].ring && (r.agreed[s.log].owners.has(m) || r.isFormer(s, m)) {
			emit(label{text: "$1 learns of the new ring", who: m}, func(n *state) { r.learn(n, m) })
		}
	}
}

// isFormer reports whether member m has handed its slot over, and does not know yet that the move has finished.
func (r *run) isFormer(s *state, m uint8) bool { return r.role(s, m).HandsOver() }

// learn gives a member the latest cluster state, which has other owners than the one that it knew.
func (r *run) learn(s *state, m uint8) {
	v := &s.m[m]
	v.view = s.log
	r.outdatePeers(v)
	if r.keeps(votersOfNewRing) {
		v.compared = 0
	}
}

func (r *run) stepMove(s *state, emit emit) {
	m := r.agreed[s.log].move
	from, to := memberOf(m.From), memberOf(m.To)
	if s.m[from].view != s.log {
		return
	}
	if s.stage == catchingUp {
		emit(label{text: "$2 catches up with $1", who: from, other: to}, func(n *state) {
			r.handOver(n, from, to)
			n.stage = caughtUp
		})
	}
	switch {
	case s.stage < fenced:
		emit(label{text: "$1 fences itself", who: from}, func(n *state) {
			r.changeSlot(n, from, func(status *vnode.SlotStatus, role *vnode.Role) (vnode.SlotChange, bool) {
				return status.Fence(role, replica.Fence{Move: m.Number})
			})
			n.stage = fenced
		})
	case !s.m[from].mem.incomplete:
		emit(label{text: "$1 and $2 are compared, and the log finishes the move", who: from, other: to}, func(n *state) {
			if r.keeps(stateMoves) {
				r.handOver(n, from, to)
			}
			r.changeSlot(n, to, func(status *vnode.SlotStatus, _ *vnode.Role) (vnode.SlotChange, bool) {
				return status.CompleteMove(0, replica.CompleteMove{Move: m.Number})
			})
			n.stage, n.log = catchingUp, n.log+1
			r.learn(n, to)
			r.beginMove(n)
		})
	}
}

// handOver compares the old owner with the new one.
func (r *run) handOver(s *state, oldOwner, newOwner uint8) {
	r.sync(s, oldOwner)
	x := r.compare(s, oldOwner, newOwner)
	from, to := &x.sides[0], &x.sides[1]
	switch o := r.objects.at(to.lacks); {
	case !r.keeps(promisesMove):
		o.Context = causal.Ballots{Accepted: o.Ballots().Accepted}.Vector(r.n)
		to.lacks = r.objects.add(o)
	case !r.keeps(closedTermsMove):
		from.seen = 0
	}
	r.finish(s, x)
}

// beginMove prepares the new owner, if a move is in progress.
func (r *run) beginMove(s *state) {
	m := r.agreed[s.log].move
	if m.Number == 0 {
		return
	}
	r.learn(s, memberOf(m.To))
	r.changeSlot(s, memberOf(m.To), func(status *vnode.SlotStatus, role *vnode.Role) (vnode.SlotChange, bool) {
		if m.Rebuild {
			return status.TakeSlot(role, m.To, replica.TakeSlot{Move: m.Number})
		}
		return status.BeginMove(role, m.From, replica.BeginMove{Move: m.Number})
	})
}

// stepCatchUp ends the second step for a slot that was added, once its owner is complete.
func (r *run) stepCatchUp(s *state, owner uint8, emit emit) {
	if !s.m[owner].mem.incomplete {
		emit(label{text: "the log notes that $1 has caught up", who: owner}, func(n *state) {
			n.log++
			n.m[owner].view = n.log
			r.beginMove(n)
		})
	}
}

func (r *run) stepRebuild(s *state, emit emit) {
	switch {
	case s.log == 0:
		emit(label{text: "the log removes A, and N takes its slot"}, func(n *state) {
			n.log = 1
			r.learn(n, memberN)
			r.changeSlot(n, memberN, func(status *vnode.SlotStatus, role *vnode.Role) (vnode.SlotChange, bool) {
				return status.TakeSlot(role, idOf[memberN], replica.TakeSlot{Move: 1})
			})
		})
	case s.log == 1 && !s.m[memberN].mem.incomplete:
		emit(label{text: "the log finishes the rebuild"}, func(n *state) { n.log, n.m[memberN].view = 2, 2 })
	}
}

// changeSlot carries out a change of a member's slot status. A new owner has no data that the change could drop.
func (r *run) changeSlot(s *state, m uint8, decide func(*vnode.SlotStatus, *vnode.Role) (vnode.SlotChange, bool)) {
	d := &s.m[m].mem
	status := r.statuses.at(d.status)
	c, ok := decide(&status, r.role(s, m))
	if !ok {
		panic("the vnode refuses a step of the change")
	}
	if c.KeepsObjects {
		c.NothingToKeep()
	}
	if c.Resets {
		d.seen, s.m[m].peers = 0, [members]uint8{}
	}
	d.status, d.incomplete = r.statuses.add(c.Next), d.incomplete || c.LacksData
	r.sync(s, m)
}
