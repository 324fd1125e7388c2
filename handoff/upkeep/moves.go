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

// moveTracker tracks this member's work on the moves in the cluster state.
type moveTracker struct {
	clusterState *state.State // the cluster state from the most recent [Look] event
	// working is the set of moves, by number, that this member is carrying out.
	working map[uint64]bool
	// finished is the set of moves whose data has been transferred, but whose completion is not yet in
	// the cluster state.
	finished map[uint64]bool
	retryAt  map[uint64]time.Time
	// isFenced caches, by move number, whether the local vnode has already stopped serving its replica
	// slot for that move (see delaysAddition).
	isFenced map[uint64]bool
	// proposing is true while a FinishMoves command is being proposed to raft.
	proposing bool
}

func newMoveTracker() moveTracker {
	return moveTracker{
		working: make(map[uint64]bool), finished: make(map[uint64]bool), retryAt: make(map[uint64]time.Time),
		isFenced: make(map[uint64]bool),
	}
}

// followMoves updates the tracked moves of replica slots if the cluster state has changed since the
// previous Look event.
func (m *Machine) followMoves() {
	v, clusterState := &m.moves, m.clusterState()
	if v.clusterState == clusterState {
		return
	}
	// Start from scratch after a restart or a disaster recovery. A recovery may give replica slots back
	// to earlier owners, and any partition may then hold data that this member no longer owns.
	anew := v.clusterState == nil || !v.clusterState.SharesLog(clusterState)
	// Search all partitions again if a bucket type appears after a disaster recovery. The recovery may
	// have lost the type's definition but left its keys on disk, and without the definition the member
	// could not tell which owners those keys belong to.
	typeMayBeBack := !anew && clusterState.Recovery != nil && hasNewType(v.clusterState, clusterState)
	m.former.followMoves(m, anew || typeMayBeBack || missesMoves(v.clusterState, clusterState))
	v.clusterState = clusterState
	if anew {
		clear(m.arrivals.notified)
	}
	inProgress := make(map[uint64]bool)
	for _, move := range clusterState.Moves {
		inProgress[move.Number] = true
	}
	maps.DeleteFunc(v.finished, func(number uint64, _ bool) bool { return !inProgress[number] })
	maps.DeleteFunc(v.isFenced, func(number uint64, _ bool) bool { return !inProgress[number] })
	maps.DeleteFunc(v.retryAt, func(number uint64, _ time.Time) bool { return !inProgress[number] })
}

func hasNewType(before, after *state.State) bool {
	for name := range after.BucketTypes {
		if _, ok := before.BucketTypes[name]; !ok {
			return true
		}
	}
	return false
}

// missesMoves reports whether a move both began and ended between two cluster states of the same
// raft log. The machine sees the state only at each [Look] event. The vnodes also see the states in
// between, and so may have taken part in such a move.
func missesMoves(before, after *state.State) bool {
	known := before.LastMove
	for _, move := range after.Moves {
		if move.Number > before.LastMove {
			known++
		}
	}
	return known < after.LastMove
}

// workOnMoves begins the moves that this member has to carry out: moves of its replica slots to other
// members, and rebuilds in which it is the new owner.
func (m *Machine) workOnMoves() {
	active, rebuilds := m.clusterState().Active(), make(map[ring.MemberID]int)
	for _, move := range active {
		if move.Rebuild {
			rebuilds[move.To]++
		}
	}
	for _, move := range active {
		if m.moves.working[move.Number] || m.moves.finished[move.Number] || m.now.Before(m.moves.retryAt[move.Number]) {
			continue
		}
		switch {
		case move.Rebuild && move.To == m.config.Self:
			m.moves.working[move.Number] = true
			m.rebuild(move)
		case !move.Rebuild && move.From == m.config.Self && m.reaches(move.To) &&
			m.hasCapacityFor(handoff.KindMove) && !m.delaysAddition(move, rebuilds):
			m.moves.working[move.Number] = true
			m.handOver(move)
		}
	}
}

