package handoff

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Move transfers the data of a replica slot from its old owner to its new owner. The move runs at
// the old owner, in the steps that [MoveStage] lists.
//
// If a move is interrupted, the next attempt resumes from the new owner's cursor, the last key that
// it has received. Keys before the cursor may have been written since. The anti-entropy sessions
// find these writes.
type Move struct {
	config   MoveConfig
	calls    callTable
	progress Progress
	sender   Sender
	stage    MoveStage

	started bool        // the field "after" holds a key
	after   replica.Key // the last key that was read, at first the new owner's cursor
	reading bool        // a page was asked for
	read    bool        // the last page was read
	isWhole bool        // the move has begun at the first key
	keys    int         // the number of keys in the partition, or 0 if that is not known

	session    *Session  // the anti-entropy session in progress, or nil
	rounds     int       // anti-entropy sessions that were tried
	again      time.Time // when the next anti-entropy session may start
	busy       int       // anti-entropy sessions that did not begin, because a vnode was busy
	overloaded int       // how many of the sessions counted in m.busy were refused due to overload
	compared   Receipt   // the Receipt from the last anti-entropy session
	trimming   int       // the vnodes that are taking tombstones out of their Merkle trees
	err        *replica.Error
}

// MoveConfig says what is moved. Replicas, FirstReplicas and Leaves are as in SessionConfig.
type MoveConfig struct {
	replica.Move
	Replicas, FirstReplicas int
	Leaves                  uint32
	Sending                 Sending
	// MayTrim says that the new owner understands replica.TrimTrees.
	MayTrim bool
}

const (
	// moveWindow is the maximum number of Transfer messages that a move has in flight. It is enough to
	// keep both disks and the network busy.
	moveWindow = 4
	// readAhead is how many messages may wait to be sent while the next page is read.
	readAhead = 4
	// busyRetry is the pause before an anti-entropy session is retried if a vnode was busy with another
	// session.
	busyRetry = 250 * time.Millisecond
	// overloadedMax is how many times a move backs off from an overloaded vnode before it fails, to be
	// retried later. Waiting for another anti-entropy session to end does not count toward this limit.
	overloadedMax = 120
)

// NewMove returns the op that moves a replica slot from c.From to c.To. The op runs at c.From.
func NewMove(c MoveConfig) *Move {
	c.Sending = c.Sending.at(PriorityLow)
	m := &Move{
		config:   c,
		progress: Progress{Kind: KindMove, Partition: c.Partition, Slot: c.Slot, From: c.From, To: c.To},
	}
	m.progress.Priority = PriorityLow
	m.sender = Sender{
		to: c.To, move: c.Number, sending: c.Sending, calls: &m.calls, progress: &m.progress,
		window: moveWindow, table: tableRun{isOn: true},
		acked:  func(time.Time, []replica.Item, *Effects) {},
		failed: func(err *replica.Error, _ *Effects) { m.fail(err) },
	}
	return m
}

// Progress implements Op.
func (m *Move) Progress() Progress {
	p := m.progress
	if m.stage == MoveStreaming && m.isWhole && m.keys > 0 {
		p.Left = max(m.keys, p.Total) - p.Done
	}
	return p
}

// Step implements Op.
func (m *Move) Step(now time.Time, e replica.Event) Effects {
	var fx Effects
	if _, ok := e.(replica.Begin); ok {
		m.enter(MoveBeginning, &fx)
		return fx
	}
	m.calls.dispatch(now, e, &fx)
	if m.session != nil {
		m.stepSession(now, e, &fx)
	}
	m.advance(now, &fx)
	if m.stage == MoveFinished || m.err != nil {
		// Keep fx.Sends: after a failed anti-entropy session, they hold the EndSession messages for the
		// vnodes.
		return Effects{Sends: fx.Sends, Finished: true, Err: m.err}
	}
	return fx
}

func (m *Move) fail(err *replica.Error) {
	if m.err == nil {
		m.err = wrapError(m.config.Partition, "move", err)
	}
}

// ask sends a message, and passes the answer to onAnswer, which reports whether it is of the right type.
func (m *Move) ask(
	fx *Effects, to ring.MemberID, message replica.Message, onAnswer func(time.Time, replica.Message, *Effects) bool,
) {
	m.calls.send(fx, replica.Send{To: to, Message: message}, func(now time.Time, answer replica.Message, fx *Effects) {
		if !onAnswer(now, answer, fx) {
			m.fail(answerError(answer))
		}
	})
}

// enter begins a stage, and sends its request if it has one.
func (m *Move) enter(stage MoveStage, fx *Effects) {
	m.stage = stage
	if request, ok := stage.Request(m.config.Move, m.compared.incarnation); ok {
		m.ask(fx, request.To, request.Message, m.answered)
	}
}

// answered handles the answer to the request of the current stage, and reports whether it is of the
// right type. If so, the next stage begins.
func (m *Move) answered(_ time.Time, answer replica.Message, fx *Effects) bool {
	ok := false
	switch a := answer.(type) {
	case replica.BeginMoveAnswer:
		ok = m.stage == MoveBeginning
		m.started, m.after = a.Started, a.After
		m.isWhole = !a.Started
	case replica.FenceAnswer:
		ok = m.stage == MoveFencing
	case replica.CompleteMoveAnswer:
		ok = m.stage == MoveCompleting
	}
	if ok {
		m.enter(m.stage.Next(), fx)
	}
	return ok
}

