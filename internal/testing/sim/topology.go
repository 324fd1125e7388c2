package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// membersMax and membersMin bound the members that a run has at a time.
func (w *world) membersMax() int { return max(w.config.Members, w.config.RaiseTo) + 2 }
func (w *world) membersMin() int { return w.replicas() + 1 }

// where returns the members that satisfy a predicate, oldest first.
func (w *world) where(is func(*member) bool) []*member {
	var out []*member
	for _, m := range w.members {
		if is(m) {
			out = append(out, m)
		}
	}
	return out
}

// serving returns the members that answer requests.
func (w *world) serving() []*member { return w.where((*member).serving) }

// join begins a new member, without slots.
func (w *world) join() (*member, error) {
	w.named++
	m := newMember(w, ring.MemberID{14: byte(w.named >> 8), 15: byte(w.named)}, fmt.Sprintf("m%s%d", w.site, w.named))
	if err := w.raft.apply(state.Command{AddMember: &state.AddMember{
		Member: state.Member{
			ID: m.id, Name: m.name, GRPC: m.name, Weight: 1, Role: state.RoleStorage,
			WireVersion: wireVersion, Capabilities: state.ReleaseCapabilities,
		},
	}}); err != nil {
		return nil, err
	}
	m.state = w.raft.state
	w.members = append(w.members, m)
	w.byID[m.id] = m
	return m, nil
}

// placed returns the members that own slots and are not leaving.
func (w *world) placed() []*member {
	return w.where(func(m *member) bool {
		known, ok := w.raft.state.Members[m.id]
		return ok && known.Placed && !known.Leaving && !known.Gone && !m.dead
	})
}

// changeTopology makes a random change to the membership, as an operator would.
func (w *world) changeTopology() {
	s, placed := w.raft.state, w.placed()
	switch n := w.rng.IntN(10); {
	case n < 3 && len(placed) < w.membersMax():
		m, err := w.join()
		if err != nil {
			w.check.violate("a member can't join: %v", err)
			return
		}
		m.start()
		w.reach("topology: join")
		w.commit(map[ring.MemberID]state.Change{m.id: {Join: true}})
	case n < 6 && len(placed) > w.membersMin():
		w.reach("topology: leave")
		w.commit(map[ring.MemberID]state.Change{placed[w.rng.IntN(len(placed))].id: {Leave: true}})
	case n < 8 && len(placed) > 0:
		w.reach("topology: weight")
		w.commit(map[ring.MemberID]state.Change{placed[w.rng.IntN(len(placed))].id: {Weight: 1 + w.rng.IntN(3)}})
	case len(s.Moves) > 0:
		w.cancel()
	}
}

// cancel cancels the moves in progress.
func (w *world) cancel() {
	for _, move := range w.raft.state.Active() {
		from := w.byID[move.From]
		if move.Rebuild || !from.up {
			continue
		}
		switch {
		case from.handing[move.Partition]:
			w.reach("move cancelled under way")
		case from.isFenced(move):
			w.reach("move cancelled when fenced")
		}
	}
	err := w.raft.apply(state.Command{CancelMoves: &state.CancelMoves{}})
	w.log("moves are cancelled: %v", err)
}

// commit stages changes and carries them out; it reports whether that was agreed on.
func (w *world) commit(changes map[ring.MemberID]state.Change) bool {
	return w.commitStaged(state.Stage{Changes: changes})
}

func (w *world) commitStaged(stage state.Stage) bool {
	var err error
	if len(stage.Changes) > 0 || stage.Replicas > 0 {
		err = w.raft.apply(state.Command{Stage: &stage})
	}
	var planned *state.State
	var placement ring.Placement
	if err == nil {
		planned, err = w.raft.state.Planned()
	}
	if err == nil {
		placement, err = ring.Plan(planned.Ring, planned.Candidates())
	}
	if err == nil {
		c := w.raft.state.CommitOf(placement, false)
		err = w.raft.apply(state.Command{CommitPlan: &c})
	}
	w.log("a person commits %v: %d moves, %v", stage, len(w.raft.state.Moves), err)
	if err != nil {
		w.reach("commit refused")
		_ = w.raft.apply(state.Command{Unstage: &state.Unstage{}}) // there may be nothing
		return false
	}
	w.reach("commit")
	w.committedAt = w.now
	return true
}

// replaceLater replaces m after the time that an operator takes to notice its loss.
func (w *world) replaceLater(m *member) {
	w.after(w.upTo(3*time.Second), func() { w.replace(m) })
}

// replace gives the slots of the lost member m to a new member or, if enough are left, to the
// remaining ones. These may have owned the same slots before. It retries until the change is
// accepted.
func (w *world) replace(m *member) {
	known, ok := w.raft.state.Members[m.id]
	if !ok || known.Gone {
		return
	}
	changes := map[ring.MemberID]state.Change{m.id: {Remove: true}}
	if len(w.placed()) <= w.membersMin() {
		next, err := w.join()
		if err != nil {
			w.check.violate("a member can't join: %v", err)
			return
		}
		next.start()
		changes[next.id] = state.Change{Join: true}
	}
	w.tryReplace(m, changes)
}

