package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
)

var (
	ycsbStores = []string{"ringd", "etcd", "mongodb"}
	// ycsbWorkloads are in the order that YCSB recommends: E is last, because it adds keys.
	ycsbWorkloads = []string{"a", "b", "c", "f", "e"}
)

// ycsbMemoryMiBLeast is the least memory that ringd accepts. Half of it is MongoDB's smallest cache.
const ycsbMemoryMiBLeast = 512

type ycsbConfig struct {
	pathConfig
	mongod      string
	only        []string
	workloads   []string
	megabytes   int
	memoryMiB   int
	workers     int
	scanWorkers int
	isOrdered   bool
	rounds      int
	time        time.Duration
	progress    io.Writer
}

func ycsbCommand() *cobra.Command {
	var c ycsbConfig
	cmd := &cobra.Command{
		Use:   "ycsb",
		Short: "YCSB's workloads on ringd, etcd and MongoDB, with more data than their caches hold",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.progress = cmd.ErrOrStderr()
			if err := c.validate(); err != nil {
				return err
			}
			return c.compare(cmd.Context(), c.kinds())
		},
	}
	f := cmd.Flags()
	c.flags(f)
	f.StringVar(&c.mongod, "mongod", "mongod", "MongoDB's server")
	f.StringSliceVar(&c.only, "only", ycsbStores, "the stores to measure")
	f.StringSliceVar(&c.workloads, "workloads", ycsbWorkloads, "the workloads, in their order")
	f.IntVar(&c.megabytes, "megabytes", 3000, "size of the data on each server, in records of 1,000 bytes")
	f.IntVar(&c.memoryMiB, "memory-mib", ycsbMemoryMiBLeast,
		"memory of each server, as far as the store can be told; without the page cache")
	f.IntVar(&c.workers, "workers", 64, "calls in flight")
	f.IntVar(&c.scanWorkers, "scan-workers", 8, "calls in flight in workload E")
	f.BoolVar(&c.isOrdered, "ordered", true, "give ringd's bucket type an index of its keys, from the load on")
	f.IntVar(&c.rounds, "rounds", 3, "how many times in a row each workload runs")
	f.DurationVar(&c.time, "time", 15*time.Second, "how long a workload runs each time; the warm-up takes half as long")
	return cmd
}

func (c *ycsbConfig) validate() error {
	const megabytesMax = load.KeysMax / keysPerMegabyte
	switch {
	case c.megabytes < 1 || c.megabytes > megabytesMax:
		return fmt.Errorf("--megabytes is %d: use 1 to %d", c.megabytes, megabytesMax)
	case c.memoryMiB < ycsbMemoryMiBLeast:
		return fmt.Errorf("--memory-mib is %d: use %d or more", c.memoryMiB, ycsbMemoryMiBLeast)
	case c.workers > load.WorkersMax:
		return fmt.Errorf("--workers is %d: use at most %d", c.workers, load.WorkersMax)
	case c.scanWorkers < 1 || c.scanWorkers > load.WorkersMax:
		return fmt.Errorf("--scan-workers is %d: use 1 to %d", c.scanWorkers, load.WorkersMax)
	}
	return errors.Join(
		validateChoice("--only", c.only, ycsbStores),
		validateChoice("--workloads", c.workloads, ycsbWorkloads),
		validateTurns(c.rounds, c.time, []int{c.workers}),
	)
}

// kinds returns the stores that --only names.
func (c *ycsbConfig) kinds() []stores.Kind {
	ringd := stores.Ringd(stores.RingdConfig{Program: c.ringd, Members: 3, Memory: fmt.Sprintf("%dMiB", c.memoryMiB)})
	if c.isOrdered {
		ringd.Setup += "; the type is --ordered"
	}
	// etcd keeps an index of all keys in Go's heap. A GOMEMLIMIT below its size would only keep the
	// garbage collector busy. A compaction reads all keys, so one after each short workload would
	// overstate its share of the costs.
	etcd := stores.Etcd()
	etcd.Setup += "; no limit of memory, because etcd has no such setting; its history is not compacted"
	all := []stores.Kind{ringd, etcd, stores.MongoDB(c.mongod, c.memoryMiB)}
	return slices.DeleteFunc(all, func(kind stores.Kind) bool { return !slices.Contains(c.only, kind.Name) })
}

// compare measures one store after the other, and writes the results of each at once. It goes on if a store fails.
func (c *ycsbConfig) compare(ctx context.Context, kinds []stores.Kind) (failures error) {
	for _, kind := range kinds {
		if err := kind.Missing(); err != nil {
			return err
		}
	}
	if err := c.write(heading("YCSB") + c.legend()); err != nil {
		return err
	}
	for _, kind := range kinds {
		trial := &ycsbTrial{config: c, kind: kind}
		err := trial.run(ctx)
		if err != nil {
			err = fmt.Errorf("%s: %w", kind.Name, err)
		}
		failures = errors.Join(failures, err, c.write(trial.results(err)))
		if ctx.Err() != nil {
			break
		}
	}
	return failures
}
