package moves_test

import (
	"fmt"
	"strings"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

// move is what replica.Move says of one.
type move struct {
	from, to uint8
	rebuild  bool
}

// scenario bounds what may happen.
type scenario struct {
	name string
	// moves by number. The first is under way at the start; the second may begin once
	// the first is decided, if its former owner owns the slot then.
	moves [3]move
	// until is how far the first move has come at the start.
	until phase
	// cancel are the moves that the log may turn back.
	cancel set
	// lazy are the members that sync late; the others do so at once.
	lazy set
	// crash and wipe are the members that may, and how often in all; damage counts as
	// wiping.
	crash, wipe    set
	crashes, wipes uint8
	// by are the members that may coordinate the second and the third write; 0: there is none.
	by [writes]set
	// behind are the members that have not heard of the first move at the start.
	behind set
	// prompt are the members that know of every decision at once.
	prompt set
	// damage are the members that may lose what they hold in place, and notice, while a
	// slot comes to them.
	damage set
	// leftover: D still holds the first write, from when it owned the slot.
	leftover bool
	// delays: one message of a move may come late.
	delays bool
	// reads that other things happen between the answers of.
	reads bool
	// restores: an owner that lacks its data gets them from the others.
	restores bool
	// drops: a former owner gives up what it holds.
	drops bool
}

// start is a key that A and X hold and have acknowledged; Y never got it.
func (r *run) start() state {
	sc := r.scenario
	var s state
	s.append(0)
	e, _ := r.decide(&s, command{beginCommand, 1})
	s.append(e)
	first := write{epoch: 1, object: written[0][0], acks: of(memberA) | of(memberX)}
	s.w[0] = first
	for _, m := range []uint8{memberA, memberX} {
		s.m[m].mem.object = first.object
	}
	s.m[memberA].mem.seen = of(0) // it coordinated the write
	if sc.leftover {
		s.m[memberD].mem.object, s.m[memberD].mem.seen = first.object, of(0)
	}
	for m := range members {
		s.m[m].dur = s.m[m].mem
		if !sc.behind.has(m) {
			s.m[m].view = 1
		}
	}
	s.crashes, s.wipes = sc.crashes, sc.wipes
	for s.op.phase != sc.until {
		var next state
		taken := false
		r.stepMove(&s, func(_ string, _, _ uint8, do func(*state)) {
			if taken {
				return
			}
			taken, next = true, s
			do(&next)
			for m := range members {
				next.sync(m)
			}
		})
		s = next
	}
	return s
}

// run is a scenario under rules.
type run struct {
	*scenario
	rules
	agreed agreedStates
	// statuses are the slot statuses that the run has reached.
	statuses []vnode.SlotStatus
}

func newRun(sc *scenario, ru rules) *run {
	r := &run{scenario: sc, rules: ru, statuses: []vnode.SlotStatus{{}}}
	r.agreed.add(firstAgreedState())
	return r
}

// serves says that a member answers a read made with an epoch's ring.
func (r *run) serves(s *state, m, epoch uint8) bool {
	ok, _ := r.epoch(s, m, epoch)
	return ok && r.admit(s, m, reads, m) && s.m[m].mem.object == s.m[m].dur.object && s.m[m].mem.seen == s.m[m].dur.seen
}

// asked are the members that a read or a write with an epoch's ring may go to.
func (r *run) asked(s *state, epoch uint8) set {
	to := r.ownersAt(s, epoch)
	if !r.ringKnown {
		to |= of(memberA) | of(memberD) // the former owner sends on to the new one
	}
	return to
}

// steps yields every state that may come next, with what it takes.
func (r *run) steps(s *state, yield func(w what, next *state)) {
	emit := func(kind string, who, number uint8, do func(n *state)) {
		next := *s
		do(&next)
		for m := range members {
			if r.prompt.has(m) {
				next.m[m].view = next.n - 1
			}
			if !r.lazy.has(m) {
				next.sync(m)
			}
		}
		yield(what{kind, who, number}, &next)
	}
	r.stepClients(s, emit)
	r.stepMembers(s, emit)
	r.stepMove(s, emit)
	r.stepRebuild(s, emit)
	r.stepLog(s, emit)
}

type emit func(kind string, who, number uint8, do func(n *state))

// what names a step: a format for who takes it and of which move, write or ring.
type what struct {
	kind        string
	who, number uint8
}

var names = [...]string{"A", "D", "X", "Y"}

func (w what) String() string {
	if strings.Contains(w.kind, "%") {
		return fmt.Sprintf(w.kind, names[w.who], w.number)
	}
	return w.kind
}

// Steps that are failures, or what clients or persons do: nobody may count on them.
const (
	stepWrite  = "write %[2]d at %[1]s"
	stepCrash  = "%[1]s crashes"
	stepWipe   = "%[1]s loses its store"
	stepDamage = "%[1]s loses what it holds, and notices"
	stepDrop   = "%[1]s drops what it holds"
	stepDelay  = "the message of move %[2]d is late, and is not waited for"
	stepCancel = "the log cancels move %[2]d"
	stepBegin  = "the log begins move %[2]d"
)

// Other steps.
const (
	stepCompare = "the two are compared"
	stepInherit = "%[1]s is to get the slot's data from the others"
	stepHeard   = "%[1]s answers the new owner with ring %[2]d"
	stepRestore = "the new owner is compared with %[1]s"
)

func (w what) isChosen() bool {
	switch w.kind {
	case stepWrite, stepCrash, stepWipe, stepDamage, stepDrop, stepDelay, stepCancel, stepBegin:
		return true
	}
	return false
}

func (r *run) stepClients(s *state, emit emit) {
	for w := uint8(1); w < writes; w++ {
		for by := range members {
			if s.w[w].epoch == 0 && r.by[w].has(by) && r.ownersAt(s, r.at(s, by).epoch).has(by) && r.admit(s, by, stores, by) {
				emit(stepWrite, by, w, func(n *state) {
					v := &n.m[by]
					v.mem.object = written[v.mem.object.index()][w]
					v.mem.seen |= of(w)
					v.taken |= of(w)
					e := r.at(n, by).epoch
					n.w[w] = write{epoch: e, by: by, object: v.mem.object, pending: r.asked(s, e) &^ of(by)}
				})
			}
		}
		for to := range members {
			if !s.w[w].pending.has(to) {
				continue
			}
			if ok, _ := r.epoch(s, to, s.w[w].epoch); ok && r.admit(s, to, stores, to) {
				emit("write %[2]d reaches %[1]s", to, w, func(n *state) {
					n.receive(to, n.w[w].object)
					n.m[to].taken |= of(w)
					n.w[w].pending &^= of(to)
				})
			}
		}
	}
	must := s.acknowledged()
	if !r.reads || s.read.epoch > 0 || must == 0 {
		return
	}
	for epoch := uint8(1); epoch <= r.last(s).epoch; epoch++ {
		for m := range members {
			if r.asked(s, epoch).has(m) && r.serves(s, m, epoch) {
				emit("read at %[1]s with ring %[2]d", m, epoch, func(n *state) {
					d := n.m[m].dur
					n.read = reading{epoch: epoch, from: m, must: must, object: d.object, seen: d.seen}
				})
			}
		}
	}
}

func (r *run) stepMembers(s *state, emit emit) {
	for m := range members {
		v := &s.m[m]
		if v.view+1 < s.n {
			emit("%[1]s learns of entry %[2]d", m, v.view+1, func(n *state) { n.m[m].view++ })
		}
		if r.lazy.has(m) && (!v.synced() || v.taken != 0) {
			emit("%[1]s syncs", m, 0, func(n *state) { n.sync(m) })
		}
		if s.crashes > 0 && r.crash.has(m) {
			emit(stepCrash, m, 0, func(n *state) { n.crashes--; r.restart(n, m) })
		}
		if s.wipes > 0 && r.wipe.has(m) {
			emit(stepWipe, m, 0, func(n *state) { n.wipes--; r.restart(n, m); r.lose(n, m) })
		}
		status, role := r.slot(s, m)
		if s.wipes > 0 && r.damage.has(m) && role.Gets && !role.Rebuilds() && !hasTaken(status, role.Move.Number) && v.mem.object != (object{}) {
			emit(stepDamage, m, 0, func(n *state) {
				v := &n.m[m]
				v.mem.object, v.mem.seen = object{}, 0
				v.life++
				n.wipes--
			})
		}
		if r.drops {
			r.stepDrop(s, m, emit)
		}
	}
}

// stepDrop lets a member drop its leftovers, once the slot's owner is complete and can be compared with it.
func (r *run) stepDrop(s *state, m uint8, emit emit) {
	e := r.at(s, m)
	status, role := r.slot(s, m)
	left := status.Leftovers(role, s.m[m].mem.object != object{})
	if !left.Any || r.at(s, e.owner).epoch != e.epoch || !r.admit(s, e.owner, compares, m) || s.m[e.owner].mem.incomplete {
		return
	}
	if c, ok := status.DropLeftovers(role, replica.DropLeftovers{Fence: left.Fence}); ok {
		emit(stepDrop, m, 0, func(n *state) { r.change(n, m, c) })
	}
}

// restart starts a member again with what it had synced.
func (r *run) restart(s *state, m uint8) {
	v := &s.m[m]
	v.mem, v.taken, v.sources, v.informed = v.dur, 0, 0, 0
	v.life++
	for w := range s.w {
		s.w[w].over = s.w[w].over || (s.w[w].epoch > 0 && s.w[w].by == m)
	}
	if !r.fenceDurable {
		r.liftFence(s, m)
		v.dur = v.mem
	}
	if !r.epochDurable && others.has(m) && v.view > 0 {
		v.view--
	}
	// An answer that the crash kept back does not come; the move is begun again.
	if o := &s.op; o.phase != idle && (r.moves[o.number].from == m || (o.arrived && r.receiver(o.message) == m)) {
		*o = op{}
	}
}

// stepRebuild has an owner that lacks its slot's data get them from the others, and
// what becomes of a rebuild.
func (r *run) stepRebuild(s *state, emit emit) {
	for m := range memberX {
		e, v := r.at(s, m), &s.m[m].mem
		if e.owner != m {
			continue
		}
		status, role := r.slot(s, m)
		rebuild := role.Rebuilds()
		if rebuild || r.restores {
			if c, ok := status.TakeSlot(role, idOf[m], replica.TakeSlot{Move: role.Arrival}); ok && c != (vnode.SlotChange{Next: *status}) {
				emit(stepInherit, m, 0, func(n *state) { r.change(n, m, c) })
			}
		}
		if rebuild && r.admit(s, m, reads, m) && s.m[m].synced() && !s.proposed.has(e.move) {
			emit("%[1]s proposes rebuild %[2]d", m, e.move, func(n *state) { n.proposed |= of(e.move) })
		}
		for from := memberX; from < members; from++ {
			ok, _ := r.epoch(s, from, e.epoch)
			if !ok {
				continue
			}
			if rebuild && !s.m[m].informed.has(from) && r.admit(s, m, replica.OldRingRefused{}, m) {
				emit(stepHeard, from, e.epoch, func(n *state) { n.m[m].informed |= of(from) })
			}
			if v.incomplete && !s.m[m].sources.has(from) && r.admit(s, m, compares, m) && s.m[m].synced() && s.m[from].synced() {
				emit(stepRestore, from, 0, func(n *state) { r.restore(n, m, from) })
			}
		}
	}
}

// restore is a whole exchange between an owner that lacks data and another.
func (r *run) restore(s *state, m, from uint8) {
	a, b := s.m[m].mem, s.m[from].mem
	lacks := lacking[a.object.index()][a.seen][b.object.index()][b.seen]
	if lacks[0] {
		s.receive(m, vouched[b.object.index()][b.seen][a.object.index()])
	}
	if lacks[1] {
		s.receive(from, vouched[a.object.index()][a.seen][b.object.index()])
	}
	s.m[m].mem.seen |= b.seen
	s.m[from].mem.seen |= a.seen
	s.sync(from)
	s.m[m].sources |= of(from)
	if isEnough(s.m[m].sources) || !r.sources {
		s.m[m].mem.incomplete = false
	}
}
