package ring

import (
	"cmp"
	"slices"
)

const (
	// improveWork limits how many swaps of owners placementOptimizer.improve tries with three replicas;
	// it is scaled for other replication factors. That many swaps take a quarter of a second. The
	// result is about as good as without a limit, unless there are many members with many slots each.
	improveWork = 1 << 21
	// improveAttemptsMin is the minimum number of owner swaps tried for each replica slot. With
	// fewer, hardly any improvement is found.
	improveAttemptsMin = 32
)

// improve exchanges owners between two partitions as long as that makes the placement better
// without additional moves. It exchanges a new owner x of p and an owner y of q. If y was going to
// stay in q, the exchange must let another present owner stay, so that the number of moves is the
// same. The number of replica slots of each member does not change. This is a local search by 2-exchange
// (Papadimitriou and Steiglitz, Combinatorial Optimization, chapter 19).
//
// A placement is better if each member is closer to its fair share of first replica slots. In a
// tie, the better placement spreads shared partitions more evenly: the number of partitions that
// two members share should be proportional to their numbers of slots. The deviation is measured as
// a sum of squares.
func (s *placementOptimizer) improve() {
	if s.replicas == 1 || len(s.goal) == s.replicas {
		return // swaps can't help: any two members share either no partition or all of them
	}
	fresh := 0
	for p, owners := range s.owners {
		for _, m := range owners {
			if s.isNew(p, m) {
				fresh++
			}
		}
	}
	if fresh == 0 {
		return
	}
	work := improveWork * 3 / s.replicas
	attempts := max(improveAttemptsMin, work/fresh/2)
	for better := true; better; {
		better = false
		for p := range s.owners {
			for _, x := range slices.Clone(s.owners[p]) {
				if !s.isNew(p, x) || !s.has(p, x) {
					continue
				}
				work -= len(s.goal) + attempts
				if work < 0 {
					return
				}
				if s.exchange(p, x, attempts) {
					better = true
				}
			}
		}
	}
}

// exchange swaps x, an owner of p, with an owner of another partition. It makes the best swap that
// it finds, and reports whether it found an improvement. It tries about the given number of swaps,
// with at least two of the members that suit p best.
func (s *placementOptimizer) exchange(p, x, attempts int) bool {
	type candidate struct{ member, gain int }
	var candidates []candidate
	for y := range s.goal {
		if !s.has(p, y) && s.swaps(p, x, y) {
			candidates = append(candidates, candidate{y, s.change(p, x, y)})
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.gain, b.gain), cmp.Compare(a.member, b.member))
	})
	tries := min(len(candidates), max(2, attempts*len(s.goal)/(s.partitions*s.replicas)))
	best := -1
	bestGain := 0
	with := -1
	for _, c := range candidates[:tries] {
		y := c.member
		at := s.at[y]
		for i := range min(len(at), attempts/tries) {
			q := at[(i+p)%len(at)]
			if s.has(q, x) || s.moves(p, x, y)+s.moves(q, y, x) != 0 || !s.swaps(q, y, x) {
				continue
			}
			if gain := c.gain + s.change(q, y, x); gain < bestGain {
				best = q
				bestGain = gain
				with = y
			}
		}
	}
	if best < 0 {
		return false
	}
	// Recompute the gain: if the two partitions have owners in common, the first half of the swap
	// changes the value of the second.
	gain := s.change(p, x, with)
	s.replace(p, x, with)
	gain += s.change(best, with, x)
	if gain >= 0 {
		s.replace(p, with, x)
		return false
	}
	s.replace(best, with, x)
	return true
}

// moves returns how many additional moves are needed if the member "in" replaces the member "out"
// as an owner of p.
func (s *placementOptimizer) moves(p, out, in int) int {
	n := 0
	if s.isNew(p, in) {
		n++
	}
	if s.isNew(p, out) {
		n--
	}
	return n
}

// change returns the increase in the placement's cost if the member "in" replaces the member "out"
// as an owner of partition p.
func (s *placementOptimizer) change(p, out, in int) int {
	m := len(s.goal)
	c := 0
	for _, o := range s.owners[p] {
		if o != out {
			c += s.rate[o*m+in]*(2*s.shared[o*m+in]+1) - s.rate[o*m+out]*(2*s.shared[o*m+out]-1)
		}
	}
	if from, to := s.first[p], s.firstAfter(p, out, in); from != to {
		c += s.firstCost(to, s.firsts[to]+1) - s.firstCost(to, s.firsts[to])
		c += s.firstCost(from, s.firsts[from]-1) - s.firstCost(from, s.firsts[from])
	}
	return c
}

// firstCost returns the cost of member m being the first owner of n partitions. It is 0 if n is m's
// rounded share. Otherwise it grows with the square of the difference, and always outweighs what a
// swap can gain by spreading shared partitions.
func (s *placementOptimizer) firstCost(m, n int) int {
	lo := s.goal[m] / s.replicas
	hi := (s.goal[m] + s.replicas - 1) / s.replicas
	off := max(lo-n, n-hi, 0)
	mean := s.partitions * s.replicas * s.replicas / (len(s.goal) * len(s.goal))
	return off * off * unit * 8 * s.replicas * (mean + 2)
}

// firstAfter returns which owner has the first replica slot of partition p after the member "in" has
// replaced the member "out".
func (s *placementOptimizer) firstAfter(p, out, in int) int {
	if in == s.was[p][0] {
		return in
	}
	if s.first[p] != out {
		return s.first[p]
	}
	if !s.isNew(p, in) {
		return s.bestFirstOwner(p, s.owners[p], out)
	}
	m := s.bestFirstOwner(p, s.owners[p], out)
	if m >= 0 && s.firsts[m]*s.replicas-s.goal[m] < s.firsts[in]*s.replicas-s.goal[in] {
		return m
	}
	return in
}

func (s *placementOptimizer) replace(p, out, in int) {
	first := s.firstAfter(p, out, in)
	s.firsts[s.first[p]]--
	s.firsts[first]++
	s.first[p] = first
	s.take(p, out)
	s.give(p, in)
}
