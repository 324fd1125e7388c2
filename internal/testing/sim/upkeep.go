package sim

import (
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode"
)

// upkeepEvery is about how often a member's upkeep looks for what is due.
const upkeepEvery = 100 * time.Millisecond

// looksPerScrub gives each member a scrub about twice a minute. With more, requests would rarely be
// the first to meet corruption.
const looksPerScrub = 300

// upkeepConfig returns much shorter intervals than a real member has, so that upkeep overlaps with
// faults and requests in a run of one minute.
func (m *member) upkeepConfig() upkeep.Config {
	c := upkeep.DefaultConfig()
	c.Self = m.id
	c.Random = m.w.rng.Float64
	c.Sending = m.w.limits.sending
	c.Leaves, c.SecondLook = m.w.treeLeaves(), 20*time.Millisecond
	c.Pace = upkeep.Pace{
		Scrub:    time.Second,
		Backlog:  5 * time.Second,
		Moves:    300 * time.Millisecond,
		Former:   200 * time.Millisecond,
		GiveBack: 500 * time.Millisecond,
		Losses:   500 * time.Millisecond,
		Refill:   200 * time.Millisecond,
		Stuck:    time.Second,
		Restore:  300 * time.Millisecond,
		Reap:     5 * time.Second,
		Orphans:  5 * time.Second,
		Sweep:    2 * time.Second,
	}
	if m.w.config.Workloads.HasOnlyStrict() {
		c.Pace.Reap = 1500 * time.Millisecond // forgetting a strict key takes three turns
	}
	if m.w.hurriesOrphans() {
		c.Pace.Reap, c.Pace.Orphans = time.Second, 2*opTimeout
	}
	c.Pages = m.w.limits.pages
	c.Scrub = &m.scrub
	return c
}

// runUpkeep has the member look for what is due until its process, or the run, ends.
func (m *member) runUpkeep() {
	m.upkeep, m.waiter = upkeep.New(m.upkeepConfig()), new(txn.Waiter)
	m.handing = make(map[ring.PartitionID]bool)
	m.keepLooking()
}

// keepLooking sends the upkeep machine a Look from time to time, until the world is settled.
func (m *member) keepLooking() {
	every := upkeepEvery
	if m.w.config.Workloads == ManyMembers {
		every *= 6 // each look asks about every other member
	}
	// The machine's first event has to be a Look. So a member that starts just before the run ends still gets one.
	hasLooked := false
	var look func()
	look = func() {
		if m.w.settled && hasLooked {
			return
		}
		hasLooked = true
		m.followLog()
		if !m.up {
			return
		}
		m.decide(upkeep.Look{
			State: m.state, Up: m.Up, Overloaded: m.w.chance(10),
			ExpiredBy: func() (time.Time, bool) { return m.w.now, true },
		})
		if m.w.rng.IntN(looksPerScrub) == 0 {
			m.decide(upkeep.StartScrub{Then: func(int) {}})
		}
		m.later(every/2+m.w.upTo(every), look)
	}
	m.later(m.w.upTo(upkeepEvery), look)
}

// decide passes e to the upkeep machine. The resulting actions begin after a delay, which is sometimes long.
func (m *member) decide(e upkeep.Event) {
	for _, a := range m.upkeep.Step(m.w.now, e) {
		delay := m.w.upTo(time.Millisecond)
		if m.w.chance(5) {
			delay = m.w.upTo(300 * time.Millisecond)
		}
		m.later(delay, func() { m.carryOut(a) })
	}
}

