package sim

import (
	"cmp"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

const (
	// answerWithin is how long upkeep waits for an answer before the message counts as lost.
	answerWithin = 2 * time.Second
	// transferIdle is how long a transfer may go without an event before it is given up.
	transferIdle = 500 * time.Millisecond
	// roundsMax bounds the rounds after which all owners agree.
	roundsMax = 8
)

// askVnode asks one of this member's vnodes.
func (m *member) askVnode(p ring.PartitionID, fallback bool, q replica.Message, then func(replica.Message)) {
	m.receive(replica.Envelope{
		From: m.id, To: m.id, Epoch: m.state.Ring.Epoch(), Partition: p, Fallback: fallback,
		Deadline: m.w.now.Add(answerWithin), Message: q,
	}, then)
}

// reap has the member's vnode of p visit its tombstones after the key of ask.
func (m *member) reap(p ring.PartitionID, ask replica.Reap) {
	if !m.state.Ring.IsOwner(p, m.w.replicasMax(), m.id) {
		return
	}
	m.askVnode(p, false, ask, func(a replica.Message) {
		m.noteAnswer(p, a)
		page, ok := a.(replica.ReapAnswer)
		if page.Uncompared != nil { // only upkeep compares counters, but a verified vnode needs no comparison
			m.decide(upkeep.Noticed{Notice: vnode.Notice{Kind: vnode.NoticeUnverified, Partition: p}})
		}
		if ok && !page.Done {
			m.reap(p, replica.Reap{Limit: ask.Limit, Started: true, After: page.Last})
		}
	})
}

// noteReaped records that owner id reaped n deleted keys of partition p.
func (w *world) noteReaped(p ring.PartitionID, id ring.MemberID, n int) {
	if w.reaped[p] == nil {
		w.reaped[p] = make(map[ring.MemberID]int)
	}
	w.reaped[p][id] += n
}

type noThrottle struct{}

// Take implements handoff.Throttle.
func (noThrottle) Take(time.Time, int) time.Duration { return 0 }

// transferDriver drives a handoff.Op at this member, until the process ends.
type transferDriver struct {
	m           *member
	incarnation int
	op          handoff.Op
	p           ring.PartitionID
	epoch       ring.Epoch
	finished    bool
	heard       int // counts events, so that silence is noticed
	tick        int
	done        func(*replica.Error)
}

func (m *member) transfer(p ring.PartitionID, op handoff.Op, done func(*replica.Error)) {
	m.transferAt(ring.Epoch{}, p, op, done)
}

// transferAt is transfer with the epoch of upkeep.Transfer.
func (m *member) transferAt(epoch ring.Epoch, p ring.PartitionID, op handoff.Op, done func(*replica.Error)) {
	t := &transferDriver{
		m:           m,
		incarnation: m.incarnation,
		op:          op,
		p:           p,
		epoch:       cmp.Or(epoch, m.state.Ring.Epoch()),
		done:        done,
	}
	t.step(replica.Begin{})
}

func (t *transferDriver) step(e replica.Event) {
	if t.finished || !t.m.alive(t.incarnation) {
		return
	}
	if a, ok := e.(replica.Answer); ok {
		switch a := a.Message.(type) {
		case replica.BeginMoveAnswer:
			if a.Started {
				t.m.reach("move that went on from its cursor")
			}
		case replica.Failure:
			if a.Err.RetryAfter == replica.AskAgain {
				t.m.reach("trees: scan of several pages")
			}
		case replica.DropHintsAnswer:
			if a.Dropped == 0 {
				t.m.reach("hint that changed while it was delivered")
			}
		}
	}
	t.heard++
	heard := t.heard
	fx := t.op.Step(t.m.w.now, e)
	idle := transferIdle
	if t.m.w.healed {
		idle *= 10 // nothing is lost any more
	}
	for _, s := range fx.Sends {
		t.m.observeSearch(s.Message)
		t.m.observeVerdicts(s.Message)
		t.m.ask(replica.Envelope{
			ID: uint64(s.Seq), From: t.m.id, To: s.To, Epoch: t.epoch, Partition: t.p, Fallback: s.Fallback,
			Deadline: t.m.w.now.Add(idle), Message: s.Message,
		}, s.Seq, t.step)
	}
	if fx.Finished {
		t.finished = true
		t.done(fx.Err)
		return
	}
	if !fx.Tick.IsZero() {
		t.tick++
		due := t.tick
		t.m.later(max(0, fx.Tick.Sub(t.m.w.now)), func() {
			if due == t.tick {
				t.step(replica.Tick{})
			}
		})
		idle = max(idle, fx.Tick.Sub(t.m.w.now)+time.Millisecond)
	}
	t.m.later(idle, func() {
		if !t.finished && heard == t.heard {
			t.finished = true
			t.done(replica.Errorf(replica.KindUnknown, "no answer"))
		}
	})
}

// converge repairs everything, without faults, until a round sends nothing.
func (w *world) converge() {
	for round := 1; ; round++ {
		w.deliverAll()
		sent := w.exchangeAll()
		if sent == 0 {
			return
		}
		if round == roundsMax {
			w.check.violate("after %d rounds %d objects are still sent", round, sent)
			return
		}
	}
}

func (w *world) deliverAll() {
	for _, m := range w.serving() {
		for p := range w.config.Partitions {
			if w.config.Workloads == ManyMembers && !m.hasHints(ring.PartitionID(p)) {
				continue // empty deliveries would take most of the run's time
			}
			for slot, owner := range m.state.Ring.Owners(ring.PartitionID(p)) {
				d := handoff.NewDelivery(m.id, ring.PartitionID(p), slot, owner, w.limits.sending)
				m.transfer(ring.PartitionID(p), d, func(err *replica.Error) {
					if err != nil {
						w.check.violate("%s: hints are not delivered: %v", m.name, err)
					}
				})
				w.drain()
			}
		}
	}
}

func (w *world) exchangeAll() int {
	sent := 0
	for _, m := range w.serving() {
		for _, pair := range handoff.Pairs(m.state.Ring, m.id) {
			m.decide(upkeep.Compare{Pair: pair, Then: func(progress handoff.Progress, _ bool, err error) {
				if err != nil {
					w.check.violate("%s: owners are not compared: %v", m.name, err)
				}
				sent += progress.Done
			}})
			w.drain()
		}
	}
	return sent
}

// reapAll makes every owner reap tombstones, as members do periodically. If a vnode has lost its
// seen vector, this puts its remaining tombstones back into the Merkle trees.
func (w *world) reapAll() {
	for _, m := range w.serving() {
		for p := range w.config.Partitions {
			m.reap(ring.PartitionID(p), replica.Reap{Limit: 100})
			w.drain()
		}
	}
}

// forget reaps at all owners once more, to check that deleted values don't come back afterwards.
func (w *world) forget() {
	// Counters come first: their increment records are folded into a sum, and removed once all owners
	// have that sum.
	for range 4 {
		w.now = w.now.Add(onceWindow)
		w.reapAll()
		w.converge()
	}
	w.reapAll()
	if sent := w.exchangeAll(); sent > 0 {
		w.check.violate("%d objects are sent after deletions were forgotten", sent)
	}
}

// checkTrees checks that every owner's Merkle trees match its data.
func (w *world) checkTrees() {
	for _, m := range w.serving() {
		for p := range w.config.Partitions {
			if !m.state.Ring.IsOwner(ring.PartitionID(p), w.replicasMax(), m.id) {
				continue
			}
			ask := func(q replica.Message) {
				m.submit(ring.PartitionID(p), vnode.Request{
					Envelope: replica.Envelope{
						From:      m.id,
						To:        m.id,
						Epoch:     m.state.Ring.Epoch(),
						Partition: ring.PartitionID(p),
						Message:   q,
					},
					Reply: func(a replica.Message) {
						if c, ok := a.(replica.CheckAnswer); !ok || len(c.Keys) > 0 || c.Hashes > 0 {
							w.check.violate("%s: the hash tree of partition %d is wrong: %+v", m.name, p, a)
						}
					},
				})
				w.drain()
			}
			ask(replica.CheckTree{Limit: 1000})
			for class := 1; class <= w.replicasMax()+1; class++ {
				ask(replica.CheckHashes{Class: class, Range: replica.LeafRange{To: w.treeLeaves()}})
			}
		}
	}
}
