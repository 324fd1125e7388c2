package ring

import "slices"

// slots assigns the owners of each partition to slots. Owners that stay keep their slot. New owners get the remaining
// slots, in such a way that each member's slots are spread evenly over first slots, second slots, and so on. For
// first slots, the search starts from the owners in s.first.
func (s *spread) slots() [][]int {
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
		e := newEvening(s, out, slot)
		e.begin(out, slot)
		e.even()
		for p, m := range e.holder {
			out[p][slot] = m
		}
	}
	return out
}

// evening evens out the slots with one index (all second slots, for example) over the members. In each partition
// where that slot is free, it gives the slot to a new owner that has no slot there yet. It finds the assignment with
// the least sum of squared differences from even shares (semi-matching: Harvey, Ladner, Lovász, Tamir 2006).
type evening struct {
	*spread
	holder []int   // by partition
	open   [][]int // by partition: the members that may get the slot; nil if its owner stays
	held   [][]int // by member: the partitions in which it holds the slot and may lose it
	over   []int   // by member: N times the slots that it holds, minus its goal
}

func newEvening(s *spread, out [][]int, slot int) *evening {
	e := &evening{spread: s, holder: make([]int, len(out)), open: make([][]int, len(out)), held: make([][]int, len(s.goal)), over: make([]int, len(s.goal))}
	for m, n := range s.goal {
		e.over[m] = -n
	}
	for p, owners := range out {
		e.holder[p] = owners[slot]
		if e.holder[p] >= 0 {
			e.over[e.holder[p]] += s.replicas
			continue
		}
		for _, m := range s.owners[p] {
			if !slices.Contains(owners, m) {
				e.open[p] = append(e.open[p], m)
			}
		}
		slices.Sort(e.open[p])
	}
	return e
}

// begin gives each slot to the member that lacks slots most. First slots go to s.first if possible.
func (e *evening) begin(out [][]int, slot int) {
	for p, open := range e.open {
		if open == nil {
			continue
		}
		best := open[0]
		for _, m := range open {
			if e.over[m] < e.over[best] {
				best = m
			}
		}
		if slot == 0 && slices.Contains(open, e.first[p]) {
			best = e.first[p]
		}
		e.hold(p, best)
	}
}

func (e *evening) hold(p, m int) {
	if h := e.holder[p]; h >= 0 {
		e.held[h] = without(e.held[h], p)
		e.over[h] -= e.replicas
	}
	e.holder[p] = m
	e.held[m] = append(e.held[m], p)
	e.over[m] += e.replicas
}

// even passes slots from one member to another as long as the two differ by more than one slot, measured against
// their shares. Each step lessens the sum of squares.
func (e *evening) even() {
	for again := true; again; {
		again = false
		for m := range e.goal {
			for e.pass(m) {
				again = true
			}
		}
	}
}

// pass takes a slot from m and gives a slot to the reachable member that is furthest below its share. It does so only
// if the two differ by more than one slot, and reports whether it did. The transfer may go through a chain of
// members, each of which gains one slot and loses another. A breadth-first search finds the chain.
func (e *evening) pass(m int) bool {
	via := make([]int, len(e.goal)) // by member: the partition in which the member gains a slot
	for i := range via {
		via[i] = -1
	}
	queue, best := []int{m}, m
	for len(queue) > 0 {
		from := queue[0]
		queue = queue[1:]
		for _, p := range e.held[from] {
			for _, to := range e.open[p] {
				if to == m || via[to] >= 0 {
					continue
				}
				via[to] = p
				queue = append(queue, to)
				if e.over[to] < e.over[best] {
					best = to
				}
			}
		}
	}
	if e.over[m]-e.over[best] <= e.replicas {
		return false
	}
	for best != m {
		p := via[best]
		from := e.holder[p]
		e.hold(p, best)
		best = from
	}
	return true
}

// orderSetsMax bounds the search for the best order of changes. It is enough for all sets of ten changes. With
// more changes, the order may not be the best.
const orderSetsMax = 1 << 10

// order returns the slots of a partition whose owner changes. If they change one after the other in this order,
// the owners cover as many zones as possible at any time. Width is the number of slots that the partition has now.
func (pr *problem) order(was, next []int, width int) []int {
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

// orderFrom searches for an order of the changes that are not in done. In that order, the number of zones that the
// owners cover must never fall below least. Done is a set of slots, as bits. Seen has the sets that the search has
// visited.
func (pr *problem) orderFrom(now, next, changes []int, width, least, done int, seen map[int]bool) ([]int, bool) {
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
			continue // a new slot gets its data from the slots before it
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
