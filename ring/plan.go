package ring

import (
	"errors"
	"fmt"
	"slices"
)

// WeightMax is the highest weight of a member. The limit lets each member's share of the replica slots be
// computed exactly in 64 bits.
const WeightMax = 1 << 20

// Member describes a member to which Plan may assign partition replicas (slots).
type Member struct {
	ID MemberID
	// Zone names a failure domain, such as a rack. All members without a zone are in one zone.
	Zone string
	// Weight says how many replica slots the member gets in relation to others. It is from 1 to WeightMax.
	Weight int
}

// Move is the transfer of a slot, one replica of a partition, to another member. From is zero if
// the slot had no owner.
type Move struct {
	Partition PartitionID
	Slot      int
	From, To  MemberID
}

// Placement is the result of Plan.
type Placement struct {
	// Slots lists the N owners of each partition, in the form that Ring.WithSlots expects.
	Slots [][]MemberID
	// Moves lists the changes from the current ring to Slots, sorted by partition. If the moves of one
	// partition are made in this order, its owners are distinct at all times. Where possible, the order
	// also keeps the owners spread over zones: they never cover fewer zones than before the first move
	// or after the last, whichever is less. A newly added slot is filled only after all lower slots are
	// owned by members of the plan.
	Moves []Move
	// Least is the minimum number of moves of any placement that satisfies the rules of Plan. It equals
	// len(Moves).
	Least int
	// ZonesBefore and ZonesAfter are the smallest number of zones that the owners of a partition
	// cover, before and after the moves. Owners that are not among the members of the plan don't
	// count.
	ZonesBefore, ZonesAfter int
	// Notes has a sentence for each member that could not get its weighted share of the replica
	// slots because of zones.
	Notes []string
}

// Plan distributes the replica slots of r over members. The same ring and the same members, in any order,
// always give the same placement. Plan follows these rules, in order of priority:
//
//  1. The N owners of a partition are distinct members.
//  2. They cover min(N, zones) zones.
//  3. The number of a member's slots differs by at most one from its share by weight, which is at
//     most Q. If rule 2 makes this impossible, it differs by at most one from the share that is
//     left, and a note says so.
//  4. As few slots move as the rules above allow. An owner that stays in a partition keeps its slot.
//  5. First slots are spread evenly. So are the partitions that a member shares with each other
//     member, so that the work of a failed member falls on all others.
//
// For rules 1 to 4, a min-cost flow finds the replica slots that keep their owners (flowNetwork).
// The other slots go to the members that suit rule 5 best (placementOptimizer.fill). If possible,
// each partition's first slot goes to the member that the consistent hashing library proposes.
// Finally, placementOptimizer.improve swaps owners between partitions where that improves the
// result without a further move.
func Plan(r *Ring, members []Member) (Placement, error) {
	members = slices.SortedFunc(slices.Values(members), func(a, b Member) int { return a.ID.Compare(b.ID) })
	if err := checkMembers(members, r.Replicas()); err != nil {
		return Placement{}, err
	}
	pr := newPlacementProblem(r, members)
	stays, err := pr.stays(r.HasOwners())
	if err != nil {
		return Placement{}, err
	}
	s := newPlacementOptimizer(stays.assignment, stays.goal)
	s.fill()
	if err := s.repair(); err != nil {
		return Placement{}, err
	}
	s.improve()
	slots := s.slots()
	out := pr.placement(r, slots)
	out.Least = stays.least
	out.Notes = pr.notes(s.load)
	if err := pr.check(s.assignment, out); err != nil {
		return Placement{}, err
	}
	return out, nil
}

func checkMembers(members []Member, replicas int) error {
	for i, m := range members {
		if m.ID.IsZero() {
			return errors.New("a member has no id")
		}
		if i > 0 && members[i-1].ID == m.ID {
			return fmt.Errorf("member %v is named twice", m.ID)
		}
		if m.Weight < 1 {
			return fmt.Errorf("member %v has weight %d: use 1 or more", m.ID, m.Weight)
		}
		if m.Weight > WeightMax {
			return fmt.Errorf("member %v has weight %d: use %d or less", m.ID, m.Weight, WeightMax)
		}
	}
	if len(members) < replicas {
		return fmt.Errorf("there are %d members, and each partition needs %d: %d more have to join",
			len(members), replicas, replicas-len(members))
	}
	return nil
}

// placement returns slots as a Placement, with the moves that lead there from r.
func (pr *placementProblem) placement(r *Ring, slots [][]int) Placement {
	out := Placement{Slots: make([][]MemberID, len(slots)), ZonesBefore: pr.replicas, ZonesAfter: pr.replicas}
	for p, owners := range slots {
		out.Slots[p] = make([]MemberID, len(owners))
		for slot, m := range owners {
			out.Slots[p][slot] = pr.members[m].ID
		}
		now := r.Owners(PartitionID(p))
		for _, slot := range pr.order(pr.was[p], owners, len(now)) {
			var from MemberID
			if slot < len(now) {
				from = now[slot]
			}
			out.Moves = append(out.Moves, Move{PartitionID(p), slot, from, out.Slots[p][slot]})
		}
		out.ZonesBefore = min(out.ZonesBefore, pr.cover(pr.was[p]))
		out.ZonesAfter = min(out.ZonesAfter, pr.cover(owners))
	}
	return out
}

// check returns an error if the placement breaks a rule of Plan, which would be a mistake of the planner.
func (pr *placementProblem) check(a *assignment, out Placement) error {
	for p, owners := range a.owners {
		if len(owners) != pr.replicas || pr.crowded(owners) > pr.spare {
			return fmt.Errorf("ring: invalid plan: partition %d has %d owners in %d zones: either the number of owners is wrong, or they cover too few zones",
				p, len(owners), pr.cover(owners))
		}
	}
	for m, s := range pr.shares {
		if lo, hi := s.bounds(pr.partitions); a.load[m] < lo || a.load[m] > hi {
			return fmt.Errorf("ring: planned %d slots for member %v, but its fair share is %d to %d",
				a.load[m], pr.members[m].ID, lo, hi)
		}
	}
	if len(out.Moves) != out.Least {
		return fmt.Errorf("ring: invalid plan: it has %d moves, but the computed minimum is %d", len(out.Moves), out.Least)
	}
	return nil
}
