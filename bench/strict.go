package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
)

// strictConfig configures a comparison of strict keys with etcd.
type strictConfig struct {
	place
	tables      []string
	rounds      int
	time        time.Duration
	workers     []int
	contenders  int
	keys        int
	repetitions int
	faultTime   time.Duration

	progress io.Writer
}

// The tables that --tables can name.
const (
	ratesTable  = "rates"
	faultsTable = "faults"
)

var strictTables = []string{ratesTable, faultsTable}

func strictCommand() *cobra.Command {
	var c strictConfig
	cmd := &cobra.Command{
		Use:   "strict",
		Short: "Compare ringd's strict keys with etcd's transactions",
		Long: `strict runs ringd and etcd on this machine, three members each, and measures them in
turn. With the defaults, it takes about six minutes.

The table "rates" has compare-and-set, first writes, linearizable reads, and
increments of one key by many callers. The table "faults" has the longest time
without a successful write on a key, while a member is killed or stopped.

The command fails if a key does not hold the number of its successful increments.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.progress = cmd.ErrOrStderr()
			return c.run(cmd.Context())
		},
	}
	f := cmd.Flags()
	c.flags(f)
	f.StringSliceVar(&c.tables, "tables", strictTables, "tables to measure")
	f.IntVar(&c.rounds, "rounds", 5, "how often each rate is measured")
	f.DurationVar(&c.time, "time", 1500*time.Millisecond, "how long each turn is")
	f.IntSliceVar(&c.workers, "workers", []int{8, 256}, "how many calls are in flight without contention")
	f.IntVar(&c.contenders, "contenders", 32, "how many callers increment the contended key")
	f.IntVar(&c.keys, "keys", 1024, "keys that the workers divide among themselves")
	f.IntVar(&c.repetitions, "repetitions", 3, "how often each fault is measured")
	f.DurationVar(&c.faultTime, "fault-time", 3*time.Second, "how long a member is away at least; it stays away until a write succeeds")
	return cmd
}

func (c *strictConfig) validate() error {
	if err := validateTables(c.tables, strictTables); err != nil {
		return err
	}
	if err := validateTurns(c.rounds, c.time, c.workers); err != nil {
		return err
	}
	switch {
	case c.keys < slices.Max(c.workers):
		return fmt.Errorf("--keys is %d: use %d or more, so that each worker has a key", c.keys, slices.Max(c.workers))
	case c.contenders < 1:
		return fmt.Errorf("--contenders is %d: use 1 or more", c.contenders)
	case c.repetitions < 1:
		return fmt.Errorf("--repetitions is %d: use 1 or more", c.repetitions)
	case c.faultTime < 100*time.Millisecond:
		return fmt.Errorf("--fault-time is %v: use 100ms or more", c.faultTime)
	}
	return stores.Ringd(stores.RingdConfig{Program: c.ringd}).Missing()
}

func (c *strictConfig) run(ctx context.Context) (err error) {
	if err := c.validate(); err != nil {
		return err
	}
	dir, remove, err := c.temporary(ctx)
	if err != nil {
		return err
	}
	defer func() { remove(err) }()
	ringdDir, etcdDir := filepath.Join(dir, base), filepath.Join(dir, etcdName)
	if err := errors.Join(os.Mkdir(ringdDir, 0o755), os.Mkdir(etcdDir, 0o755)); err != nil {
		return err
	}
	fmt.Fprintln(c.progress, "starting ringd and etcd")
	ringd, err := stores.StartRingd(ctx, ringdDir, stores.RingdConfig{Program: c.ringd, Members: 3})
	if err != nil {
		return err
	}
	defer ringd.Close()
	if err := ringd.CreateStrictType(ctx); err != nil {
		return fmt.Errorf("ringd: %w", err)
	}
	etcd, err := stores.StartEtcd(ctx, etcdDir)
	if err != nil {
		return fmt.Errorf("etcd: %w", err)
	}
	defer etcd.Close()

	// After an error, the complete rounds are still reported, because they took minutes to measure.
	results := strictHeading()
	if slices.Contains(c.tables, ratesTable) {
		var rounds []strictRound
		idle := make(waiting)
		rounds, err = c.rates(ctx, ringd, etcd, idle)
		results += c.ratesResults(rounds, idle)
	}
	if err == nil && slices.Contains(c.tables, faultsTable) {
		var measured []outages
		measured, err = c.faults(ctx, map[string]stores.StrictCluster{base: ringd, etcdName: etcd})
		results += c.faultsResults(measured)
	}
	return errors.Join(err, c.write(results))
}

// The names of etcd's columns.
const (
	etcdName       = "etcd"
	etcdLeaderName = "etcd, leader only"
)

// strictRound holds the results of all stores in all turns.
type strictRound map[strictTurn]map[string]sample

// rates measures all rounds. It returns the complete rounds, also if there is an error.
func (c *strictConfig) rates(ctx context.Context, ringd *stores.RingdCluster, etcd *stores.EtcdCluster, idle waiting) ([]strictRound, error) {
	ringds := &contender{Kind: stores.Kind{Name: base}, Cluster: ringd}
	etcds := &contender{Kind: stores.Kind{Name: etcdName}, Cluster: etcd}
	all := []*strictStore{
		{name: base, prefix: "r", pids: ringd.Pids(), connect: ringd.Connect, rival: etcds},
		{name: etcdName, prefix: "e", pids: etcd.Pids(), connect: etcd.Connect, rival: ringds},
		{name: etcdLeaderName, prefix: "l", pids: etcd.Pids(), connect: etcd.ConnectToLeader, rival: ringds},
	}
	// Roles returns when every member of ringd knows the new bucket type.
	if _, _, err := ringd.Roles(ctx, "0"); err != nil {
		return nil, fmt.Errorf("ringd: %w", err)
	}
	var rounds []strictRound
	for i := range c.rounds {
		one, err := c.round(ctx, i, orderOfRound(i, all), idle)
		if err != nil {
			return rounds, err
		}
		rounds = append(rounds, one)
	}
	return rounds, nil
}

// round has every store make all turns. Each round has new clients, since etcd's leader may have changed.
func (c *strictConfig) round(ctx context.Context, i int, all []*strictStore, idle waiting) (_ strictRound, err error) {
	for _, s := range all {
		if s.client, err = s.connect(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		defer s.client.Close()
		if i > 0 {
			continue
		}
		if err := s.fill(ctx, c.keys); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
		// The result of this turn is dropped. The turn only warms the servers up.
		if _, err := s.measure(ctx, strictTurn{compareAndSet, slices.Max(c.workers)}, c.time); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name, err)
		}
	}
	done := make(strictRound)
	for _, t := range c.turns() {
		done[t] = make(map[string]sample)
		for _, s := range all {
			got, err := idle.during([]*contender{s.rival}, func() (sample, error) { return s.measure(ctx, t, c.time) })
			if err != nil {
				return nil, fmt.Errorf("%s, %s: %w", s.name, t.act, err)
			}
			done[t][s.name] = got
			fmt.Fprintf(c.progress, "round %d of %d, %d callers, %s: %s %s/s\n", i+1, c.rounds, t.callers, t.act, s.name, figures.Number(got.perSecond))
		}
	}
	return done, nil
}

// turns returns the turns of a round.
func (c *strictConfig) turns() []strictTurn {
	var all []strictTurn
	for _, a := range []strictAct{compareAndSet, firstWrite, read} {
		for _, workers := range c.workers {
			all = append(all, strictTurn{a, workers})
		}
	}
	return append(all, strictTurn{increment, c.contenders}, strictTurn{incrementReadingConflicts, c.contenders})
}
