package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/jepsen/diskfaults"
	"github.com/ringd/ringd/jepsen/internal/run"
)

func diskFaultsCommand() *cobra.Command {
	var config diskfaults.Config
	var only string
	cmd := &cobra.Command{
		Use:   "disk-faults",
		Short: "One fault in one file of one member, for every kind of file",
		Long: `disk-faults lists a member's data directory, and makes trials for each kind of file in it.
A trial breaks one file at one of three members. No acknowledged write may be lost, no
answer may be wrong, and the two other members have to serve. The member has to come
back, by itself or by the steps that its error message gives. It needs root.

A trial is named FILE:FAULT:STOP:ROLE:ROUND. One that fails keeps its logs and data, and
prints the flags that repeat it.

The trials named snapshots/ORDER:SPAN:JOIN:ROUND restore all members from snapshots that
are up to a minute apart. The cluster has to come back with every write that it has
acknowledged before the first snapshot.

The trials start from copies of one prepared cluster. Preparing it takes up to four idle
minutes, until raft has made its snapshots. --prepared keeps it for the next run.`,
		Example: `  jepsen disk-faults
  jepsen disk-faults --trials 20 --seed 7
  jepsen disk-faults --only 'MANIFEST.*:kill:' --prepared jepsen-runs/prepared
  jepsen disk-faults --only '^snapshots'
  jepsen disk-faults --ringd old/ringd`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			config.Only, err = regexp.Compile(only)
			if err = errors.Join(err, config.Validate()); err != nil {
				return err
			}
			if config.Seed == 0 {
				config.Seed = rand.Uint64N(seedMax)
			}
			if config.Dir == "" {
				config.Dir = filepath.Join(runsDir, time.Now().Format("20060102-150405")+"-disk-faults")
			}
			report, err := runDiskFaults(cmd, config)
			fmt.Fprint(cmd.OutOrStdout(), report)
			switch {
			case cmd.Context().Err() != nil:
				return exitOf(run.Interrupted)
			case err != nil:
				return &brokenError{err: err}
			case report.HasFailures():
				return exitOf(run.Fail)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.IntVar(&config.Trials, "trials", 0, "number of trials (default: each fault of each file, after each way to stop and in both roles)")
	f.Uint64Var(&config.Seed, "seed", 0, "decides the order of the trials, and where their faults are (default: drawn)")
	f.StringVar(&only, "only", "", "only the trials whose names match this regular expression")
	f.IntVar(&config.AtOnce, "at-once", 6, "number of trials that run at the same time")
	f.StringVar(&config.Ringd, "ringd", "", "path of the ringd to be tested (default: built from the source)")
	f.StringVar(&config.Ringctl, "ringctl", "", "path of ringctl (default: built from the source)")
	f.StringVar(&config.Prepared, "prepared", "", "directory of the prepared cluster; made if it is not there (default: in --out)")
	f.StringVar(&config.Dir, "out", "", "directory for trials that fail (default: one in ./"+runsDir+")")
	return cmd
}

// runDiskFaults builds ringd unless it is given, and makes the trials.
func runDiskFaults(cmd *cobra.Command, config diskfaults.Config) (diskfaults.Report, error) {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	b, err := newTestBench(ctx, runOptions{loopback: true}, out)
	if err != nil {
		return nil, err
	}
	defer b.close()
	config.Ringd, err = b.given(ctx, config.Ringd, "ringd")
	if err != nil {
		return nil, err
	}
	config.Ringctl, err = b.given(ctx, config.Ringctl, "ringctl")
	if err != nil {
		return nil, err
	}
	return diskfaults.Run(ctx, config, out)
}
