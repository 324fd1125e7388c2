package sim_test

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/testing/sim"
)

// regression is a pinned seed: one that found something once. What that was, git's log tells.
type regression struct {
	workloads sim.Workloads
	seed      uint64
	// isAged makes the cluster behave like an old one.
	isAged bool
	// situation lists the states without which the seed would have found nothing. TestRuns fails if the run misses one.
	situation []string
}

var regressions = []regression{
	{workloads: sim.AllWorkloads, seed: 1798734205688555712, situation: []string{"blocks lost at several members", "damaged record"}},
	{workloads: sim.AllWorkloads, seed: 1798783658526045579, situation: []string{"strict: outbid"}},
	{workloads: sim.AllWorkloads, seed: 1798793462487968614, situation: []string{"blocks lost while clients write", "slot handed over"}},
	{workloads: sim.OnlyStrict, seed: 8, situation: []string{"strict: rebuilt"}},
	{workloads: sim.OnlyStrict, seed: 1798633688785468076, situation: []string{"strict: write with unknown outcome was applied"}},
	{workloads: sim.WithTransactions, seed: 1798672047729933512, situation: []string{"transaction: unknown outcome, and applied"}},
	{workloads: sim.WithTransactions, seed: 3, situation: []string{"transaction: unknown outcome, and applied"}},
	{workloads: sim.WithJoints, seed: 1799458793647291101, isAged: true},
	{workloads: sim.WithJoints, seed: 1799504798568732676, isAged: true},
	{workloads: sim.WithJoints, seed: 1799524803027876934, isAged: true},
	{workloads: sim.WithFeeds, seed: 1799504017939012731, isAged: true},
	{workloads: sim.WithFeeds, seed: 1575, situation: []string{"recovery that went back to former owners", "feed: position expired"}},
	{workloads: sim.WithIndexes, seed: 72, situation: []string{"blocks lost at several members", "drop: name of a deleted type used again"}},
	{workloads: sim.WithIndexes, seed: 1798733766149168442, situation: []string{"blocks lost at several members", "drop: name of a deleted type used again"}},
	{workloads: sim.WithRaise, seed: 1798784427540407554, situation: []string{"trees: scan of several pages"}},
	{workloads: sim.WithRaise, seed: 1799544900341076632, isAged: true, situation: []string{"recovery that went back to former owners"}},
	{workloads: sim.WithSites, seed: 1798525107000000019, situation: []string{"sites: exactly-once increments cleared", "sites: move of the home forced"}},
	{workloads: sim.WithSites, seed: 1798547241021843760, situation: []string{"sites: exactly-once increments cleared", "sites: put back from a copy"}},
	{workloads: sim.WithSites, seed: 1798824838239372624, situation: []string{"sites: move of the home forced"}},
	{workloads: sim.WithoutStrict, seed: 3125, situation: []string{"write to a large key handed over"}},
	{workloads: sim.WithoutStrict, seed: 1123, situation: []string{"recovery", "restored disk"}},
	{workloads: sim.WithoutStrict, seed: 1798225401003576, situation: []string{"data of a slot that moved dropped"}},
}

// plainSeeds found something once too, but no state shows that they still get into that situation. Their clusters are young.
var plainSeeds = []struct {
	workloads sim.Workloads
	seeds     []uint64
}{
	{sim.AllWorkloads, []uint64{1798500000000205, 1798500000002825, 1798375414248431455, 1798397165027761256}},
	{sim.OnlyStrict, []uint64{7, 34}},
	{sim.WithTransactions, []uint64{1798672159829266114, 1798707440551039759}},
	{sim.WithFeeds, []uint64{1799044001800224456}},
	{sim.WithIndexes, []uint64{1798520281670768197, 1798520281670768213}},
	{sim.WithRaise, []uint64{1798719231316207139, 1798733100129688511}},
	{sim.WithSites, []uint64{1798513318742817767, 1798513911450223697, 1798524310000000024}},
	{sim.WithoutStrict, []uint64{3443, 10024, 50000312, 93000302, 1798188501002485, 1798188501002559, 1798203000000386}},
}

func (r regression) planned() plannedRun {
	c := sim.DefaultConfig(r.seed, r.workloads)
	c.Aged = c.Aged || r.isAged
	return plannedRun{c, r.situation}
}

// pinnedRuns returns the runs of the pinned seeds that have the chosen workloads.
func pinnedRuns(chosen sim.Workloads) (runs []plannedRun) {
	all := slices.Clone(regressions)
	for _, plain := range plainSeeds {
		for _, seed := range plain.seeds {
			all = append(all, regression{workloads: plain.workloads, seed: seed})
		}
	}
	for _, r := range all {
		if chosen == sim.AllWorkloads || chosen == r.workloads {
			runs = append(runs, r.planned())
		}
	}
	return runs
}

func TestOnlyAnAgedPinnedSeedGetsIntoTheStatesOfOldClusters(t *testing.T) {
	for _, isAged := range []bool{false, true} {
		r := regression{workloads: sim.WithoutStrict, seed: 1, isAged: isAged, situation: []string{"context shortened"}}.planned()
		report, err := sim.Run(r.config)
		if err != nil {
			t.Fatal(err)
		}
		if missed := missedStates(report, r.situation); (len(missed) == 0) != isAged {
			t.Errorf("with isAged %v, the run misses %q", isAged, missed)
		}
	}
}
