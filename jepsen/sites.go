package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/run"
	"github.com/ringd/ringd/jepsen/internal/sites"
)

func sitesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "sites",
		Short: "Linked clusters that are far apart: runs under faults, and measurements",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	for _, s := range sites.Scenarios {
		cmd.AddCommand(scenarioCommand(s))
	}
	return cmd
}

func scenarioCommand(s sites.Scenario) *cobra.Command {
	var (
		c             sites.Config
		plant, inside string
	)
	cmd := &cobra.Command{
		Use:   s.Name,
		Short: s.About,
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if inside != "" {
				return runScenario(cmd, s, inside)
			}
			if c.Keys < 1 || c.Time <= 0 || c.RoundTrip < 0 {
				return errors.New("--keys and --time have to be above 0, and --round-trip can't be negative")
			}
			if c.Seed == 0 {
				c.Seed = rand.Uint64N(seedMax)
			}
			c.Dir = filepath.Join(c.Dir,
				fmt.Sprintf("%s-sites-%s-%d", time.Now().Format("20060102-150405"), s.Name, c.Seed))
			b, err := newTestBench(cmd.Context(), runOptions{Config: run.Config{Ringd: c.Ringd}}, cmd.OutOrStdout())
			if err != nil {
				return err
			}
			defer b.close()
			b.plant = plant
			if err := b.startScenario(cmd.Context(), s, c); err != nil {
				return &brokenError{err: err}
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.IntVar(&c.Keys, "keys", s.Keys, "how many keys are written")
	f.DurationVar(&c.Time, "time", s.Time, s.TimeIs)
	f.DurationVar(&c.RoundTrip, "round-trip", 80*time.Millisecond, "time from one site to another and back")
	f.Uint64Var(&c.Seed, "seed", 0, "decides the faults and what clients do, as far as time allows (default: drawn)")
	f.StringVar(&c.Ringd, "ringd", "", "path of the ringd to be tested (default: built from the source)")
	f.StringVar(&plant, "plant", "", "a bug of internal/testing/plants to build into ringd")
	f.StringVar(&c.Dir, "runs", runsDir, "directory in which the run gets one of its own")
	f.StringVar(&inside, insideName, "", "the configuration, for the process that runs on a host of the network")
	f.Lookup(insideName).Hidden = true
	cmd.MarkFlagsMutuallyExclusive("ringd", "plant")
	return cmd
}

// startScenario makes a network, and starts this program again on one of its hosts. If that process
// fails, the error is an exitError with its code.
func (b *testBench) startScenario(ctx context.Context, s sites.Scenario, c sites.Config) error {
	return onNetwork(func(base string, harness *hosts.Host) (err error) {
		c.Network = base
		c.Ringd, err = b.build(ctx, "github.com/ringd/ringd/cmd/ringd", nil)
		if err != nil {
			return err
		}
		err = b.runSelfOn(ctx, harness, c, "sites", s.Name, "--"+insideName)
		if ended, ok := errors.AsType[*exec.ExitError](err); ok && ended.Exited() {
			return &exitError{code: ended.ExitCode()}
		}
		return err
	})
}

func runScenario(cmd *cobra.Command, s sites.Scenario, encoded string) error {
	var c sites.Config
	if err := json.Unmarshal([]byte(encoded), &c); err != nil {
		return err
	}
	passed, err := s.Run(cmd.Context(), c, cmd.OutOrStdout())
	switch {
	case cmd.Context().Err() != nil:
		return exitOf(run.Interrupted)
	case err != nil:
		return &brokenError{err: err}
	case !passed:
		return exitOf(run.Fail)
	}
	return nil
}
