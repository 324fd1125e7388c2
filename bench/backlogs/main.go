// Backlogs measures how each queue of ringd recovers from an outage. ../DESIGN.md has the method.
//
// It is a program of its own, and runs the members itself. So a copy of this folder in the tree of
// an earlier release measures that release, including its services.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sync/errgroup"
)

type config struct {
	ringctl string
	cores   float64
	atOnce  int
	only    string
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "backlogs:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if len(os.Args) > 1 && (os.Args[1] == plainMember || os.Args[1] == memberWithJobs) {
		return serve(ctx, os.Args[1], os.Args[2:])
	}
	var c config
	flag.StringVar(&c.ringctl, "ringctl", "../bin/ringctl", "the ringctl that sets the clusters up")
	flag.Float64Var(&c.cores, "cores", 0.25, "CPU limit of all members of a cluster together")
	flag.IntVar(&c.atOnce, "at-once", 5, "how many queues are measured at the same time")
	flag.StringVar(&c.only, "only", "", "the queues to measure, separated by commas (default: all)")
	flag.Parse()
	if c.cores < 0.01 || c.atOnce < 1 {
		return errors.New("--cores has to be at least 0.01, and --at-once at least 1")
	}
	chosen, err := choose(c.only)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "ringd-backlogs-")
	if err != nil {
		return err
	}
	if err := c.measureAll(ctx, dir, chosen); err != nil {
		return fmt.Errorf("%w\nthe members' logs are in %s", err, dir)
	}
	return os.RemoveAll(dir)
}

func choose(only string) (chosen []queue, _ error) {
	if only == "" {
		return queues, nil
	}
	for name := range strings.SplitSeq(only, ",") {
		i := slices.IndexFunc(queues, func(q queue) bool { return q.name == name })
		if i < 0 {
			return nil, fmt.Errorf("--only: %q is not among %v", name, queues)
		}
		chosen = append(chosen, queues[i])
	}
	return chosen, nil
}

// measureAll prints a row for each queue as its trial ends. It fails if a queue has not recovered.
func (c config) measureAll(ctx context.Context, dir string, chosen []queue) error {
	fmt.Printf("Each cluster has %v cores. Rates are per second.\n\n%s\n", c.cores, tableHead)
	errs := make([]error, len(chosen))
	var trials errgroup.Group
	trials.SetLimit(c.atOnce)
	for i, q := range chosen {
		trials.Go(func() error {
			r, err := c.measure(ctx, filepath.Join(dir, q.name), q)
			if err == nil {
				fmt.Println(r.row(q.name))
				err = r.check()
			}
			if err != nil {
				errs[i] = fmt.Errorf("%s: %w", q.name, err)
			}
			return nil
		})
	}
	_ = trials.Wait()
	return errors.Join(errs...)
}
