package model_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica/causal"
)

var deep = flag.Int("model.depth", 10, "how many steps to explore; 0 means no limit")

// scenario bounds what may happen.
type scenario struct {
	name string
	// lazy is the owner that syncs late and may crash, or -1 if all sync at once.
	lazy int
	// wipe is the owner that may lose its disk, or -1.
	wipe int
	// slow says that the first value is still on its way to owner 2 at the start.
	slow bool
	// hints says that a fallback may keep the messages for owner 2.
	hints bool
	// deleteAt and writeAt are the coordinators of the deletion and of the second value. With -1, that write does not
	// happen.
	deleteAt, writeAt int
	reads             bool
	// replaced says that a write replaces the first value, in place of the deletion. The second value replaces that
	// write. If again is set, the same owner then replaces the second value with a third.
	replaced, again bool
	// converged says that every owner has the first value at the start, and knows that the others have it.
	converged bool
	// quiet says that writes reach the other owners only through comparisons.
	quiet bool
	// abandon says that a comparison may end before both sides have learned what the other had seen.
	abandon bool
	// pairs are the pairs of owners that are compared. Nil means all pairs.
	pairs [][2]int
}

var allPairs = [][2]int{{0, 1}, {0, 2}, {1, 2}}

var scenarios = []scenario{
	{name: "slow message", lazy: -1, wipe: -1, slow: true, deleteAt: 0, writeAt: -1, reads: true},
	{name: "slow message and re-creation", lazy: -1, wipe: -1, slow: true, deleteAt: 1, writeAt: 0},
	{name: "re-creation and reads", lazy: -1, wipe: -1, deleteAt: 0, writeAt: 1, reads: true},
	{name: "crash", lazy: 0, wipe: -1, slow: true, deleteAt: 0, writeAt: -1},
	{name: "crash of another", lazy: 1, wipe: -1, deleteAt: 0, writeAt: 1},
	{name: "wipe", lazy: -1, wipe: 1, deleteAt: 0, writeAt: -1, reads: true},
	{name: "wipe and re-creation", lazy: -1, wipe: 1, slow: true, deleteAt: 0, writeAt: 1},
	{name: "hint", lazy: -1, wipe: -1, slow: true, hints: true, deleteAt: 0, writeAt: -1},
	{name: "replacements", lazy: -1, wipe: -1, quiet: true, replaced: true, converged: true, deleteAt: 1, writeAt: 1, again: true, reads: true},
	{name: "replacements and a wipe", lazy: -1, wipe: 0, replaced: true, converged: true, deleteAt: 1, writeAt: 2, reads: true},
	{name: "hints, re-creation and a wipe", lazy: -1, wipe: 0, slow: true, hints: true, deleteAt: -1, writeAt: 0},
}

// narrow are the small scenarios. All their states are explored.
var narrow = map[string]scenario{
	"reaping":     {lazy: -1, wipe: -1, slow: true, quiet: true, deleteAt: 0, writeAt: -1},
	"re-creation": {lazy: -1, wipe: -1, slow: true, quiet: true, deleteAt: 0, writeAt: 1},
	"reads":       {lazy: -1, wipe: -1, quiet: true, deleteAt: 0, writeAt: -1, reads: true},
	"deleter":     {lazy: 0, wipe: -1, quiet: true, abandon: true, deleteAt: 0, writeAt: -1},
	"crash":       {lazy: 2, wipe: -1, quiet: true, deleteAt: 0, writeAt: -1},
	"wipe":        {lazy: -1, wipe: 1, quiet: true, deleteAt: 0, writeAt: -1, reads: true},
	"hints":       {lazy: -1, wipe: 0, slow: true, hints: true, deleteAt: -1, writeAt: 0, pairs: [][2]int{{1, 2}}},
	"replaced":    {lazy: -1, wipe: -1, replaced: true, converged: true, deleteAt: 1, writeAt: 1, reads: true, pairs: [][2]int{{0, 1}}},
}

