package moves_test

import (
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/replica"
)

// op is a handoff.Move in progress.
type op struct {
	message
	stage          handoff.MoveStage
	fromIncomplete bool // the old owner was incomplete when the current comparison began
	arrived        bool // the message has arrived, and is answered once its effect is durable
}

// message is a message from the old owner of a slot. Its phase says which kind it is.
type message struct {
	phase         phase
	number, epoch uint8 // of the move, and of the sender's ring
	incarnation   uint8 // of the new owner, when the last comparison began
	object        object
	seen          set // the writes that the old owner had seen when the comparison began
	seenBack      set // the same for the new owner
}

// request returns the message as a vnode gets it, without the object and the seen writes.
func (m message) request() replica.Message {
	switch m.phase {
	case beginning:
		return replica.BeginMove{Move: uint64(m.number)}
	case transferring:
		return replica.Transfer{}
	case addingSeen:
		return replica.AddSeen{}
	case fencing:
		return replica.Fence{Move: uint64(m.number)}
	default:
		return replica.CompleteMove{Move: uint64(m.number), Incarnation: uint64(m.incarnation)}
	}
}

// phase says what a move is waiting for. A stage that compares has up to three phases: comparing, transferring and
// addingSeen. Any other stage has one.
type phase uint8

const (
	idle phase = iota
	beginning
	comparing
	transferring
	addingSeen
	fencing
	completing
	finished
)

// Names of the steps of a message, by phase.
var arrives, answers, lateArrives [finished]string

func init() {
	for p, name := range map[phase]string{
		beginning: "BeginMove", transferring: "Transfer", addingSeen: "AddSeen", fencing: "Fence", completing: "CompleteMove",
	} {
		arrives[p] = name + " of move %[2]d arrives"
		answers[p] = name + " of move %[2]d is answered"
		lateArrives[p] = "the late " + name + " of move %[2]d arrives"
	}
}

// enter begins a stage of the move. Package handoff says what the stage does.
func (r *run) enter(s *state, stage handoff.MoveStage) {
	o := &s.op
	o.stage = stage
	move, _ := r.begun(s, o.number)
	request, _ := stage.Request(move, uint64(o.incarnation))
	switch m := request.Message.(type) {
	case replica.BeginMove:
		o.phase, o.number = beginning, uint8(m.Move)
	case replica.Fence:
		o.phase, o.number = fencing, uint8(m.Move)
	case replica.CompleteMove:
		o.phase, o.number, o.incarnation = completing, uint8(m.Move), uint8(m.Incarnation)
	}
	switch {
	case stage == handoff.MoveStreaming, stage == handoff.MoveClosing && !r.closing, stage == handoff.MoveCompleting && !r.complete:
		r.enter(s, stage.Next())
	case stage.Compares():
		o.phase = comparing
	case stage == handoff.MoveFinished:
		o.phase, o.incarnation = finished, 0
	}
}

// stepMove lets the old owner begin a move, take its next step, or propose that it has finished.
func (r *run) stepMove(s *state, emit emit) {
	for from := range memberX {
		e := r.at(s, from)
		status, role := r.slot(s, from)
		if role.HandsOver() && (s.op.phase == idle || s.op.number != e.move) {
			emit("%[1]s begins move %[2]d", from, e.move, func(n *state) {
				n.op = op{message: message{number: e.move, epoch: e.epoch}}
				r.enter(n, handoff.MoveBeginning)
			})
		}
		if !r.fenceKept && status.IsFenced(role) {
			emit("%[1]s lifts its fence", from, 0, func(n *state) { r.liftFence(n, from) })
		}
	}
	if s.late.phase != idle && !r.waits(s, s.late) {
		emit(lateArrives[s.late.phase], 0, s.late.number, func(n *state) {
			r.take(n, n.late)
			n.late = message{}
		})
	}
	o := &s.op
	switch o.phase {
	case idle:
	case comparing:
		r.stepCompare(s, emit)
	case finished:
		if from := r.moves[o.number].from; r.at(s, from).move == o.number && !s.proposed.has(o.number) {
			emit("%[1]s proposes move %[2]d", from, o.number, func(n *state) { n.proposed |= of(o.number) })
		}
	default:
		r.stepMessage(s, emit)
	}
}

