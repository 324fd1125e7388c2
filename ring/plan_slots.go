package ring

import "slices"

// slots assigns the owners of each partition to its replica slots. Owners that stay keep their
// slot. New owners fill the remaining slots, so that each member is the first replica about as
// often as the second, and so on. The search for first replicas starts from the owners in s.first.
func (s *placementOptimizer) slots() [][]int {
	out := make([][]int, s.partitions)
	for p, was := range s.was {
		out[p] = slices.Repeat([]int{-1}, s.replicas)
		for slot, m := range was {
			if m >= 0 && s.has(p, m) {
				out[p][slot] = m
			}
		}
	}
	for slot := range s.replicas {
		b := newSlotBalancer(s, out, slot)
		b.begin(out, slot)
		b.balance()
		for p, m := range b.holder {
			out[p][slot] = m
		}
	}
	return out
}

// slotBalancer evens out the slots with one index (all second slots, for example) over the members.
// In each partition where that slot is free, it gives the slot to a new owner that has no slot
// there yet. It finds the assignment with the least sum of squared differences from even shares
// (semi-matching: Harvey, Ladner, Lovász, Tamir 2006).
type slotBalancer struct {
	*placementOptimizer
	holder []int   // by partition: the member that has the slot being balanced
	open   [][]int // by partition: the members that may get the slot; nil if its owner stays
	held   [][]int // by member: the partitions in which it holds the slot and may lose it
	over   []int   // by member: its surplus over an even share, scaled by the replication factor N (N*held - goal)
}

func newSlotBalancer(s *placementOptimizer, out [][]int, slot int) *slotBalancer {
	b := &slotBalancer{
		placementOptimizer: s,
		holder:             make([]int, len(out)),
		open:               make([][]int, len(out)),
		held:               make([][]int, len(s.goal)),
		over:               make([]int, len(s.goal)),
	}
	for m, n := range s.goal {
		b.over[m] = -n
	}
	for p, owners := range out {
		b.holder[p] = owners[slot]
		if b.holder[p] >= 0 {
			b.over[b.holder[p]] += s.replicas
			continue
		}
		for _, m := range s.owners[p] {
			if !slices.Contains(owners, m) {
				b.open[p] = append(b.open[p], m)
			}
		}
		slices.Sort(b.open[p])
	}
	return b
}

// begin makes the initial assignment: each free replica slot goes to the eligible member furthest below its
// share. Slot 0 goes to the member in b.first if possible.
func (b *slotBalancer) begin(out [][]int, slot int) {
	for p, open := range b.open {
		if open == nil {
			continue
		}
		best := open[0]
		for _, m := range open {
			if b.over[m] < b.over[best] {
				best = m
			}
		}
		if slot == 0 && slices.Contains(open, b.first[p]) {
			best = b.first[p]
		}
		b.hold(p, best)
	}
}

func (b *slotBalancer) hold(p, m int) {
	if h := b.holder[p]; h >= 0 {
		b.held[h] = without(b.held[h], p)
		b.over[h] -= b.replicas
	}
	b.holder[p] = m
	b.held[m] = append(b.held[m], p)
	b.over[m] += b.replicas
}

// balance passes replica slots between members as long as one member's surplus over its fair share
// exceeds another's by more than one slot. Each step reduces the sum of the squared surpluses, so
// the loop ends.
func (b *slotBalancer) balance() {
	for again := true; again; {
		again = false
		for m := range b.goal {
			for b.pass(m) {
				again = true
			}
		}
	}
}

// pass transfers one replica slot from m to another member, and reports whether it did. The
// transfer may go through a chain of members, each of which gains one slot and loses another. A
// breadth-first search finds these chains, and picks the recipient that is furthest below its fair
// share. Nothing is transferred unless m's surplus exceeds the recipient's by more than one slot.
func (b *slotBalancer) pass(m int) bool {
	via := make([]int, len(b.goal)) // by member: the partition in which the member gains a slot
	for i := range via {
		via[i] = -1
	}
	queue, best := []int{m}, m
	for len(queue) > 0 {
		from := queue[0]
		queue = queue[1:]
		for _, p := range b.held[from] {
			for _, to := range b.open[p] {
				if to == m || via[to] >= 0 {
					continue
				}
				via[to] = p
				queue = append(queue, to)
				if b.over[to] < b.over[best] {
					best = to
				}
			}
		}
	}
	if b.over[m]-b.over[best] <= b.replicas {
		return false
	}
	for best != m {
		p := via[best]
		from := b.holder[p]
		b.hold(p, best)
		best = from
	}
	return true
}

// orderSetsMax limits the states visited while searching for the best order of one partition's
// moves. It covers all subsets of ten moves. With more moves, the order may not be optimal.
const orderSetsMax = 1 << 10

// order returns the replica slots that change owner, given a partition's old and new owners. The
// slots are ordered so that the owners cover as many zones as possible after each move. width is
// the partition's current number of slots.
func (pr *placementProblem) order(was, next []int, width int) []int {
	var changes []int
	for slot, m := range next {
		if was[slot] != m {
			changes = append(changes, slot)
		}
	}
	for least := min(pr.cover(was), pr.cover(next)); least > 0; least-- {
		seen := make(map[int]bool)
		if out, ok := pr.orderFrom(slices.Clone(was), next, changes, width, least, 0, seen); ok {
			return out
		}
	}
	return changes
}

// orderFrom searches for an order of a partition's remaining moves in which its owners always cover
// a minimum number of zones (the parameter least). The bit set done holds the slots that have
// already moved, and the map seen holds the sets already visited.
func (pr *placementProblem) orderFrom(
	now, next, changes []int, width, least, done int, seen map[int]bool,
) ([]int, bool) {
	if seen[done] || len(seen) > orderSetsMax {
		return nil, false
	}
	seen[done] = true
	finished := true
	for _, slot := range changes {
		if done&(1<<slot) != 0 {
			continue
		}
		finished = false
		if slot >= width && slices.Contains(now[:slot], -1) {
			continue // an added slot copies its data from the lower slots, so they need owners first
		}
		before := now[slot]
		now[slot] = next[slot]
		if pr.cover(now) >= least {
			if rest, ok := pr.orderFrom(now, next, changes, width, least, done|1<<slot, seen); ok {
				return append([]int{slot}, rest...), true
			}
		}
		now[slot] = before
	}
	return nil, finished
}