// start returns the first state: three owners with one value, which may not have reached the third owner yet.
func (sc scenario) start() *state {
	s := new(state)
	v := causal.Dot{Actor: 100, Counter: 1}
	obj := causal.Object{Context: causal.Vector{}.With(v), Siblings: []causal.Sibling{{Dot: v}}}
	for i := range s.owner {
		d := disk{actor: causal.Actor(100 * (i + 1))}
		if i == 0 {
			d.counter = 1
		}
		if i < 2 || !sc.slow {
			d.rec = obj
		} else {
			s.flight = append(s.flight, message{2, obj})
		}
		if sc.converged {
			d.seen = obj.Context
			s.owner[i].peers = [owners]causal.Vector{obj.Context, obj.Context, obj.Context}
		}
		s.owner[i].mem, s.owner[i].dur = d, d
	}
	s.first = write{dot: v}
	s.failures = 1
	return s
}

// explore visits every state within deepest steps, breadth first. If deepest is 0, it visits all states. It returns
// their number, and the first violation with the steps that lead to it.
func (sc scenario) explore(ru rules, deepest int) (states, depth int, violation error) {
	type node struct {
		s    *state
		from int
		step string
	}
	first := sc.start()
	nodes := []node{{s: first, from: -1}}
	known := map[string]bool{first.key(): true}
	level := 1 // nodes up to here have the present depth
	for i := 0; i < len(nodes); i++ {
		if i == level {
			depth++
			level = len(nodes)
		}
		if deepest > 0 && depth > deepest {
			return i, deepest, nil
		}
		s := nodes[i].s
		if err := sc.check(ru, s); err != nil {
			var way []string
			for j := i; nodes[j].from >= 0; j = nodes[j].from {
				way = append([]string{nodes[j].step}, way...)
			}
			return len(nodes), depth, fmt.Errorf("%w\n  after %q", err, way)
		}
		if s.read.on && s.read.from == -1 {
			continue // the read is over, and all else is explored without it
		}
		for _, st := range sc.steps(ru, s) {
			next := s.clone()
			st.do(next)
			sc.syncPrompt(next)
			if k := next.key(); !known[k] {
				known[k] = true
				nodes = append(nodes, node{next, i, st.name})
			}
		}
		nodes[i].s = nil
	}
	return len(nodes), depth, nil
}

// TestModel checks the large scenarios with all rules, up to a depth.
func TestModel(t *testing.T) {
	for _, sc := range scenarios {
		t.Run(sc.name, func(t *testing.T) {
			states, depth, violation := sc.explore(allRules, *deep)
			t.Logf("%d states in up to %d steps", states, depth)
			if violation != nil {
				t.Fatal(violation)
			}
		})
	}
}

// TestEveryRuleIsNeeded first checks the small scenarios with all rules. It then takes out one rule at a time, and
// expects a violation.
func TestEveryRuleIsNeeded(t *testing.T) {
	for name, sc := range narrow {
		states, depth, violation := sc.explore(allRules, 0)
		t.Logf("%s: %d states, all that there are, in up to %d steps", name, states, depth)
		if violation != nil {
			t.Errorf("%s: %v", name, violation)
		}
	}
	for _, c := range []struct {
		rule, in string
		take     func(*rules)
	}{
		{"filtering what arrives by seen", "reaping", func(r *rules) { r.filterAbsent = false }},
		{"filtering also where a record exists", "re-creation", func(r *rules) { r.filterPresent = false }},
		{"seen in read answers", "reads", func(r *rules) { r.seenInReads = false }},
		{"all owners' seen", "reaping", func(r *rules) { r.allOwners = false }},
		{"seen captured before comparing", "reads", func(r *rules) { r.captureFirst = false }},
		{"only durable seen passed on", "deleter", func(r *rules) { r.durableOnly = false }},
		{"emptied with lost data", "wipe", func(r *rules) { r.emptied = false }},
		{"compare-and-delete", "hints", func(r *rules) { r.compareAndDelete = false }},
		{"the tombstone durable", "crash", func(r *rules) { r.dataFirst = false }},
		{"entries left out that all owners have merged", "replaced", func(r *rules) { r.shedSeen = false }},
		{"entries left out only once all owners have merged the earlier siblings", "replaced", func(r *rules) { r.shedKnown = false }},
		{"entries of replaced siblings kept", "replaced", func(r *rules) { r.shedReplaced = false }},
	} {
		t.Run(c.rule, func(t *testing.T) {
			ru := allRules
			c.take(&ru)
			states, _, violation := narrow[c.in].explore(ru, 0)
			if violation == nil {
				t.Fatalf("nothing is found without it, in %d states", states)
			}
			t.Logf("found after %d states: %v", states, violation)
		})
	}
}