// advance performs the steps that are not triggered by an answer.
func (m *Move) advance(now time.Time, fx *Effects) {
	if m.err != nil {
		return
	}
	if m.stage == MoveStreaming {
		m.sender.advance(now, fx)
		switch {
		case m.reading:
		case !m.read && len(m.sender.waiting) <= readAhead:
			m.page(fx)
		case m.read && m.sender.idle():
			m.enter(m.stage.Next(), fx)
		}
	}
	if m.stage.Compares() && m.session == nil && m.trimming == 0 {
		m.beginSession(now, fx)
	}
}

// page reads the next objects, while earlier ones are still being sent.
func (m *Move) page(fx *Effects) {
	m.reading = true
	m.ask(fx, m.config.From, replica.ScanObjects{Started: m.started, After: m.after},
		func(_ time.Time, answer replica.Message, _ *Effects) bool {
			a, ok := answer.(replica.ScanObjectsAnswer)
			m.reading, m.read = false, a.Done
			if !a.Done {
				m.started, m.after = true, a.Last
			}
			m.keys = a.Keys
			m.sender.offer(a.Items)
			if a.Done {
				m.sender.endTable()
			}
			return ok
		})
}

// beginSession begins an anti-entropy session of the two vnodes. If it is too early for that, it
// asks to be called again.
func (m *Move) beginSession(now time.Time, fx *Effects) {
	if now.Before(m.again) {
		fx.Tick = m.again
		return
	}
	m.rounds++
	sending := m.config.Sending
	if m.stage == MoveClosing {
		sending.Throttle = unthrottled{} // the old owner has stopped serving the slot, so requests may be waiting
	}
	m.session = NewSession(SessionConfig{
		Partition:     m.config.Partition,
		Self:          m.config.From,
		Peer:          m.config.To,
		SelfSlot:      m.config.Slot,
		PeerSlot:      m.config.Slot,
		Replicas:      m.config.Replicas,
		FirstReplicas: m.config.FirstReplicas,
		Leaves:        m.config.Leaves,
		Sending:       sending,
		Rehearsal:     m.stage == MoveCatchingUp,
	})
	// Each anti-entropy session has its own range of message numbers. So a late answer to an earlier
	// session is not mistaken for an answer to this one. The first range is the move's own.
	const ranges = 1 << 11
	m.session.calls.seq = uint32(1+m.rounds%ranges) << 20
	m.stepSession(now, replica.Begin{}, fx)
}

// stepSession passes an event to the anti-entropy session. When the session has ended, it decides
// how the move goes on.
func (m *Move) stepSession(now time.Time, e replica.Event, fx *Effects) {
	x := m.session
	inner := x.Step(now, e)
	fx.Sends = append(fx.Sends, inner.Sends...)
	if !inner.Finished {
		if fx.Tick.IsZero() || (!inner.Tick.IsZero() && inner.Tick.Before(fx.Tick)) {
			fx.Tick = inner.Tick
		}
		return
	}
	m.session = nil
	p := x.Progress()
	m.progress.Done += p.Done
	m.progress.Total += p.Total
	m.progress.Bytes += p.Bytes
	m.progress.Read += p.Read
	m.progress.Differed += p.Differed
	switch {
	case inner.Err != nil && x.Busy() && m.overloaded < overloadedMax:
		m.busy++
		if replica.ReasonOf(inner.Err) != replica.ReasonBeingCompared {
			m.overloaded++
		}
		m.again = now.Add(busyRetry)
		fx.Tick = m.again
	case inner.Err != nil:
		m.fail(inner.Err)
	default:
		c := MoveComparison{
			Round: m.rounds - m.busy, Differed: p.Differed, Agreed: x.Agreed(), FromIncomplete: x.sides[0].incomplete,
		}
		trims := m.config.MayTrim && m.stage == MoveCatchingUp && x.deleted > catchUpDiffering
		if trims {
			c.Differed = max(c.Differed, x.deleted)
		}
		next, err := m.stage.AfterComparison(m.config.Move, c)
		if err != nil {
			m.fail(err)
			return
		}
		m.compared = x.acknowledgement()
		if !trims {
			m.enter(next, fx)
			return
		}
		m.trimming = 2
		m.trim(m.config.From, replica.Key{}, next, fx)
		m.trim(m.config.To, replica.Key{}, next, fx)
	}
}

// trim has a vnode take the tombstones that it has seen out of its Merkle trees, so that later sessions
// don't compare them. Reaping would do that too, but only at an owner. When both vnodes are done, the
// stage next begins.
func (m *Move) trim(at ring.MemberID, after replica.Key, next MoveStage, fx *Effects) {
	m.ask(fx, at, replica.TrimTrees{After: after}, func(_ time.Time, answer replica.Message, fx *Effects) bool {
		a, ok := answer.(replica.TrimTreesAnswer)
		if !ok {
			return false
		}
		if a.Next != (replica.Key{}) {
			m.trim(at, a.Next, next, fx)
			return true
		}
		m.trimming--
		if m.trimming == 0 {
			m.enter(next, fx)
		}
		return true
	})
}