// receiver returns the member to which a message goes.
func (r *run) receiver(m message) uint8 {
	if m.phase == fencing {
		return r.moves[m.number].from
	}
	return r.moves[m.number].to
}

// waits reports whether the receiver of a message holds it back, because it does not know the sender's ring yet.
func (r *run) waits(s *state, m message) bool {
	_, waits := r.epoch(s, r.receiver(m), m.epoch)
	return waits
}

// stepMessage lets the message of the move arrive, be answered, or be delayed until the move has given up on it.
func (r *run) stepMessage(s *state, emit emit) {
	o := &s.op
	if o.arrived {
		if s.m[r.receiver(o.message)].synced() || (o.phase == completing && !r.completeDurable) {
			emit(answers[o.phase], 0, o.number, r.answered)
		}
		return
	}
	if !r.waits(s, o.message) {
		emit(arrives[o.phase], 0, o.number, func(n *state) {
			if n.op.arrived = r.take(n, n.op.message); !n.op.arrived {
				n.op = op{}
			}
		})
	}
	// A Fence does not cross the network.
	if r.delays && s.late.phase == idle && o.phase != fencing {
		emit(stepDelay, 0, o.number, func(n *state) { n.late, n.op = n.op.message, op{} })
	}
}

// answered continues the move after its message was answered.
func (r *run) answered(s *state) {
	o := &s.op
	o.arrived = false
	switch o.phase {
	case transferring:
		r.addSeen(s)
	case addingSeen:
		move, _ := r.begun(s, o.number)
		next, err := o.stage.AfterComparison(move, handoff.MoveComparison{Round: 1, Agreed: true, FromIncomplete: o.fromIncomplete})
		if err != nil {
			*o = op{}
			return
		}
		o.object, o.seen, o.seenBack = object{}, 0, 0
		r.enter(s, next)
	default:
		r.enter(s, o.stage.Next())
	}
}

// addSeen tells each side of a comparison which writes the other side had seen.
func (r *run) addSeen(s *state) {
	s.op.phase = addingSeen
	s.m[r.moves[s.op.number].from].mem.seen |= s.op.seenBack
}

// stepCompare compares the vnodes of the old and the new owner, and sends each the object if it lacks a part of it.
func (r *run) stepCompare(s *state, emit emit) {
	from, to := r.moves[s.op.number].from, r.moves[s.op.number].to
	okFrom, _ := r.epoch(s, from, s.op.epoch)
	okTo, waits := r.epoch(s, to, s.op.epoch)
	a, b := &s.m[from], &s.m[to]
	if waits || !a.synced() || !b.synced() {
		return
	}
	if !okFrom || !okTo || !r.admit(s, from, compares, from) || !r.admit(s, to, compares, from) {
		emit("the comparison is refused", 0, 0, func(n *state) { n.op = op{} })
		return
	}
	emit("the two are compared", 0, 0, func(n *state) {
		x, y := a.dur, b.dur
		n.op.incarnation, n.op.seen, n.op.seenBack = b.incarnation, x.seen, y.seen
		n.op.fromIncomplete = x.incomplete && r.wholeOnly
		lacks := lacking[x.object.index()][x.seen][y.object.index()][y.seen]
		if lacks[0] {
			n.receive(from, vouched[y.object.index()][y.seen][x.object.index()])
		}
		if !lacks[1] {
			r.addSeen(n)
			return
		}
		n.op.phase, n.op.object = transferring, vouched[x.object.index()][x.seen][y.object.index()]
	})
}
