package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/run"
	"github.com/ringd/ringd/jepsen/onewriter"
)

func oneWriterCommand() *cobra.Command {
	var w oneWriter
	var inside string
	cmd := &cobra.Command{
		Use:   "one-writer",
		Short: "Every operation and every way to read, against a model in memory",
		Long: `one-writer sends each key one operation at a time, through all public interfaces and
under faults. Every read has to show exactly what was acknowledged. A failure prints
the story of one key.

Each seed gets a cluster of its own. The directory of a seed that has failed keeps the
members' logs, and all stories in failures.txt. The exit code is 3 if 2% of the writes
or more have an unknown outcome.

With --sites, each seed gets two or three linked sites on loopback, and an operator who
links, moves homes, puts disks back and accepts losses while lines are cut. A site has
to show every write that it has acknowledged or was said to have got, unless a command
has said that the write may be lost. operator.txt has the commands and their answers.

With --disasters, each seed gets one cluster on loopback. Its operator starts copies of
members, puts snapshots back, recovers, replaces members, starts gateways from old
directories, and interrupts restores. The same rule holds for its writes.

The Go client is part of this program, whichever ringd and ringctl are tested.`,
		Example: `  jepsen one-writer --time 1h
  jepsen one-writer --seed 7 --fault pause,cut
  jepsen one-writer --mixed-with old/ringd --time 10m
  jepsen one-writer --sites --time 1h
  jepsen one-writer --sites --favour 'put all disks back,force'
  jepsen one-writer --disasters --time 10m --each 1m
  jepsen one-writer --ringd old/ringd --ringctl old/ringctl --time 10m --keep-going`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if inside != "" {
				if err := json.Unmarshal([]byte(inside), &w); err != nil {
					return err
				}
				return w.runHere(cmd)
			}
			if err := w.Validate(); err != nil {
				return err
			}
			if w.Seed == 0 {
				w.Seed = rand.Uint64N(seedMax)
			}
			if w.Dir == "" {
				w.Dir = filepath.Join(runsDir, time.Now().Format("20060102-150405")+"-one-writer")
			}
			err := w.runAll(cmd)
			if _, ended := errors.AsType[*exitError](err); err != nil && !ended {
				return &brokenError{err: err}
			}
			return err
		},
	}
	f := cmd.Flags()
	f.DurationVar(&w.Time, "time", time.Minute, "how long episodes are begun")
	f.DurationVar(&w.each, "each", 3*time.Minute, "how long each seed runs")
	f.Uint64Var(&w.Seed, "seed", 0,
		"the first seed, which decides types, faults and operations as far as time allows (default: drawn)")
	f.StringSliceVar(&w.Faults, "fault", nil, "only these faults: "+strings.Join(onewriter.FaultNames(), ", "))
	f.BoolVar(&w.sites, "sites", false, "test linked sites and their operator")
	f.BoolVar(&w.disasters, "disasters", false, "test the disasters of one cluster and its operator")
	f.StringSliceVar(&w.Favoured, "favour", nil,
		"with --sites or --disasters, draw these actions most often: "+strings.Join(onewriter.ActionNames(), ", "))
	f.BoolVar(&w.KeepGoing, "keep-going", false, "go on after a failure, without the key that has failed")
	f.StringVar(&w.Ringd, "ringd", "", "path of the ringd to be tested (default: built from the source)")
	f.StringVar(&w.OtherRingd, "mixed-with", "", "path of another ringd, such as the last release's, for every second member")
	f.StringVar(&w.Ringctl, "ringctl", "", "path of the ringctl to be tested (default: built from the source)")
	f.StringVar(&w.Dir, "out", "", "directory for seeds that fail (default: one in ./"+runsDir+")")
	f.BoolVar(&w.loopback, "loopback", false, "use loopback, even as root; no member is cut off then")
	f.StringVar(&inside, insideName, "", "")
	f.Lookup(insideName).Hidden = true
	cmd.MarkFlagsMutuallyExclusive("sites", "disasters", "fault")
	cmd.MarkFlagsMutuallyExclusive("sites", "disasters", "mixed-with")
	return cmd
}

