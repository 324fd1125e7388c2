package state

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// FinishMoves records that the replica slot moves with the given numbers have finished. After an ordinary
// move, the new owner durably holds every write that the former owner acknowledged. After the
// rebuild of a lost member's slot, it holds the data of enough other owners. Moves that are not in
// progress are ignored.
type FinishMoves struct {
	Numbers []uint64 `json:"numbers"`
}

// CancelMoves drops unfinished moves, so that their replica slots stay where they are. Two kinds of move
// remain: rebuilds, whose slots have lost their former owner, and the moves that a rebuild depends
// on. If slots were being added, some partitions keep fewer than N owners until the next plan is
// committed.
type CancelMoves struct{}

// Active returns the moves that are in progress: the first one of each partition.
func (s *State) Active() []replica.Move {
	seen := make(map[ring.PartitionID]bool)
	var out []replica.Move
	for _, m := range s.Moves {
		if !seen[m.Partition] {
			seen[m.Partition] = true
			out = append(out, m)
		}
	}
	return out
}

// Target returns the owners that each partition will have once all moves have finished. It is nil if the
// partitions have no owners yet.
func (s *State) Target() [][]ring.MemberID {
	if !s.Ring.HasOwners() {
		return nil
	}
	slots := s.owners()
	for _, m := range s.Moves {
		slots[m.Partition] = ring.Assign(slots[m.Partition], m.Slot, m.To)
	}
	return slots
}

// owners returns a copy of the ring's owners of each partition.
func (s *State) owners() [][]ring.MemberID {
	slots := make([][]ring.MemberID, s.Ring.Partitions())
	for p := range slots {
		slots[p] = slices.Clone(s.Ring.Owners(ring.PartitionID(p)))
	}
	return slots
}

func (s *State) finishMoves(c FinishMoves) error {
	active := make(map[uint64]replica.Move)
	for _, m := range s.Active() {
		active[m.Number] = m
	}
	finished := make(map[uint64]bool)
	var arrived []ring.Arrived
	for _, number := range c.Numbers {
		m, ok := active[number]
		if !ok || finished[number] {
			continue
		}
		finished[number] = true
		if !m.Rebuild {
			arrived = append(arrived, arrival(m))
		}
	}
	if len(finished) == 0 {
		return replica.Errorf(replica.KindPrecondition, "finishing moves: none of the %d moves is in progress",
			len(c.Numbers))
	}
	for number := range finished {
		// The replica slot now belongs to a member whose removal is staged. A plan made before now
		// would not rebuild the slot, so raise the revision to keep such a plan from being
		// committed.
		if s.Staged[active[number].To].Remove {
			s.Revision++
			break
		}
	}
	s.Moves = slices.DeleteFunc(s.Moves, func(m replica.Move) bool { return finished[m.Number] })
	if err := s.changeOwners(arrived); err != nil {
		return err
	}
	s.removeGone()
	return nil
}

// arrival returns the ring change that gives the replica slot moved by m to its new owner.
func arrival(m replica.Move) ring.Arrived {
	return ring.Arrived{Slot: ring.Slot{Partition: m.Partition, Index: m.Slot}, Owner: m.To, Number: m.Number}
}

// changeOwners applies the given changes of owner to the ring. It also assigns each lost replica
// slot whose rebuild is about to begin: unlike in an ordinary move, the new owner gets the slot
// before it has the data.
func (s *State) changeOwners(arrived []ring.Arrived) error {
	for _, m := range s.Active() {
		if m.Rebuild && !s.rebuilding(m) {
			arrived = append(arrived, arrival(m))
		}
	}
	if len(arrived) == 0 {
		return nil
	}
	next, err := s.Ring.WithArrivals(s.nextEpoch(), arrived)
	if err != nil {
		return replica.Errorf(replica.KindInvalid, "applying moves to the ring: %v", err)
	}
	s.Ring = next
	return nil
}

func (s *State) nextEpoch() ring.Epoch {
	e := s.Ring.Epoch()
	return ring.Epoch{Generation: max(1, e.Generation), Number: e.Number + 1}
}

// removeGone removes the members that are permanently lost and whose replica slots are all rebuilt.
func (s *State) removeGone() {
	for id, m := range s.Members {
		if m.Gone && !s.inRingOrMoves(id) {
			s.remove(id)
		}
	}
}