// delaysAddition reports whether a move that adds a replica slot has to wait. A new slot enlarges the
// quorums before its owner has caught up. So the partition's other owners must be up, and the new
// owner must not queue behind many other rebuilds. The argument rebuilds counts the active rebuilds
// by new owner.
//
// A move is never delayed if an earlier attempt has left the local vnode fenced (refusing
// requests). delaysAddition asks the vnode whether it is fenced, and uses the answer at the next Look
// event.
func (m *Machine) delaysAddition(move replica.Move, rebuilds map[ring.MemberID]int) bool {
	isDown := func(id ring.MemberID) bool { return !m.reaches(id) }
	isBusy := max(rebuilds[move.From], rebuilds[move.To]) >= m.clusterState().Settings.TransferConcurrency
	mustWait := move.Adds && (isBusy || slices.ContainsFunc(m.ring().Owners(move.Partition), isDown))
	if !mustWait {
		return false
	}
	isFenced, isKnown := m.moves.isFenced[move.Number]
	if !isKnown {
		m.moves.working[move.Number] = true
		askOwn(m, move.Partition, replica.FenceStatus{}, func(a replica.FenceStatusAnswer, ok bool) {
			if !ok {
				m.endWork(move.Number, false)
				return
			}
			delete(m.moves.working, move.Number)
			m.moves.isFenced[move.Number] = a.IsFenced
		})
	}
	return !isFenced
}

// endWork records that the work on a move has ended. If the move is not finished, it is retried
// later.
func (m *Machine) endWork(number uint64, finished bool) {
	delete(m.moves.working, number)
	delete(m.moves.isFenced, number)
	if finished {
		m.moves.finished[number] = true
	} else {
		m.moves.retryAt[number] = m.now.Add(m.config.Pace.Moves)
	}
}

// handOver sends the data of a replica slot to its new owner.
func (m *Machine) handOver(move replica.Move) {
	op := handoff.NewMove(handoff.MoveConfig{
		Move: move, Replicas: m.ring().Replicas(), FirstReplicas: m.ring().FirstReplicas(), Leaves: m.leaves(),
		Sending: m.config.Sending, MayTrim: m.clusterState().Members[move.To].Has(state.CapabilityTrimTrees),
	})
	m.transfer(move.Partition, op, func(err error) {
		m.former.acknowledgements[move.Partition] = op.Receipt()
		m.endWork(move.Number, err == nil)
	})
}

// rebuild asks the vnode of a replica slot that is being rebuilt whether it has all of the slot's
// data. The data comes through anti-entropy sessions, as after any loss (see dataLossTracker).
//
// As long as data is missing, rebuild also asks the other owners for their status. An owner only
// answers a message once it has the sender's ring. So an answer proves that this owner knows of the
// rebuild, and refuses messages of older rings. rebuild reports each such answer to the vnode. The
// vnode takes no writes until enough owners have answered.
func (m *Machine) rebuild(move replica.Move) {
	askOwn(m, move.Partition, replica.Status{}, func(a replica.StatusAnswer, ok bool) {
		if !ok || !a.Incomplete {
			m.endWork(move.Number, ok)
			return
		}
		each(1, m.otherOwners(move.Partition), func(id ring.MemberID, done func()) {
			ask(m, id, move.Partition, replica.Status{}, func(_ replica.StatusAnswer, ok bool) {
				if !ok {
					done()
					return
				}
				askOwn(m, move.Partition, replica.OldRingRefused{By: id}, func(replica.OldRingRefusedAnswer, bool) {
					done()
				})
			})
		}, func() { m.endWork(move.Number, false) })
	})
}

// finishMoves proposes one raft command that completes all moves whose data has been transferred.
// If it is not known whether the proposal was accepted, its moves are proposed again as long as
// they are in the cluster state.
func (m *Machine) finishMoves() {
	if m.moves.proposing {
		return
	}
	var numbers []uint64
	for _, move := range m.clusterState().Active() {
		if m.moves.finished[move.Number] {
			numbers = append(numbers, move.Number)
		}
	}
	if len(numbers) == 0 {
		return
	}
	m.moves.proposing = true
	m.propose(state.Command{
		FinishMoves: &state.FinishMoves{Numbers: numbers},
	}, func(error) { m.moves.proposing = false })
}

// otherOwners returns the owners of p without this member.
func (m *Machine) otherOwners(p ring.PartitionID) []ring.MemberID {
	var others []ring.MemberID
	for _, id := range m.ring().Owners(p) {
		if id != m.config.Self {
			others = append(others, id)
		}
	}
	return others
}
