package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/internal/testing/plants"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/nemesis"
	"github.com/ringd/ringd/jepsen/internal/run"
)

// cleanWithin is how long an interrupted run may take to end its processes.
const cleanWithin = time.Minute

// testBench builds ringd and executes runs, either in network namespaces or on loopback.
type testBench struct {
	out      io.Writer
	loopback bool
	ringd    string // path of ringd, if --ringd is set
	plant    string // the bug to plant into ringd, or ""
	dir      string // holds the built programs
	built    map[string]string
}

// newTestBench returns a bench and reports if members will be on loopback. close removes its files.
func newTestBench(_ context.Context, o runOptions, out io.Writer) (*testBench, error) {
	b := &testBench{out: out, loopback: o.loopback, ringd: o.Ringd, built: make(map[string]string)}
	if err := hosts.Available(); err != nil && !b.loopback {
		fmt.Fprintf(out, "%v: members are on loopback, and can't be cut off\n", err)
		b.loopback = true
	}
	var err error
	b.dir, err = os.MkdirTemp("", "ringd-jepsen-")
	if err != nil {
		return nil, err
	}
	return b, nil
}

func (b *testBench) close() { _ = os.RemoveAll(b.dir) }

// build builds a program for members, with the build tags that the nemeses need, and returns its path.
func (b *testBench) build(ctx context.Context, program string, list []*nemesis.Nemesis) (string, error) {
	if b.ringd != "" {
		return filepath.Abs(b.ringd)
	}
	return b.compile(ctx, program, list)
}

// compile is like build, but ignores --ringd.
func (b *testBench) compile(ctx context.Context, program string, list []*nemesis.Nemesis) (string, error) {
	var tags []string
	for _, n := range list {
		tags = append(tags, n.Tags...)
	}
	slices.Sort(tags)
	tags = slices.Compact(tags)
	with := strings.Join(tags, ",")
	// Tags contain no space, so the key is unique.
	key := program + " " + b.plant + " " + with
	if path, ok := b.built[key]; ok {
		return path, nil
	}
	path := filepath.Join(b.dir, fmt.Sprintf("ringd%d", len(b.built)))
	args := []string{"-tags", with}
	if b.plant != "" {
		p, err := plants.Named(b.plant)
		if err != nil {
			return "", err
		}
		_, overlay, err := b.overlay(ctx, p)
		if err != nil {
			return "", err
		}
		args = append(args, "-overlay", overlay)
	}
	if err := process.Build(ctx, ".", path, append(args, program)...); err != nil {
		return "", err
	}
	b.built[key] = path
	return path, nil
}

// run makes one run, on a network of its own or on loopback. It returns a brokenError unless the
// configuration is wrong.
func (b *testBench) run(ctx context.Context, c run.Config) (run.Outcome, error) {
	if err := c.Validate(b.loopback); err != nil {
		return run.Broken, err
	}
	outcome, err := b.runValid(ctx, c)
	if err != nil {
		return run.Broken, &brokenError{err: err}
	}
	return outcome, nil
}

func (b *testBench) runValid(ctx context.Context, c run.Config) (run.Outcome, error) {
	list, err := nemesis.Parse(c.Nemesis)
	if err != nil {
		return run.Broken, err
	}
	program, err := c.Program()
	if err != nil {
		return run.Broken, err
	}
	c.Ringd, err = b.build(ctx, program, list)
	if err == nil && c.NeedsRingctl() {
		c.Ringctl, err = b.given(ctx, c.Ringctl, "ringctl")
	}
	if err != nil {
		return run.Broken, err
	}
	if b.ringd == "" {
		c.Commit = run.SourceCommit()
	}
	if !b.loopback {
		return b.runInside(ctx, c)
	}
	r, err := run.Run(ctx, c, page, b.out)
	return r.Verdict.Outcome, err
}

// runInside makes the run on a network of its own.
func (b *testBench) runInside(ctx context.Context, c run.Config) (run.Outcome, error) {
	err := onNetwork(func(base string, harness *hosts.Host) error {
		ctx, cancel := context.WithTimeout(ctx, c.Longest())
		defer cancel()
		c.Network = base
		err := b.runSelfOn(ctx, harness, c, insideName)
		if _, hasRun := errors.AsType[*exec.ExitError](err); hasRun {
			return nil // the run's directory has the outcome
		}
		return err
	})
	if err != nil {
		return run.Broken, err
	}
	r, err := run.Read(c.Dir)
	if errors.Is(err, os.ErrNotExist) {
		return run.Broken, errors.New("no run was made")
	}
	if err != nil {
		return run.Broken, err
	}
	if r.Verdict.Outcome == "" {
		return run.Broken, errors.New("the process that made the run ended without a verdict")
	}
	return r.Verdict.Outcome, nil
}

// onNetwork makes a network, and calls do with its Base and with the host that no fault cuts off.
// It removes the network in any case.
func onNetwork(do func(base string, harness *hosts.Host) error) (err error) {
	network, err := hosts.New()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, network.Remove()) }()
	harness, err := network.AddHarness()
	if err != nil {
		return err
	}
	return do(network.Base, harness)
}

// runSelfOn runs this program on a host, and waits for it. Its last argument is config, as JSON.
func (b *testBench) runSelfOn(ctx context.Context, h *hosts.Host, config any, args ...string) error {
	encoded, err := json.Marshal(config)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	line := slices.Concat(h.Enter(), []string{self}, args, []string{string(encoded)})
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Stdout, cmd.Stderr = b.out, os.Stderr
	// The process is asked to end and gets time for that. It also ends if this process is killed.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = cleanWithin
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	return cmd.Run()
}

// insideName is the hidden command for the process that runs on a host of the network.
const insideName = "inside"

func insideCommand() *cobra.Command {
	return &cobra.Command{
		Use:    insideName + " CONFIG",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var c run.Config
			if err := json.Unmarshal([]byte(args[0]), &c); err != nil {
				return err
			}
			r, err := run.Run(cmd.Context(), c, page, cmd.OutOrStdout())
			if err != nil {
				return err
			}
			return exitOf(r.Verdict.Outcome)
		},
	}
}
