package ring

// augment fills one replica slot of partition p along a shortest augmenting path, which may
// reassign other slots. It reports whether there was a path.
func (n *flowNetwork) augment(p int) bool {
	at := n.search(p)
	if at < 0 {
		return false
	}
	// Choose the partition for every step of the path before changing any owner.
	type step struct{ partition, out, in int }
	var steps []step
	for at != start {
		from := n.via[at]
		switch from {
		case start:
			steps = append(steps, step{p, start, at})
		case len(n.load): // the pool node: the right to a slot above the minimum passes to the previous member on the path
			from = n.via[from]
		default:
			steps = append(steps, step{n.choose(from, at), from, at})
		}
		at = from
	}
	for _, s := range steps {
		n.count(s.partition, -1)
		if s.out != start {
			n.remove(s.partition, s.out)
		}
		n.add(s.partition, s.in)
		n.count(s.partition, 1)
	}
	return true
}

// search finds the shortest paths from p to all members. Since arcs may have negative costs, it
// uses the algorithm of Bellman and Ford with a queue (Ahuja, Magnanti, Orlin, section 5.4). It
// returns the nearest member with spare capacity, or -1 if there is none. Among several, it picks
// the member furthest below its target.
func (n *flowNetwork) search(p int) int {
	pool := len(n.load)
	queue, queued := make([]int, 0, pool+1), make([]bool, pool+1)
	for i := range n.dist {
		n.dist[i] = infinite
	}
	relax := func(from, to, dist int) {
		if dist < n.dist[to] {
			n.dist[to] = dist
			n.via[to] = from
			if !queued[to] {
				queue = append(queue, to)
				queued[to] = true
			}
		}
	}
	for m := range n.load {
		if n.takes(p, m) && n.may(p, m) {
			relax(start, m, n.cost(p, m)*perCost+1)
		}
	}
	for len(queue) > 0 {
		at := queue[0]
		queue = queue[1:]
		queued[at] = false
		if at == pool {
			for m, load := range n.load {
				if load > n.lo[m] {
					relax(pool, m, n.dist[pool]+1)
				}
			}
			continue
		}
		if n.load[at] >= n.lo[at] && n.load[at] < n.hi[at] && n.pool == 0 {
			relax(at, pool, n.dist[at]+1)
		}
		for to, cost := range n.best[at*pool : (at+1)*pool] {
			if cost != noArc {
				relax(at, to, n.dist[at]+int(cost)*perCost+1)
			}
		}
	}
	end := -1
	for m := range n.load {
		if !n.hasCapacity(m) || n.dist[m] == infinite {
			continue
		}
		if end < 0 || n.dist[m] < n.dist[end] {
			end = m
			continue
		}
		lacksMore := n.target[m]-n.load[m] > n.target[end]-n.load[end]
		if n.dist[m] == n.dist[end] && lacksMore {
			end = m
		}
	}
	return end
}

// choose returns a partition in which the member "from" can pass its replica slot to the member
// "to" at the least cost. Among several, it takes the partition whose owners share the fewest
// partitions with "to".
func (n *flowNetwork) choose(from, to int) int {
	cost := int(n.best[from*len(n.load)+to])
	best, bestShared := -1, 0
	for _, p := range n.at[from] {
		if n.has(p, to) || !n.may(p, from) || !n.may(p, to) ||
			n.cost(p, to)-n.cost(p, from) != cost || !n.swaps(p, from, to) {
			continue
		}
		shared := 0
		for _, o := range n.owners[p] {
			shared += n.shared[to*len(n.load)+o]
		}
		if best < 0 || shared < bestShared {
			best, bestShared = p, shared
		}
	}
	return best
}
