package state

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// CommitPlan carries out the staged changes and a plan, which assigns replica slots to members. It
// is refused if the ring or the revision has changed since the plan was made.
type CommitPlan struct {
	Epoch    ring.Epoch `json:"epoch"`
	Revision uint64     `json:"revision,omitempty"`
	// Slots lists the owners of each partition. Only the first commit sets it.
	Slots [][]ring.MemberID `json:"slots,omitempty"`
	// Moves lists the replica slots that change owner. It is used by every commit but the first. The
	// moves of one partition run in this order.
	Moves []PlannedMove `json:"moves,omitempty"`
	// AcceptDataLoss allows a replica slot to be rebuilt although the owners that are left may lack
	// acknowledged writes.
	AcceptDataLoss bool `json:"accept_data_loss,omitempty"`
}

// PlannedMove is the persisted form of ring.Move.
type PlannedMove struct {
	Partition ring.PartitionID `json:"partition"`
	Slot      int              `json:"slot"`
	From      ring.MemberID    `json:"from"`
	To        ring.MemberID    `json:"to"`
}

// Planned returns the state as it will be once the staged changes are made and all moves have
// finished. The next plan is made from it.
func (s *State) Planned() (*State, error) {
	next := s.clone()
	next.applyStaged()
	if err := next.raiseReplicas(); err != nil {
		return nil, err
	}
	if !next.Ring.HasOwners() {
		return next, nil
	}
	next.dropMovesOfGone()
	r, err := next.Ring.WithSlots(next.nextEpoch(), next.Target())
	if err != nil {
		return nil, err
	}
	next.Ring = r
	next.Moves = nil
	return next, nil
}

// Candidates returns the members that a plan may give replica slots to.
func (s *State) Candidates() []ring.Member {
	var out []ring.Member
	for _, m := range s.placed() {
		out = append(out, ring.Member{ID: m.ID, Zone: m.Zone, Weight: m.Weight})
	}
	return out
}

// CommitOf returns the command that commits p. The caller must have computed p from the state that
// s.Planned returns.
func (s *State) CommitOf(p ring.Placement, acceptDataLoss bool) CommitPlan {
	c := CommitPlan{Epoch: s.Ring.Epoch(), Revision: s.Revision, AcceptDataLoss: acceptDataLoss}
	if !s.Ring.HasOwners() {
		c.Slots = p.Slots
		return c
	}
	for _, m := range p.Moves {
		c.Moves = append(c.Moves, PlannedMove(m))
	}
	return c
}

func (s *State) commitPlan(c CommitPlan) error {
	if c.Epoch != s.Ring.Epoch() || c.Revision != s.Revision {
		return replica.Errorf(replica.KindAborted,
			"members or their slots have changed since the plan was made (ring %v and revision %d then, %v and %d now): plan again",
			c.Epoch, c.Revision, s.Ring.Epoch(), s.Revision)
	}
	if c.Slots != nil && s.Ring.HasOwners() {
		return replica.Errorf(replica.KindPrecondition,
			"the partitions have owners: only the first plan can assign slots, and later plans must move them")
	}
	s.applyStaged()
	if err := s.raiseReplicas(); err != nil {
		return err
	}
	s.Revision++
	if !s.Ring.HasOwners() {
		return s.firstCommit(c)
	}
	before := len(s.Moves)
	s.dropMovesOfGone()
	if err := s.addMoves(c.Moves); err != nil {
		return err
	}
	s.MovesTotal += len(s.Moves) - before
	if err := s.checkSources(c.AcceptDataLoss); err != nil {
		return err
	}
	damaged := slices.DeleteFunc(s.SharedTypes(), func(name string) bool {
		return !s.mayLoseWrites(s.BucketTypes[name].N)
	})
	if err := s.changeOwners(nil); err != nil {
		return err
	}
	s.removeGone()
	return s.noteLossIfAble(damaged)
}

// firstCommit applies the cluster's first plan, which gives every replica slot its initial owner.
func (s *State) firstCommit(c CommitPlan) error {
	next, err := s.Ring.WithSlots(s.nextEpoch(), c.Slots)
	if err != nil {
		return replica.Errorf(replica.KindInvalid, "applying the plan: %v", err)
	}
	for _, id := range next.Members() {
		if m, ok := s.Members[id]; !ok || !m.Placed {
			return replica.Errorf(replica.KindInvalid, "the plan gives slots to %v, which is not a storage member", id)
		}
	}
	s.Ring = next
	s.removeGone()
	return nil
}

// addMoves appends the moves of a plan to s.Moves.
func (s *State) addMoves(moves []PlannedMove) error {
	target := s.Target()
	for _, move := range moves {
		p := int(move.Partition)
		isNew := p < len(target) && move.From.IsZero() && s.canAdd(move.Slot, target[p])
		if !isNew && (p >= len(target) || move.Slot < 0 || move.Slot >= len(target[p]) ||
			target[p][move.Slot] != move.From) {
			return replica.Errorf(replica.KindInvalid,
				"the plan moves slot %d of partition %d from %v, which does not own it",
				move.Slot, move.Partition, move.From)
		}
		if to, ok := s.Members[move.To]; !ok || !to.takesSlots() || slices.Contains(target[p], move.To) {
			return replica.Errorf(replica.KindInvalid,
				"the plan moves slot %d of partition %d to %v, which can't take it: the member is not eligible for slots, or already owns that partition", move.Slot, move.Partition, move.To)
		}
		m := replica.Move{Partition: move.Partition, Slot: move.Slot, From: move.From, To: move.To}
		if s.Members[move.From].Gone {
			m.Rebuild = true
			m.Sources = replica.AllSources
		}
		if isNew {
			s.addSlot(move.Partition, target[p], move.To)
		} else {
			s.appendMove(m)
		}
		target[p] = ring.Assign(target[p], move.Slot, move.To)
	}
	for p, owners := range target {
		for _, id := range owners {
			if m := s.Members[id]; m.Gone || m.Leaving {
				return replica.Errorf(replica.KindInvalid,
					"the plan leaves partition %d with %s, which is leaving or was removed", p, m.Name)
			}
		}
	}
	return nil
}

// appendMove gives m the next number, and appends it to s.Moves.
func (s *State) appendMove(m replica.Move) {
	s.LastMove++
	m.Number = s.LastMove
	s.Moves = append(s.Moves, m)
}

// CheckOwners returns an error of KindUnavailable if the partitions have no owners yet, because no plan was
// committed. Nothing can be stored until then. The error says what an operator has to do.
func (s *State) CheckOwners() error {
	if s.Ring.HasOwners() {
		return nil
	}
	members := 0
	for _, m := range s.Members {
		if m.Role == RoleStorage {
			members++
		}
	}
	todo := ""
	if n := s.Ring.Replicas(); members < n {
		todo = fmt.Sprintf("start storage members until there are %d (there are %d), then ", n, members)
	}
	e := replica.ReasonNoOwners.Errorf("nothing can be stored yet, as the partitions have no owners: %scommit the first plan", todo)
	e.Lasting = true
	return e
}
