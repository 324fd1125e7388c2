package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/bench/internal/stores"
)

// comparedBuilds begins with the baseline, so that each row of ringd can be compared as soon as it is measured.
var comparedBuilds = []string{baseline, base}

// recoveryConfig configures the measurements of restarts, rebuilds, moves and scrubs.
type recoveryConfig struct {
	pathConfig
	dataset
	loadOnly bool
	jobs     []string
	only     []string
	within   time.Duration
	rate     float64
	settings map[string]string
}

func recoveryCommand() *cobra.Command {
	var c recoveryConfig
	cmd := &cobra.Command{
		Use:   "recovery",
		Short: "Measure restarts, a rebuild, a join, a leave and a scrub, beside another build",
		Long: `recovery loads three members once for each size, with the baseline, and runs each job on a
copy of their directories. The baseline is measured only at the first size. Each ringd needs
its ringctl beside it. The disk needs room for eight times the largest size.

A light client sends gets and puts during each job, unless --rate is 0.`,
		Example: `  go run . recovery --data /var/tmp/recovery --megabytes 500 --jobs restart,crash`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.progress = cmd.ErrOrStderr()
			return c.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	c.flags(f)
	c.datasetFlags(f)
	f.BoolVar(&c.loadOnly, "load-only", false, "fill --data, and measure nothing")
	f.StringSliceVar(&c.jobs, "jobs", recoveryJobNames(), "jobs to measure")
	f.StringSliceVar(&c.only, "only", comparedBuilds, "builds to measure")
	f.DurationVar(&c.within, "within", 30*time.Minute, "time after which a job is given up")
	f.Float64Var(&c.rate, "rate", 160, "requests per second during each job")
	f.StringToStringVar(&c.settings, "settings", nil, "settings of the cluster, such as transfer_rate=16MiB")
	return cmd
}

func (c *recoveryConfig) validate() error {
	switch {
	case len(c.megabytes) == 0 || slices.Min(c.megabytes) < 1:
		return fmt.Errorf("--megabytes is %v: use numbers of 1 or more", c.megabytes)
	case c.within <= 0:
		return errors.New("--within has to be above 0")
	case c.rate < 0:
		return errors.New("--rate has to be 0 or more")
	case c.loadOnly && c.data == "":
		return errors.New("--load-only needs --data")
	case c.loadOnly:
		return nil
	}
	err := errors.Join(validateChoice("--jobs", c.jobs, recoveryJobNames()),
		validateChoice("--only", c.only, comparedBuilds))
	if err != nil || !slices.Contains(c.only, base) {
		return err
	}
	return stores.Ringd(stores.RingdConfig{Program: c.ringd}).Missing()
}

func (c *recoveryConfig) run(ctx context.Context) (err error) {
	if err := c.validate(); err != nil {
		return err
	}
	home, remove, err := c.temporary(ctx)
	if err != nil {
		return err
	}
	defer func() { remove(err) }()
	data, err := filepath.Abs(cmp.Or(c.data, filepath.Join(home, "data")))
	if err != nil {
		return err
	}
	if c.data == "" {
		defer os.RemoveAll(data)
	}
	programs := map[string]string{base: c.ringd}
	programs[baseline], err = c.baselineProgram(ctx, data)
	if err != nil {
		return fmt.Errorf("--baseline: %w", err)
	}
	loaded := make(map[int]string)
	for _, megabytes := range c.megabytes {
		loaded[megabytes] = c.loadedDir(data, megabytes)
		if err := c.loadOnce(ctx, programs[baseline], loaded[megabytes], loadedKeys(megabytes)); err != nil {
			return fmt.Errorf("loading %d MB: %w", megabytes, err)
		}
	}
	if c.loadOnly {
		return nil
	}
	results := newRecoveryResults(c)
	for _, t := range c.trials() {
		if ctx.Err() != nil {
			break
		}
		t.program = programs[t.build]
		dir := filepath.Join(home, fmt.Sprintf("%dMB-%s-%s", t.megabytes, t.build, t.jobs[0].name))
		// A failure does not end the run, because the other jobs have clusters of their own.
		if failed := t.run(ctx, loaded[t.megabytes], dir, results); failed != nil {
			failed = fmt.Errorf("%d MB, %s: %w", t.megabytes, t.build, failed)
			fmt.Fprintln(c.progress, "FAILED:", failed)
			err = errors.Join(err, failed)
		}
	}
	return errors.Join(err, context.Cause(ctx), c.write(results.String()))
}

// trials returns what the flags ask for, in the order in which it is measured.
func (c *recoveryConfig) trials() (all []*recoveryTrial) {
	for i, megabytes := range c.megabytes {
		for _, jobs := range neededJobs(c.jobs) {
			for _, build := range comparedBuilds {
				if slices.Contains(c.only, build) && (build == base || i == 0) {
					t := &recoveryTrial{config: c, build: build, jobs: jobs}
					t.megabytes = megabytes
					all = append(all, t)
				}
			}
		}
	}
	return all
}