func (s *State) cancelMoves() error {
	before := s.Moves
	s.Moves = s.movesWithoutCancelled()
	if len(s.Moves) == len(before) {
		return replica.Errorf(replica.KindPrecondition, "no move in progress can be cancelled")
	}
	s.Revision++
	s.MovesTotal -= len(before) - len(s.Moves)
	for id, m := range s.Members {
		toIt := func(move replica.Move) bool { return move.To == id }
		switch {
		case m.Leaving && s.inRingOrMoves(id):
			m.Leaving = false // The member still has slots, so it stays.
			m.Dismissed = false
		case m.takesSlots() && !s.inRingOrMoves(id) && slices.ContainsFunc(before, toIt):
			m.Placed = false // The member was joining but got no slot. It can join again later.
		}
		s.Members[id] = m
	}
	return s.changeOwners(nil)
}

// movesWithoutCancelled returns what CancelMoves leaves of s.Moves: the rebuilds, and the moves
// that a rebuild of the same partition depends on.
func (s *State) movesWithoutCancelled() []replica.Move {
	// keepBelow maps a partition to a move number. All moves of the partition with lower numbers are
	// kept.
	keepBelow := make(map[ring.PartitionID]uint64)
	isNeeded := func(m replica.Move) bool { return m.Rebuild && (!m.Adds || s.rebuilding(m)) }
	for {
		out := s.runnableMoves(func(m replica.Move) bool { return isNeeded(m) || m.Number < keepBelow[m.Partition] })
		kept := make(map[uint64]bool)
		for _, m := range out {
			kept[m.Number] = true
		}
		complete := true
		for _, m := range s.Moves {
			if isNeeded(m) && !kept[m.Number] && m.Number > keepBelow[m.Partition] {
				keepBelow[m.Partition] = m.Number
				complete = false
			}
		}
		if complete {
			return out
		}
	}
}

// dropMovesOfGone drops the moves that can't finish because one of their members is permanently lost.
func (s *State) dropMovesOfGone() {
	gone := func(id ring.MemberID) bool { return s.Members[id].Gone }
	s.Moves = s.runnableMoves(func(m replica.Move) bool { return !gone(m.To) && (m.Rebuild || !gone(m.From)) })
}

// runnableMoves returns the moves that pass the given filter and can still run, in order. A move
// can't run if it depends on an earlier move of its partition, and that move is missing.
func (s *State) runnableMoves(keep func(replica.Move) bool) []replica.Move {
	at := s.owners()
	var out []replica.Move
	for _, m := range s.Moves {
		if keep(m) && (s.rebuilding(m) || s.canBegin(m, at[m.Partition])) {
			at[m.Partition] = ring.Assign(at[m.Partition], m.Slot, m.To)
			out = append(out, m)
		}
	}
	return out
}

// canBegin reports whether m can begin when its partition has the given owners.
func (s *State) canBegin(m replica.Move, owners []ring.MemberID) bool {
	switch {
	case m.Adds && m.Rebuild:
		return m.Slot < len(owners) && owners[m.Slot] == m.To
	case slices.Contains(owners, m.To):
		return false
	case m.Adds:
		return s.canAdd(m.Slot, owners) && owners[m.Slot-1] == m.From
	}
	return m.Slot < len(owners) && owners[m.Slot] == m.From
}

// checkMoves returns an error if an invariant of the moves does not hold.
func (s *State) checkMoves() error {
	if len(s.Moves) > 0 && !s.Ring.HasOwners() {
		return fmt.Errorf("cluster: the state has moves, but no owners")
	}
	if s.MovesTotal < len(s.Moves) {
		return fmt.Errorf("cluster: the state has %d moves, more than its total of %d", len(s.Moves), s.MovesTotal)
	}
	last := uint64(0)
	for _, m := range s.Moves {
		if m.Number <= last || m.Number > s.LastMove {
			return fmt.Errorf("cluster: the state's move numbers are out of order: %d follows %d, and the highest assigned is %d",
				m.Number, last, s.LastMove)
		}
		last = m.Number
		if int(m.Partition) >= s.Ring.Partitions() || m.Slot < 0 || m.Slot >= s.Ring.Replicas() {
			return fmt.Errorf("cluster: move %d refers to replica slot %d of partition %d, which does not exist",
				m.Number, m.Slot, m.Partition)
		}
		if to, ok := s.Members[m.To]; !ok || to.Gone {
			return fmt.Errorf("cluster: move %d is to %v, which is not a member", m.Number, m.To)
		}
	}
	if len(s.Moves) > 0 && len(s.runnableMoves(func(replica.Move) bool { return true })) != len(s.Moves) {
		return fmt.Errorf("cluster: the state has moves that can't be applied to the ring in their order")
	}
	return nil
}

// IsHandingOver reports whether a replica slot of partition p is being moved to another member. During the
// handover, the partition's owners may refuse requests for the duration of several disk syncs.
func (s *State) IsHandingOver(p ring.PartitionID) bool {
	return slices.ContainsFunc(s.Moves, func(m replica.Move) bool { return m.Partition == p && !m.Rebuild })
}
