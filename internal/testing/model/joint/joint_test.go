package joint_test

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/testing/model/explore"
)

// find returns the scenario with the given name. With -short, it skips the test if that is a large one.
func find(t *testing.T, name string) scenario {
	t.Helper()
	if sc, ok := small[name]; ok {
		return sc
	}
	sc, ok := large[name]
	if !ok {
		t.Fatalf("no scenario is called %q", name)
	}
	if testing.Short() {
		t.Skip("the scenario is large")
	}
	return sc
}

func expectNoViolation(t *testing.T, name string, without rule) {
	t.Helper()
	got := exploreAll(find(t, name), without)
	if got.Violation != nil {
		t.Fatal(got.Violation)
	}
	t.Logf("%d states, in up to %d steps", got.States, got.Depth)
}

func expectViolation(t *testing.T, sc scenario, without rule, want error) {
	t.Helper()
	got := exploreAll(sc, without)
	if !errors.Is(got.Violation, want) {
		t.Fatalf("want the violation %q, but %d states have: %v", want, got.States, got.Violation)
	}
	t.Logf("found after %d states: %v", got.States, got.Violation)
}

// TestScenarios checks all scenarios with all rules.
func TestScenarios(t *testing.T) {
	for _, scenarios := range []map[string]scenario{small, large} {
		for _, name := range slices.Sorted(maps.Keys(scenarios)) {
			t.Run(name, func(t *testing.T) { expectNoViolation(t, name, allRules) })
		}
	}
}

// TestEveryRuleIsNeeded takes out one rule at a time.
func TestEveryRuleIsNeeded(t *testing.T) {
	for _, c := range needed {
		t.Run(c.name, func(t *testing.T) { expectViolation(t, find(t, c.scenario), c.rule, c.violation) })
	}
}

// TestWhatIsNotNeeded shows that the model finds no violation without any one of the spare rules.
func TestWhatIsNotNeeded(t *testing.T) {
	for _, c := range spare {
		for _, name := range c.scenarios {
			t.Run(c.name+"/"+name, func(t *testing.T) { expectNoViolation(t, name, c.rule) })
		}
	}
}

func TestEveryRuleIsListed(t *testing.T) {
	var rows [ruleCount]int
	for _, c := range needed {
		rows[c.rule]++
	}
	for _, c := range spare {
		rows[c.rule]++
	}
	for rule := allRules + 1; rule < ruleCount; rule++ {
		if rows[rule] != 1 {
			t.Errorf("rule %d has %d rows in the tables, want 1", rule, rows[rule])
		}
	}
}

// TestKnownLimits shows the violations that the protocol accepts. The package's comment lists them.
func TestKnownLimits(t *testing.T) {
	for _, c := range []struct {
		name      string
		scenario  scenario
		violation error
	}{
		{
			"one side is split by a move, and the other is down",
			scenario{joints: twoKeys, movers: of(slotB), moves: 1, stoppers: of(slotC)},
			explore.ErrStuck,
		},
		{
			"two coordinators hold a key, and the third owner is down",
			scenario{joints: rivalsOfOne, stoppers: of(slotB)},
			explore.ErrStuck,
		},
		{
			"a fourth owner has an offer, and its acceptor is lost",
			scenario{joints: oneKey, newSlots: 1, faulty: of(slotB), loss: removed, losses: 1},
			errAborted,
		},
		{
			"two coordinators hold a key, and a copy outlasts the third owner's disk",
			scenario{joints: rivalsOfOne, faulty: of(slotB), losses: 1, lateCopies: 1},
			errAborted,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.scenario.lateCopies > 0 && testing.Short() {
				t.Skip("the scenario is large")
			}
			expectViolation(t, c.scenario, allRules, c.violation)
		})
	}
}
