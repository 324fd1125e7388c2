package diskfaults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
)

// atOnceMax keeps the clusters within the loopback addresses of one process.
const atOnceMax = 60

// Config describes a run.
type Config struct {
	Ringd, Ringctl string // the paths of the programs
	// Dir gets a directory for each trial that fails.
	Dir string
	// Prepared is the directory of the prepared cluster, which is made if it does not exist. If it is
	// empty, the cluster is prepared in Dir.
	Prepared string
	Seed     uint64
	// Trials is the number of trials. With 0, each is made once.
	Trials int
	// Only selects trials by their names.
	Only *regexp.Regexp
	// AtOnce is the number of trials that run at the same time.
	AtOnce int
}

// Validate checks the numbers.
func (c Config) Validate() error {
	if c.Trials < 0 {
		return errors.New("the number of trials can't be negative")
	}
	if c.AtOnce < 1 || c.AtOnce > atOnceMax {
		return fmt.Errorf("1 to %d trials can run at once", atOnceMax)
	}
	return nil
}

// Run makes the trials, and prints each result as it comes. An error means that it could not make them.
func Run(ctx context.Context, c Config, out io.Writer) (_ Report, err error) {
	if c.Dir, err = filepath.Abs(c.Dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return nil, err
	}
	c.Prepared = cmp.Or(c.Prepared, filepath.Join(c.Dir, "prepared"))
	if _, err := os.Stat(filepath.Join(c.Prepared, ledgerFile)); err != nil {
		fmt.Fprintf(out, "preparing a cluster in %s; its raft snapshots take up to four minutes\n", c.Prepared)
		if err := c.prepare(ctx); err != nil {
			return nil, fmt.Errorf("preparing the cluster: %w", err)
		}
	}
	specs, err := c.survey(ctx, out)
	if err != nil {
		return nil, err
	}
	specs = append(specs, snapshotSpecs()...)
	planned := c.plan(specs)
	if len(planned) == 0 {
		return nil, fmt.Errorf("no trial matches %q", c.Only)
	}
	if os.Geteuid() != 0 && slices.ContainsFunc(planned, func(s spec) bool { return s.fault.class == readError }) {
		return nil, errors.New("the trials with EIO need root")
	}
	fmt.Fprintf(out, "disk faults: seed %d, %d trials; a whole round has %d\n", c.Seed, len(planned), len(specs))
	var report Report
	c.runTrials(ctx, planned, out, func(r result, _ listing) { report = append(report, r) })
	return report, ctx.Err()
}

// neededKinds are the kinds of file that an idle or young member lacks. A run without them would prove little.
var neededKinds = []string{"store/N.sst", "store/N.blob", "store/N.log", "raft/snapshots/N/state.bin"}

// survey makes a trial without a fault for each way to stop. It returns the trials for the files that these have found.
func (c Config) survey(ctx context.Context, out io.Writer) (specs []spec, err error) {
	controls := []spec{
		{stop: cleanStop, role: follower, round: 1},
		{stop: kill, role: leader, round: 1},
		{stop: ingesting, role: follower, round: 1},
		{stop: ingestingFlushed, role: leader, round: 1},
	}
	c.runTrials(ctx, controls, out, func(r result, files listing) {
		specs = append(specs, specsOf(files, r.spec.stop)...)
		err = errors.Join(err, r.err)
	})
	if err := errors.Join(err, ctx.Err()); err != nil {
		return nil, fmt.Errorf("without a fault: %w", err)
	}
	for _, kind := range neededKinds {
		if !slices.ContainsFunc(specs, func(s spec) bool { return s.kind == kind && s.fault.class == flip }) {
			return nil, fmt.Errorf("the data directory has no %s with records", kind)
		}
	}
	return specs, nil
}

// runTrials makes trials until ctx ends. It passes their results to collect, one at a time.
func (c Config) runTrials(ctx context.Context, specs []spec, out io.Writer, collect func(result, listing)) {
	waiting := make(chan spec, len(specs))
	for _, s := range specs {
		waiting <- s
	}
	close(waiting)
	var collecting sync.Mutex
	var workers sync.WaitGroup
	for worker := range c.AtOnce {
		workers.Go(func() {
			for s := range waiting {
				r, files := c.runTrial(ctx, s, worker+1)
				if ctx.Err() != nil {
					return
				}
				collecting.Lock()
				c.print(out, &r)
				collect(r, files)
				collecting.Unlock()
			}
		})
	}
	workers.Wait()
}

func (c Config) print(out io.Writer, r *result) {
	fmt.Fprintln(out, r)
	if r.err != nil {
		fmt.Fprintf(out, "    %v\n    logs and data: %s\n    again: --seed %d --only '^%v$' --prepared %s\n",
			r.err, r.dir, c.Seed, r.spec, c.Prepared)
	}
}
