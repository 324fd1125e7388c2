package moves_test

import (
	"errors"
	"fmt"
	"strings"
)

// found is the result of an exploration.
type found struct {
	states, depth int
	violation     error
}

// explore visits every state within deepest steps, breadth first, and stops at the first violation. If deepest is 0,
// it visits all states. It then also checks that each state can reach one that is done, without optional steps.
func (r *run) explore(deepest int) found {
	type node struct {
		from int32
		step uint8 // the index among the steps of the state before
	}
	first := r.start()
	known := map[state]int32{first: 0}
	nodes := []node{{from: -1}}
	frontier := []state{first}
	var edges [][2]int32 // the steps that are not optional
	var done []int32
	way := func(i int32) []string {
		var path []uint8
		for ; nodes[i].from >= 0; i = nodes[i].from {
			path = append(path, nodes[i].step)
		}
		var out []string
		s := first
		for j := len(path) - 1; j >= 0; j-- {
			n := uint8(0)
			var next state
			r.steps(&s, func(w label, to *state) {
				if n == path[j] {
					next = *to
					out = append(out, w.String())
				}
				n++
			})
			s = next
		}
		return out
	}
	fail := func(depth int, i int32, err error) found {
		return found{len(nodes), depth, fmt.Errorf("%w, after\n    %s", err, strings.Join(way(i), "\n    "))}
	}
	depth := 0
	for ; len(frontier) > 0 && (deepest == 0 || depth <= deepest); depth++ {
		var next []state
		for f := range frontier {
			s := &frontier[f]
			at := known[*s]
			if err := r.check(s); err != nil {
				return fail(depth, at, err)
			}
			if deepest == 0 && r.done(s) {
				done = append(done, at)
			}
			n := uint8(0)
			r.steps(s, func(w label, to *state) {
				i, ok := known[*to]
				if !ok {
					i = int32(len(nodes))
					known[*to] = i
					nodes = append(nodes, node{at, n})
					next = append(next, *to)
				}
				if deepest == 0 && !w.isOptional() {
					edges = append(edges, [2]int32{at, i})
				}
				n++
			})
		}
		frontier = next
	}
	if deepest == 0 {
		if i := stuck(len(nodes), edges, done); i >= 0 {
			return fail(depth, i, errors.New("whatever happens, the slot is not served any more"))
		}
	}
	return found{len(nodes), depth - 1, nil}
}

// stuck returns the first of n states from which no path leads to a state in done, or -1 if there is none.
func stuck(n int, edges [][2]int32, done []int32) int32 {
	starts := make([]int32, n+1)
	for _, e := range edges {
		starts[e[1]+1]++
	}
	for i := range n {
		starts[i+1] += starts[i]
	}
	into := make([]int32, len(edges))
	fill := append([]int32(nil), starts...)
	for _, e := range edges {
		into[fill[e[1]]] = e[0]
		fill[e[1]]++
	}
	ok := make([]bool, n)
	for _, i := range done {
		ok[i] = true
	}
	for len(done) > 0 {
		i := done[len(done)-1]
		done = done[:len(done)-1]
		for _, from := range into[starts[i]:starts[i+1]] {
			if !ok[from] {
				ok[from] = true
				done = append(done, from)
			}
		}
	}
	for i := range ok {
		if !ok[i] {
			return int32(i)
		}
	}
	return -1
}
