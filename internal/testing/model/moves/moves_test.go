package moves_test

import (
	"flag"
	"runtime"
	"testing"
)

var deeper = flag.Int("model.deeper", 0, "how many more steps of the wide scenarios to explore")

// TestWide checks the large scenarios with all rules.
func TestWide(t *testing.T) {
	for _, sc := range wide {
		t.Run(sc.name, func(t *testing.T) {
			got := newRun(&sc.scenario, allRules).explore(sc.depth + *deeper)
			t.Logf("%d states in up to %d steps", got.States, got.Depth)
			if got.Violation != nil {
				t.Fatal(got.Violation)
			}
			runtime.GC()
		})
	}
}

// TestEveryRuleIsNeeded takes out one rule at a time: the scenario has to find a
// violation then.
func TestEveryRuleIsNeeded(t *testing.T) {
	for _, c := range []struct {
		rule, in string
		take     func(*rules)
	}{
		{"the fence", "crash of the new owner", func(r *rules) { r.fence = false }},
		{"the fence outlasts a restart", "move", func(r *rules) { r.fenceDurable = false }},
		{"the fence is kept until the log has decided", "reads", func(r *rules) { r.fenceKept = false }},
		{"an owner that lost its store is fenced", "lost stores", func(r *rules) { r.fenceOfLost = false }},
		{"the comparison after the fence", "crash of the new owner", func(r *rules) { r.closing = false }},
		{"an owner that lost data hands nothing over", "lost stores", func(r *rules) { r.wholeOnly = false }},
		{"CompleteMove comes before the proposal", "crash of the new owner", func(r *rules) { r.complete = false }},
		{"CompleteMove is durable", "crash of the new owner", func(r *rules) { r.completeDurable = false }},
		{"CompleteMove is bound to the incarnation", "damage", func(r *rules) { r.completeIncarnation = false }},
		{"an owner serves only a slot that it has taken", "lost stores", func(r *rules) { r.statusCheck = false }},
		{"the slot was taken by the move that the ring names", "rebuild after a cancelled move", func(r *rules) { r.arrivalNumber = false }},
		{"the log refuses a move that is not under way", "again", func(r *rules) { r.logNumber = false }},
		{"a late BeginMove is refused", "again", func(r *rules) { r.beginNumber = false }},
		{"a late AddSeen is refused", "again", func(r *rules) { r.addSeenIncarnation = false }},
		{"the new owner begins with nothing seen", "back", func(r *rules) { r.dropSeen = false }},
		{"the new owner answers once its ring says so", "reads", func(r *rules) { r.ringKnown = false }},
		{"rebuild: others refuse messages of older rings", "rebuild", func(r *rules) { r.epochCheck = false }},
		{"rebuild: also after a restart", "rebuild", func(r *rules) { r.epochDurable = false }},
		{"rebuild: no writes before the others know of it", "rebuild", func(r *rules) { r.informed = false }},
		{"rebuild: no reads before enough sources", "rebuild", func(r *rules) { r.sources = false }},
		{"raise: the fence", "1 to 3", func(r *rules) { r.fence = false }},
		{"raise: the comparison after the fence", "1 to 3", func(r *rules) { r.closing = false }},
		{"raise: a fourth owner catches up with the others", "3 to 5", func(r *rules) { r.catchUp = false }},
		{"raise: it needs enough sources", "3 to 5", func(r *rules) { r.sources = false }},
		{"raise: others refuse messages of older rings", "3 to 5", func(r *rules) { r.epochCheck = false }},
	} {
		t.Run(c.rule, func(t *testing.T) {
			sc, ru := narrow[c.in], allRules
			c.take(&ru)
			got := newRun(&sc, ru).explore(0)
			if got.Violation == nil {
				t.Fatalf("nothing is found without it, in %d states", got.States)
			}
			t.Logf("found in %q after %d states: %v", c.in, got.States, got.Violation)
			runtime.GC()
		})
	}
}

// TestWhatIsNotNeeded shows that the model finds no violation without either of two rules. The new owner drops its
// leftovers only for the sake of the stream's cursor: a comparison would replace outdated objects anyway.
// CompleteMove names its move only for clarity: another move would have changed the incarnation.
func TestWhatIsNotNeeded(t *testing.T) {
	for _, name := range []string{"again", "damage"} {
		for i, take := range []func(*rules){func(r *rules) { r.drop = false }, func(r *rules) { r.completeNumber = false }} {
			sc, ru := narrow[name], allRules
			take(&ru)
			sc.leftover = true
			if got := newRun(&sc, ru).explore(0); got.Violation != nil {
				t.Errorf("%s: rule %d is needed: %v", name, i, got.Violation)
			}
		}
	}
}

// TestNarrow checks the small scenarios with all rules.
func TestNarrow(t *testing.T) {
	for name, sc := range narrow {
		t.Run(name, func(t *testing.T) {
			got := newRun(&sc, allRules).explore(0)
			t.Logf("%d states, all that there are, in up to %d steps", got.States, got.Depth)
			if got.Violation != nil {
				t.Fatal(got.Violation)
			}
			runtime.GC()
		})
	}
}
