package ring

// unit stands for 1 in fixed-point numbers. Floating point could give different placements on different
// machines.
const unit = 1 << 12

// placementOptimizer completes a placement and improves it, without additional moves.
type placementOptimizer struct {
	*assignment
	goal []int // by member: the number of slots that it should end up with
	// rate[a*M+b] is the fixed-point cost of members a and b owning the same partition, where M is the
	// number of members. It is lower for members with many replica slots, which should share more
	// partitions.
	rate []int
	// first[p] is the owner of replica slot 0 of partition p: the current owner if it keeps the slot,
	// or else a new one.
	first  []int
	firsts []int // by member: the number of partitions in which it owns slot 0
}

func newPlacementOptimizer(a *assignment, goal []int) *placementOptimizer {
	m := len(goal)
	s := &placementOptimizer{
		assignment: a,
		goal:       goal,
		rate:       make([]int, m*m),
		first:      make([]int, a.partitions),
		firsts:     make([]int, m),
	}
	mean := max(1, a.partitions*a.replicas/m)
	for i := range goal {
		for j := range goal {
			s.rate[i*m+j] = unit * mean * mean / (max(1, goal[i]) * max(1, goal[j]))
		}
	}
	for p, was := range a.was {
		s.first[p] = -1
		if was[0] >= 0 && a.has(p, was[0]) {
			s.first[p] = was[0]
			s.firsts[was[0]]++
		}
	}
	return s
}

// fill assigns as many unowned replica slots as it can. Slot 0 of each partition goes to the member
// that consistent hashing proposes, if that member's share allows, or else to the member furthest
// below its share of such slots. The other slots are assigned in rounds, one slot per partition in
// each round, to the member that bestOwner returns.
func (s *placementOptimizer) fill() {
	proposed := propose(s.members, s.partitions)
	left := s.firstsLeft()
	for p, m := range proposed {
		if s.first[p] < 0 && left[m] > 0 && s.wants(p, m) {
			left[m]--
			s.giveFirst(p, m)
		}
	}
	for p := range s.first {
		if s.first[p] >= 0 {
			continue
		}
		best := -1
		for m := range left {
			if left[m] > 0 && (best < 0 || left[m] > left[best]) && s.wants(p, m) {
				best = m
			}
		}
		if best >= 0 {
			left[best]--
			s.giveFirst(p, best)
		}
	}
	for range s.replicas {
		for p := range s.owners {
			if len(s.owners[p]) == s.replicas {
				continue
			}
			if m := s.bestOwner(p); m >= 0 {
				s.give(p, m)
			}
		}
	}
}

func (s *placementOptimizer) giveFirst(p, m int) {
	s.give(p, m)
	s.first[p] = m
	s.firsts[m]++
}

// firstsLeft returns, for each member, how many more partitions should have it as their first
// owner.
func (s *placementOptimizer) firstsLeft() []int {
	shares := make([]slotShare, len(s.goal))
	for m, n := range s.goal {
		shares[m] = slotShare{n, s.replicas}
	}
	left := rounded(shares, s.partitions)
	for m := range left {
		left[m] -= s.firsts[m]
	}
	return left
}

// wants reports whether member m needs more replica slots and may become a new owner of partition p. A
// member that gives up its slot of p does not get it back.
func (s *placementOptimizer) wants(p, m int) bool {
	return s.load[m] < s.goal[m] && s.isNew(p, m) && s.takes(p, m)
}

// bestOwner returns the best member to add as an owner of partition p, or -1 if there is none. It
// prefers members that share few partitions with p's other owners and are far below their target
// number of replica slots.
func (s *placementOptimizer) bestOwner(p int) int {
	m := len(s.goal)
	best, bestCost := -1, 0
	for i := range m {
		if !s.wants(p, i) {
			continue
		}
		cost := -unit * (s.goal[i] - s.load[i]) * s.partitions * s.replicas * s.replicas / (s.goal[i] * m * m)
		for _, o := range s.owners[p] {
			cost += s.rate[o*m+i] * s.shared[o*m+i]
		}
		if best < 0 || cost < bestCost {
			best, bestCost = i, cost
		}
	}
	return best
}

// repair assigns the replica slots that s.fill left open. A slot is left open if every member with
// spare capacity already owns the partition, or is in a wrong zone. To fill such a slot, repair
// reassigns slots of other partitions among new owners. This is always possible, since the flow
// network has already found a placement with the same goals, in which the same slots keep their
// owners.
func (s *placementOptimizer) repair() error {
	n := newFlowNetwork(s.assignment, s.goal, s.goal)
	n.fixed = true
	if err := n.complete(); err != nil {
		return err
	}
	clear(s.firsts)
	for p, owners := range s.owners {
		if m := s.first[p]; m < 0 || !s.has(p, m) {
			s.first[p] = s.bestFirstOwner(p, owners, start)
		}
		s.firsts[s.first[p]]++
	}
	return nil
}

// bestFirstOwner chooses which of owners, except the member other, gets replica slot 0 of partition
// p. It prefers the slot's current owner. Otherwise it takes the new owner that is furthest below
// its fair share of all partitions' first slots.
func (s *placementOptimizer) bestFirstOwner(p int, owners []int, other int) int {
	best := -1
	for _, m := range owners {
		switch {
		case m == other:
		case m == s.was[p][0]:
			return m
		case s.isNew(p, m) && (best < 0 || s.firsts[m]*s.replicas-s.goal[m] < s.firsts[best]*s.replicas-s.goal[best]):
			best = m
		}
	}
	return best
}