// oneWriter makes runs of the one-writer test, each with the next seed.
type oneWriter struct {
	onewriter.Config
	// Report is the file that takes the report from one run to the next.
	Report string
	// each is how long one run takes.
	each                       time.Duration
	loopback, sites, disasters bool
}

// runAll builds the programs, and makes runs until the time is over.
func (w oneWriter) runAll(cmd *cobra.Command) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	b, err := newTestBench(ctx, runOptions{loopback: w.loopback || w.sites || w.disasters}, out)
	if err != nil {
		return err
	}
	defer b.close()
	w.Ringd, err = b.given(ctx, w.Ringd, "ringd")
	if err != nil {
		return err
	}
	w.Ringctl, err = b.given(ctx, w.Ringctl, "ringctl")
	if err != nil {
		return err
	}
	if w.OtherRingd != "" {
		w.OtherRingd, err = b.given(ctx, w.OtherRingd, "ringd")
		if err != nil {
			return err
		}
	}
	w.Dir, err = filepath.Abs(w.Dir)
	if err != nil {
		return err
	}
	w.Report = filepath.Join(b.dir, "report.json")
	report := onewriter.NewReport()
	var broken error
	for end := time.Now().Add(w.Time); time.Now().Before(end) && ctx.Err() == nil; w.Seed++ {
		w.Time = min(w.each, time.Until(end))
		fmt.Fprintf(out, "one writer: seed %d for %v\n", w.Seed, w.Time.Round(time.Second))
		if b.loopback {
			err = w.runHere(cmd)
		} else {
			err = w.runInside(cmd, b)
		}
		broken = errors.Join(err, w.load(report))
		if broken != nil || (!w.KeepGoing && report.Failures() > 0) {
			break
		}
	}
	fmt.Fprint(out, report)
	switch {
	case ctx.Err() != nil:
		return exitOf(run.Interrupted)
	case broken != nil:
		return broken
	case report.Failures() > 0:
		return exitOf(run.Fail)
	case report.UnknownPercent() >= onewriter.UnknownPercentMax:
		return exitOf(run.Inconclusive)
	}
	return nil
}

// runInside makes a run on a network of its own.
func (w oneWriter) runInside(cmd *cobra.Command, b *testBench) error {
	return onNetwork(func(base string, harness *hosts.Host) error {
		w.Network = base
		if err := b.runSelfOn(cmd.Context(), harness, w, cmd.Name(), "--"+insideName); err != nil {
			return fmt.Errorf("the run of seed %d: %w", w.Seed, err)
		}
		return nil
	})
}

// runHere makes a run in this process.
func (w oneWriter) runHere(cmd *cobra.Command) error {
	report := onewriter.NewReport()
	if err := w.load(report); err != nil {
		return err
	}
	play := onewriter.Run
	switch {
	case w.sites:
		play = onewriter.RunSites
	case w.disasters:
		play = onewriter.RunDisasters
	}
	broken := play(cmd.Context(), w.Config, report, cmd.OutOrStdout())
	encoded, err := json.Marshal(report)
	return errors.Join(broken, err, os.WriteFile(w.Report, encoded, 0o644))
}

func (w oneWriter) load(report *onewriter.Report) error {
	encoded, err := os.ReadFile(w.Report)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return errors.Join(err, json.Unmarshal(encoded, report))
}

// given returns the path of a program that the user has named, and otherwise builds the command of that name.
func (b *testBench) given(ctx context.Context, path, name string) (string, error) {
	if path == "" {
		return b.compile(ctx, "github.com/ringd/ringd/cmd/"+name, nil)
	}
	found, err := exec.LookPath(path)
	if err != nil {
		return "", err
	}
	return filepath.Abs(found)
}
