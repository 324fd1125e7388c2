package ring

import (
	"cmp"
	"fmt"
	"slices"
)

// slotShare is a number of replica slots, as the fraction num/den.
type slotShare struct{ num, den int }

// bounds returns the lowest and highest numbers of replica slots that differ from s by at most one. A
// member can own at most one slot of each partition.
func (s slotShare) bounds(partitions int) (lo, hi int) {
	return max(0, (s.num+s.den-1)/s.den-1), min(partitions, s.num/s.den+1)
}

// split computes each member's share of the replica slots. A share is proportional to the member's
// weight, but at most Q, the number of partitions. The excess goes to the others by weight
// (water-filling: Boyd and Vandenberghe, Convex Optimization, example 5.2).
//
// Zones add further bounds, in terms of Q, the number of partitions. If there are more zones than
// replicas, a partition has at most one owner in each zone, so a zone can hold at most Q slots.
// Otherwise a partition has an owner in every zone, so a zone has to hold at least Q slots.
//
// Any numbers of slots that keep these bounds can be placed. To see that, put all slots in a row,
// sorted by zone and member, and give the k-th slot to partition k mod Q (the wrap-around rule:
// McNaughton 1959, theorem 3.1). Then each member has at most one slot of a partition. Likewise, a
// zone with at most Q slots has at most one slot of each partition, and a zone with at least Q
// slots has at least one.
//
// The limits on zones may be impossible to meet if each member stays within one slot of its
// weighted share. Each zone that violates a limit then gets exactly one slot of every partition,
// and its members split those by weight. The other members share the rest.
func (pr *placementProblem) split() {
	total := pr.partitions * pr.replicas
	free := make([]int, len(pr.members))
	for i := range free {
		free[i] = i
	}
	pr.plain = make([]slotShare, len(free))
	pr.fillUp(pr.plain, free, total)
	pr.shares = slices.Clone(pr.plain)
	if pr.setTargets() {
		return
	}
	// Give each zone that violates its limit exactly one slot of every partition, and divide the rest
	// among the other zones again. Repeat until no zone violates its limit. The remaining shares only
	// ever grow, or only ever shrink, so a zone that was fixed needs no second look.
	for again := true; again; {
		again = false
		for z, s := range pr.zoneShares(free) {
			over := s.num - pr.partitions*s.den
			isWithinBound := over >= 0
			if pr.replicas < pr.zones {
				isWithinBound = over <= 0
			}
			if s.den == 0 || isWithinBound {
				continue
			}
			again = true
			pr.fillUp(pr.shares, pr.in(z), pr.partitions)
			total -= pr.partitions
			free = slices.DeleteFunc(free, func(m int) bool { return pr.zone[m] == z })
		}
		pr.fillUp(pr.shares, free, total)
	}
	pr.setTargets() // can't fail: the shares now respect the zone limits, so some rounding does too
}

// setTargets chooses how many replica slots each member gets, and stores the numbers in pr.target.
// Each number must differ from the member's share by at most one, and respect the limits on zones.
// setTargets reports whether such numbers exist. It begins with the smallest numbers, and adds each
// further slot to the member that is furthest below its share. This greedy method is optimal,
// because the bounds are on sets that are nested or disjoint (Federgruen and Groenevelt 1986).
func (pr *placementProblem) setTargets() bool {
	total := pr.partitions * pr.replicas
	least, most := 0, total // bounds for the slots of one zone
	if pr.replicas < pr.zones {
		most = pr.partitions
	} else {
		least = pr.partitions
	}
	pr.target = make([]int, len(pr.members))
	held := make([]int, pr.zones)
	for m, s := range pr.shares {
		lo, _ := s.bounds(pr.partitions)
		pr.target[m] = lo
		held[pr.zone[m]] += lo
		total -= lo
	}
	raise := func(may func(zone int) bool) bool {
		best, bestLack := -1, 0
		for m, s := range pr.shares {
			if _, hi := s.bounds(pr.partitions); pr.target[m] == hi || !may(pr.zone[m]) {
				continue
			}
			if lack := (s.num - pr.target[m]*s.den) << 20 / s.den; best < 0 || lack > bestLack {
				best, bestLack = m, lack
			}
		}
		if best < 0 {
			return false
		}
		pr.target[best]++
		held[pr.zone[best]]++
		total--
		return true
	}
	for z := range held {
		for held[z] < least {
			if !raise(func(zone int) bool { return zone == z }) {
				return false
			}
		}
		if held[z] > most {
			return false
		}
	}
	for total > 0 {
		if !raise(func(zone int) bool { return held[zone] < most }) {
			return false
		}
	}
	return total == 0
}

// in returns the members of zone z.
func (pr *placementProblem) in(z int) []int {
	var out []int
	for m := range pr.zone {
		if pr.zone[m] == z {
			out = append(out, m)
		}
	}
	return out
}

// fillUp splits the given number of replica slots among the given members by weight, and stores their
// shares in out. All shares have the same denominator.
func (pr *placementProblem) fillUp(out []slotShare, members []int, total int) {
	full := make([]bool, len(out))
	for {
		rest, weight := total, 0
		for _, m := range members {
			if full[m] {
				rest -= pr.partitions
			} else {
				weight += pr.members[m].Weight
			}
		}
		again := false
		for _, m := range members {
			switch w := pr.members[m].Weight; {
			case full[m]:
				out[m] = slotShare{pr.partitions * max(weight, 1), max(weight, 1)}
			case rest*w > pr.partitions*weight:
				full[m] = true
				again = true
			default:
				out[m] = slotShare{rest * w, weight}
			}
		}
		if !again {
			return
		}
	}
}

// zoneShares returns the sum of the members' shares in each zone. All shares have the same
// denominator. A zone without members has the zero share.
func (pr *placementProblem) zoneShares(members []int) []slotShare {
	out := make([]slotShare, pr.zones)
	for _, m := range members {
		s := &out[pr.zone[m]]
		s.num += pr.shares[m].num
		s.den = pr.shares[m].den
	}
	return out
}

// rounded rounds the shares to whole numbers whose sum is total, by the largest remainder. All
// shares have the same denominator.
func rounded(shares []slotShare, total int) []int {
	out, order := make([]int, len(shares)), make([]int, 0, len(shares))
	for i, s := range shares {
		out[i] = s.num / s.den
		total -= out[i]
		order = append(order, i)
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Compare(shares[b].num%shares[b].den, shares[a].num%shares[a].den)
	})
	for _, i := range order[:total] {
		out[i]++
	}
	return out
}

// notes returns a sentence for each member that does not get its share by weight because of zones.
func (pr *placementProblem) notes(load []int) []string {
	var out []string
	for m, s := range pr.plain {
		off := load[m]*s.den - s.num
		side := "more"
		if off < 0 {
			off, side = -off, "fewer"
		}
		if off > s.den {
			out = append(out,
				fmt.Sprintf("member %v, zone %q, gets %d slots, %.1f %s than its weight's share: the owners of a partition are to cover %d zones",
					pr.members[m].ID, pr.members[m].Zone, load[m], float64(off)/float64(s.den), side,
					min(pr.replicas, pr.zones)))
		}
	}
	return out
}