func (w *world) tryReplace(m *member, changes map[ring.MemberID]state.Change) {
	if w.config.RaiseTo > 0 { // the raise may have taken the new member, or need more
		changes = w.joinsFor(w.replicas() + 1)
		changes[m.id] = state.Change{Remove: true}
	}
	if w.commit(changes) {
		if len(changes) > 1 {
			w.reach("topology: replaced")
		} else {
			w.reach("topology: removed")
		}
		return
	}
	if known, ok := w.raft.state.Members[m.id]; ok && !known.Gone && !w.settled {
		w.after(w.upTo(time.Second), func() { w.tryReplace(m, changes) })
	}
}

// settle waits until all committed changes are carried out, and all members have the latest cluster
// state.
func (w *world) settle() {
	w.await(100*time.Millisecond, w.unsettled)
	w.verifyLedgers()
	w.awaitRepair()
	w.awaitReaders()
	w.stopWork()
}

// stopWork waits until no work is pending, and lets members begin no more.
func (w *world) stopWork() {
	w.await(100*time.Millisecond, w.unsettled)
	w.settled = true
	w.drain()
	// Let interrupted anti-entropy sessions time out.
	w.now = w.now.Add(20 * time.Second)
}

// settleWithin bounds the wait for the cluster to settle. It is far longer than moves take. It also
// outlasts a vnode's refusals after a disk failure or an interrupted comparison.
const settleWithin = 120 * time.Second

// await lets time pass in steps until missing returns "". It is a violation if that takes longer than settleWithin.
// If an operator commits further changes within that time, it counts from the last such commit.
func (w *world) await(step time.Duration, missing func() string) {
	began := w.now
	for limit := began.Add(settleWithin); missing() != ""; w.drainUntil(w.now.Add(step)) {
		if w.committedAt.After(began) && w.committedAt.Sub(began) < settleWithin {
			limit = w.committedAt.Add(settleWithin)
		}
		if w.now.After(limit) {
			w.check.violate("after %v without faults: %s", settleWithin, missing())
			return
		}
		if w.recovered && w.now.Sub(began) > settleWithin/2 {
			w.acceptLosses()
			w.createLostTypes()
		}
	}
}

// createLostTypes recreates the bucket types that a recovery has lost, as its warning advises.
// Until then, the members keep the keys of these types.
func (w *world) createLostTypes() {
	w.lostTypes = slices.DeleteFunc(w.lostTypes, func(t replica.BucketType) bool {
		err := w.raft.apply(state.Command{CreateBucketType: &t})
		w.log("a person creates the lost bucket type %s again: %v", t.Name, err)
		return err == nil
	})
}

// acceptLosses does what an operator does with "ringctl repair incomplete". A recovery may go back
// to two former owners of a partition that have both dropped its data. They then wait for each
// other until an operator decides. The later owners give the data back, so all other checks still
// apply.
func (w *world) acceptLosses() {
	for _, m := range w.serving() {
		for i := range w.config.Partitions {
			p := ring.PartitionID(i)
			m.askVnode(p, false, replica.LossStatus{}, func(a replica.Message) {
				if a, _ := a.(replica.LossAnswer); a.Loss == replica.LossStuck {
					m.acceptLoss(p)
				}
			})
		}
	}
}

func (m *member) acceptLoss(p ring.PartitionID) {
	w := m.w
	if command := w.raft.state.LossOfAll(); command != (state.Command{}) {
		if err := w.raft.apply(command); err != nil {
			w.check.violate("a loss can't be recorded: %v", err)
		}
		for _, other := range w.members {
			other.adopt(w.raft.state) // the command spreads it
		}
	}
	m.askVnode(p, false, replica.AcceptLoss{}, func(replica.Message) {
		w.log("a person accepts that %s lacks data of partition %d", m.name, p)
		w.reach("loss accepted after a recovery")
	})
}

// unsettled describes work that is still pending, or returns "" if there is none.
func (w *world) unsettled() string {
	s := w.raft.state
	if len(s.Moves) > 0 {
		return fmt.Sprintf("moves are under way: %+v", s.Moves)
	}
	if !w.isRaised() {
		return "the number of replicas is not raised"
	}
	for _, t := range w.tables {
		if _, ok := s.BucketTypes[t.of.Name]; !ok {
			return "bucket type " + t.of.Name + " is not created"
		}
	}
	if slices.ContainsFunc(w.dropWorkloads, func(s *dropWorkload) bool { return s.isEmptying }) {
		return "a drop has not ended"
	}
	for _, m := range w.members {
		known, in := s.Members[m.id]
		switch {
		case m.dead && in:
			return m.name + " is not replaced"
		case !in && m.up:
			return m.name + " is out, and runs"
		case m.dead || !in:
		case !m.serving():
			return m.name + " does not serve"
		case known.Leaving:
			return m.name + " does not leave"
		case m.unverified:
			return m.name + " may have damaged records"
		case m.state != s:
			return m.name + " does not know what is agreed on"
		case m.hasWork():
			return fmt.Sprintf("%s has work left: %+v", m.name, m.upkeep.Status(w.now))
		}
	}
	if slices.ContainsFunc(s.Ring.Members(), func(id ring.MemberID) bool { return !w.byID[id].serving() }) {
		return "an owner does not serve"
	}
	return ""
}