func (m *member) carryOut(a upkeep.Action) {
	ended := func(err error) { m.decide(upkeep.Done{ID: a.ID, Err: err}) }
	failed := func(failure *replica.Error) {
		if failure != nil {
			ended(failure)
		} else {
			ended(nil)
		}
	}
	switch do := a.Do.(type) {
	case upkeep.Ask:
		answered := false
		answer := func(e replica.Event) {
			if answered {
				return
			}
			answered = true
			answer, _ := e.(replica.Answer)
			m.noteAnswer(do.Partition, answer.Message)
			if a, ok := answer.Message.(replica.FindStraysAnswer); ok && a.Any {
				m.reach("orphans: strays found")
			}
			if _, ok := answer.Message.(replica.AddSeenAnswer); ok {
				m.reach("orphans: marked or covered")
			}
			m.decide(upkeep.Done{ID: a.ID, Answer: answer.Message})
		}
		m.ask(replica.Envelope{
			From: m.id, To: do.To, Epoch: m.state.Ring.Epoch(), Partition: do.Partition, Fallback: do.Fallback,
			Deadline: m.w.now.Add(answerWithin), Message: do.Message,
		}, 0, answer)
		m.later(2*answerWithin, func() { answer(replica.Lost{Sent: true}) })
	case upkeep.Transfer:
		if _, ok := do.Op.(*handoff.Move); ok {
			m.handing[do.Partition] = true
		}
		if _, ok := do.Op.(*handoff.Delivery); ok && m.w.hurriesOrphans() && !m.w.healed {
			failed(replica.Errorf(replica.KindUnavailable, "the hints are held back"))
			return
		}
		m.transferAt(do.Epoch, do.Partition, do.Op, func(failure *replica.Error) {
			m.noteTransfer(do.Partition, do.Op, failure)
			failed(failure)
		})
	case upkeep.GiveBack:
		m.reach("slot given back")
		var items []replica.Item
		selection := upkeep.Selection{Of: do}
		if err := vnode.Find(m.disk, do.Partition, 0, func(f vnode.Found) bool {
			if selection.Wants(f) {
				items = append(items, f.Item)
			}
			return true
		}); err != nil {
			ended(err)
			return
		}
		m.transfer(do.Partition, handoff.NewSalvage(do.Partition, do.Slot, m.id, do.Owner, items, m.w.limits.sending),
			func(failure *replica.Error) {
				if failure != nil {
					ended(failure)
					return
				}
				ended(selection.Err)
			})
	case upkeep.Reclaim, upkeep.ReclaimBucket:
		ended(nil)
	case upkeep.Pause:
		m.later(do.For, func() { ended(nil) })
	case upkeep.SaveScrub:
		if do.Record.Completed > m.scrub.Completed {
			m.reach("scrub completed")
		}
		m.scrub = do.Record
		ended(nil)
	case upkeep.ScrubTables:
		do.Record.Tables.IsDone = true // a simulated disk has no tables
		m.decide(upkeep.Done{ID: a.ID, Scrub: do.Record})
	case upkeep.Delete:
		m.write(do.Write, m.w.now.Add(answerWithin), false, func(r quorum.Result) { failed(r.Err) })
	case upkeep.Settle:
		m.settleTransactions(do.Keys, failed)
	case upkeep.Confirm:
		m.reach("transaction: stale ledger confirmed away")
		m.write(replica.Write{Key: do.Key, Confirm: true}, m.w.now.Add(answerWithin), true, func(r quorum.Result) {
			failed(r.Err)
		})
	case upkeep.Propose:
		m.noteRebuilt(do.Command)
		m.w.raft.propose(m, do.Command, func(err error) {
			switch {
			case err != nil:
			case do.Command.FinishMoves != nil:
				m.reach("moves agreed on")
			case do.Command.RemoveMember != nil:
				m.reach("member that took its leave")
			}
			ended(err)
		})
	}
}

// noteAnswer counts what vnodes answered to the member's upkeep.
func (m *member) noteAnswer(p ring.PartitionID, a replica.Message) {
	if _, hasTaken := a.(replica.BeginMoveAnswer); hasTaken && m.givenBack[p] {
		m.givenBack[p], m.owned[p] = false, true
	}
	if r, ok := a.(replica.ReapAnswer); ok && r.Reaped > 0 {
		m.w.reached["deletion forgotten"] += r.Reaped
		m.w.noteReaped(p, m.id, r.Reaped)
	}
}

// noteTransfer counts the outcome of a transfer.
func (m *member) noteTransfer(p ring.PartitionID, op handoff.Op, failure *replica.Error) {
	delete(m.handing, p)
	sent := op.Progress().Done > 0
	switch op := op.(type) {
	case *handoff.Move:
		if failure != nil {
			m.reach("move cut short")
			m.w.log("%s: a move of partition %d: %v", m.name, p, failure)
		} else {
			m.reach("slot handed over")
			m.handed[p] = m.state.Ring.Epoch()
		}
	case *handoff.Session:
		switch _, owner := m.state.Ring.SlotOf(p, m.id); {
		case failure != nil:
			m.reach("exchange that failed")
		case sent && owner:
			m.reach("exchange that sent objects")
		case sent:
			m.reach("owner given what only a former one had")
		}
	case *handoff.Delivery:
		if sent {
			m.reach("hints delivered")
			if since, ok := m.hintedAt[p]; ok && since.Compare(m.state.Ring.OwnersChanged(p)) < 0 {
				m.reach("hint for a slot that moved")
			}
		}
		delete(m.hintedAt, p)
	case *handoff.Restore:
		if failure == nil {
			m.reach("damaged record restored")
			if m.w.strictKey(op.Key()) != nil {
				m.reach("strict: restored after corruption")
			}
		}
	}
}

// hasWork reports whether any of the member's data are missing, corrupt or misplaced.
func (m *member) hasWork() bool {
	s := m.upkeep.Status(m.w.now)
	return s.Former+s.Corrupt+len(s.Mending)+len(s.Lost) > 0
}

// noteRebuilt counts the rebuilds that the proposed command c declares finished.
func (m *member) noteRebuilt(c state.Command) {
	for _, move := range m.state.Active() {
		if move.Rebuild && c.FinishMoves != nil && slices.Contains(c.FinishMoves.Numbers, move.Number) {
			m.reach("slot rebuilt")
			m.w.noteStrictRebuilt(move)
		}
	}
}
