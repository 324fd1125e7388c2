package sites

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/hosts"
)

// Config describes one run of a scenario.
type Config struct {
	Ringd   string // path of the program
	Dir     string // gets the members' logs and data
	Network string // the Base of the network
	// RoundTrip is the time from one site to another and back.
	RoundTrip time.Duration
	Seed      uint64
	Keys      int
	// Time is a duration whose meaning depends on the scenario: see its TimeIs.
	Time time.Duration
}

// Scenario is one kind of run.
type Scenario struct {
	Name, About string
	// Keys and Time are the defaults for a Config.
	Keys   int
	Time   time.Duration
	TimeIs string

	run func(context.Context, *linkedSites) error
}

// Scenarios lists all scenarios.
var Scenarios = []Scenario{
	{
		Name:   "faults",
		About:  "Three sites take writes while one is cut off, one is wiped, and members are killed and join",
		Keys:   10_000,
		Time:   30 * time.Second,
		TimeIs: "how long clients work before the cut, and after it",
		run:    runFaults,
	},
	{
		Name:   "islands",
		About:  "A hub and five islands, one of which is away while keys are written and deleted",
		Keys:   100_000,
		Time:   5 * time.Minute,
		TimeIs: "how long the hub's disk may take to shrink, once the tombstones are gone",
		run:    runIslands,
	},
	{
		Name: "delay", About: "How long a write takes to the other site, at 1,000 writes a second",
		Keys: 20_000, Time: 20 * time.Second, TimeIs: "how long the measurement takes", run: runDelay,
	},
	{
		Name: "cost", About: "The CPU time of a put at its own site, with and without a link",
		Keys: 20_000, Time: time.Second, TimeIs: "the length of a turn", run: runCost,
	},
	{
		Name: "copy", About: "The first copy beside a plain one; the bytes of an idle link, and of a comparison",
		Keys: 1_000_000, Time: time.Minute, TimeIs: "how long the link is idle", run: runCopy,
	},
}

// waitWithin bounds each wait for the clusters.
const waitWithin = 10 * time.Minute

// Run runs the scenario, and reports its progress to out. An error says that there is no verdict.
// The members' data is removed if the run has passed.
func (s Scenario) Run(ctx context.Context, c Config, out io.Writer) (passed bool, err error) {
	w := &linkedSites{Config: c, network: hosts.Join(c.Network), out: out, began: time.Now()}
	w.clusters = cluster.NewSites(cluster.Config{
		Program: c.Ringd,
		Data:    filepath.Join(c.Dir, "data"),
		Logs:    filepath.Join(c.Dir, "logs"),
		Network: w.network,
		Args:    []string{"--memory", "1GiB"}, // all members share one machine
		Since:   w.since,
	})
	w.say("%s with seed %d, in %s", s.Name, c.Seed, c.Dir)
	err = s.run(ctx, w)
	if err := errors.Join(err, w.close()); err != nil {
		return false, err
	}
	if w.hasFailed.Load() {
		w.say("the run has failed")
		return false, nil
	}
	w.say("the run has passed")
	return true, os.RemoveAll(filepath.Join(c.Dir, "data"))
}
