package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
)

// peersConfig configures a comparison.
type peersConfig struct {
	place
	baseline string
	only     []string
	rounds   int
	time     time.Duration
	workers  []int
	sizes    []int
	keys     int
	rates    []int
	profiles string
}

func peersCommand() *cobra.Command {
	var c peersConfig
	cmd := &cobra.Command{
		Use:   "peers",
		Short: "Compare ringd with other replicated stores on this machine",
		Long: `peers runs ringd, etcd, Redis, NATS JetStream and Olric, three members each, on this
machine. In each round it gives them the same load, one after the other, and it
compares only figures of the same round. It also measures the machine's limits:
fsync, one Pebble, and gRPC.

All clusters are up all the time. The results say how much the idle ones cost. If a
store is not installed, peers leaves it out and says what to install.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context(), cmd.ErrOrStderr()) },
	}
	f := cmd.Flags()
	c.flags(f)
	f.StringVar(&c.baseline, "baseline", "", "another ringd, such as the last release, to measure as the store \"baseline\"")
	f.StringSliceVar(&c.only, "only", nil, "measure only these: "+strings.Join(names(stores.Kinds("")), ", ")+", baseline")
	f.IntVar(&c.rounds, "rounds", 5, "how often each store is measured")
	f.DurationVar(&c.time, "time", 3*time.Second, "how long each turn is")
	f.IntSliceVar(&c.workers, "workers", []int{64, 256}, "how many calls are in flight")
	f.IntSliceVar(&c.sizes, "sizes", []int{100, 1024}, "bytes of a value")
	f.IntVar(&c.keys, "keys", 100_000, "keys of each size")
	f.IntSliceVar(&c.rates, "rates", []int{2000}, "fixed rates, per second, at which all stores also get the 50/50 load")
	f.StringVar(&c.profiles, "profiles", "", "directory for processor profiles of ringd's members, taken in turns of their own at the end")
	return cmd
}

func names(kinds []stores.Kind) []string {
	var all []string
	for _, k := range kinds {
		all = append(all, k.Name)
	}
	return all
}

// kinds returns the stores that can be measured.
func (c *peersConfig) kinds() []stores.Kind {
	all := stores.Kinds(c.ringd)
	if c.baseline != "" {
		other := stores.Ringd(stores.RingdConfig{Program: c.baseline, Members: 3})
		other.Name, other.Setup = "baseline", c.baseline+", set up like ringd"
		all = append(all, other)
	}
	return all
}

func (c *peersConfig) validate() error {
	if c.baseline != "" {
		if _, err := os.Stat(c.baseline); err != nil {
			return fmt.Errorf("--baseline: %w", err)
		}
	} else if slices.Contains(c.only, "baseline") {
		return errors.New("--only names baseline: give its program with --baseline")
	}
	known := names(c.kinds())
	for _, name := range c.only {
		if !slices.Contains(known, name) {
			return fmt.Errorf("--only: there is no %q: use %s", name, strings.Join(known, ", "))
		}
	}
	if err := validateTurns(c.rounds, c.time, c.workers); err != nil {
		return err
	}
	switch {
	case len(c.sizes) == 0:
		return fmt.Errorf("--sizes is empty")
	case len(c.rates) > 0 && slices.Min(c.rates) < 1:
		return fmt.Errorf("--rates is %v: use numbers of 1 or more", c.rates)
	}
	return nil
}

// validateTurns checks the flags --rounds, --time and --workers.
func validateTurns(rounds int, each time.Duration, workers []int) error {
	switch {
	case rounds < 1:
		return fmt.Errorf("--rounds is %d: use 1 or more", rounds)
	case each < 100*time.Millisecond:
		return fmt.Errorf("--time is %v: use 100ms or more", each)
	case len(workers) == 0 || slices.Min(workers) < 1:
		return fmt.Errorf("--workers is %v: use numbers of 1 or more", workers)
	}
	return nil
}

// act is a kind of load that all stores get in turn.
type act struct {
	name string
	load.Mix
	batch int
}

// halves is the act that is also measured at fixed rates.
var halves = act{name: "50/50", Mix: load.Mix{load.Get: 50, load.Put: 50}}

var acts = []act{
	{name: "put", Mix: load.Mix{load.Put: 1}},
	{name: "get", Mix: load.Mix{load.Get: 1}},
	halves,
	{name: "95/5", Mix: load.Mix{load.Get: 95, load.Put: 5}},
	{name: "put, batches", Mix: load.Mix{load.Put: 1}, batch: 100},
}

// rateWorkers bounds the calls in flight at a fixed rate. A store that keeps up has far fewer.
const rateWorkers = 256

// batchShare is by how much the number of calls in flight is divided for batches of 100 keys.
const batchShare = 16

// contender is a running store that contains data.
type contender struct {
	stores.Kind
	stores.Cluster
	filled map[int]*load.Generator // one for each size of values
	many   bool                    // whether the store has batches
}

// can reports whether the store supports a.
func (c *contender) can(a act) bool {
	if c.Limit {
		return a.name == "put"
	}
	return a.batch == 0 || c.many
}

// turn is one measurement that all stores make: an act with values of one size and a number of
// workers. If rate is above 0, so many operations are due in each second, and latency counts from then.
type turn struct {
	act                 act
	size, workers, rate int
}

// name returns the turn's act and rate.
func (t turn) name() string {
	if t.rate > 0 {
		return fmt.Sprintf("%s at %d/s", t.act.name, t.rate)
	}
	return t.act.name
}

// turns returns the turns of a round.
func (c *peersConfig) turns() []turn {
	var all []turn
	for _, size := range c.sizes {
		for _, workers := range c.workers {
			for _, a := range acts {
				all = append(all, turn{act: a, size: size, workers: workers})
			}
		}
		for _, rate := range c.rates {
			all = append(all, turn{act: halves, size: size, workers: rateWorkers, rate: rate})
		}
	}
	return all
}

// round holds the results of all stores in all turns.
type round map[turn]map[string]sample

func (c *peersConfig) run(ctx context.Context, progress io.Writer) (err error) {
	if err := c.validate(); err != nil {
		return err
	}
	dir, remove, err := c.temporary(ctx)
	if err != nil {
		return err
	}
	defer func() { remove(err) }()
	all, err := c.start(ctx, dir, progress)
	defer func() {
		for _, one := range all {
			_ = one.Close()
		}
	}()
	if err != nil {
		return err
	}
	var (
		rounds []round
		idle   = make(waiting)
	)
	for i := range c.rounds {
		one, err := c.round(ctx, orderOfRound(i, all), idle, func(format string, args ...any) {
			fmt.Fprintf(progress, "round %d of %d, %s\n", i+1, c.rounds, fmt.Sprintf(format, args...))
		})
		if err != nil && (ctx.Err() == nil || len(rounds) == 0) {
			return err
		}
		if err != nil {
			fmt.Fprintln(progress, "stopped: the results are of the rounds that were completed")
			break
		}
		rounds = append(rounds, one)
	}
	if err := c.write(peersResults(all, rounds, idle)); err != nil {
		return err
	}
	return c.profile(ctx, all, progress)
}

// start starts and fills all requested stores that are installed. The stores that it returns are
// running, also if there is an error.
func (c *peersConfig) start(ctx context.Context, dir string, progress io.Writer) ([]*contender, error) {
	var all []*contender
	for _, kind := range c.kinds() {
		if len(c.only) > 0 && !slices.Contains(c.only, kind.Name) {
			continue
		}
		if err := kind.Missing(); err != nil {
			fmt.Fprintf(progress, "without %s: %v\n", kind.Name, err)
			continue
		}
		fmt.Fprintf(progress, "starting %s\n", kind.Name)
		home := filepath.Join(dir, kind.Name)
		if err := os.Mkdir(home, 0o755); err != nil {
			return all, err
		}
		cluster, err := kind.Start(ctx, home)
		if err != nil {
			return all, fmt.Errorf("%s: %w", kind.Name, err)
		}
		one := &contender{Kind: kind, Cluster: cluster, filled: make(map[int]*load.Generator)}
		all = append(all, one)
		if err := one.fill(ctx, c.sizes, c.keys); err != nil {
			return all, fmt.Errorf("%s: %w", kind.Name, err)
		}
	}
	return all, nil
}

// fillWorkers is how many calls are in flight while a store is filled.
const fillWorkers = 64

func (c *contender) fill(ctx context.Context, sizes []int, keys int) error {
	for _, size := range sizes {
		store, err := c.Open(ctx, fmt.Sprintf("size%d", size))
		if err != nil {
			return err
		}
		_, c.many = store.(load.BatchStore)
		g, err := load.New(store, load.Data{Keys: keys, ValueMin: size, ValueMax: size})
		if err != nil {
			return err
		}
		c.filled[size] = g
		if !c.Limit {
			if err := g.Load(ctx, fillWorkers); err != nil {
				return err
			}
		}
	}
	return nil
}

// waiting records, for each store, which share of a core it used during the turns of the others.
type waiting map[string][]float64

// during calls do, and records how much processor time the other stores use meanwhile.
func (w waiting) during(others []*contender, do func() (sample, error)) (sample, error) {
	before := make([]time.Duration, len(others))
	var err error
	for i, other := range others {
		if before[i], err = cpu(other.Pids()); err != nil {
			return sample{}, fmt.Errorf("%s: %w", other.Name, err)
		}
	}
	began := time.Now()
	s, err := do()
	if err != nil {
		return sample{}, err
	}
	took := time.Since(began)
	for i, other := range others {
		after, err := cpu(other.Pids())
		if err != nil {
			return sample{}, fmt.Errorf("%s: %w", other.Name, err)
		}
		w[other.Name] = append(w[other.Name], (after-before[i]).Seconds()/took.Seconds())
	}
	return s, nil
}

// orderOfRound returns the order in which stores take their turns in round i. Every second round is
// reversed, because a store that has just had its turn may still be busy and slow down the next one.
func orderOfRound[T any](i int, all []T) []T {
	all = slices.Clone(all)
	if i%2 == 1 {
		slices.Reverse(all)
	}
	return all
}

// round has every store make all turns.
func (c *peersConfig) round(ctx context.Context, all []*contender, idle waiting, say func(string, ...any)) (round, error) {
	done := make(round)
	for _, t := range c.turns() {
		done[t] = make(map[string]sample)
		for _, one := range all {
			if !one.can(t.act) {
				continue
			}
			others := slices.DeleteFunc(slices.Clone(all), func(other *contender) bool { return other == one || other.Limit })
			s, err := idle.during(others, func() (sample, error) { return measure(ctx, one.Pids(), one.filled[t.size], c.load(t)) })
			if err != nil {
				return nil, fmt.Errorf("%s: %w", one.Name, err)
			}
			done[t][one.Name] = s
			say("%s, %d workers, %s: %s %s/s", figures.Bytes(t.size), t.workers, t.name(), one.Name, figures.Number(s.perSecond))
		}
	}
	return done, nil
}

func (c *peersConfig) load(t turn) load.Run {
	if t.act.batch > 0 {
		t.workers = max(1, t.workers/batchShare)
	}
	return load.Run{Mix: t.act.Mix, Choice: load.Uniform, Workers: t.workers, Rate: float64(t.rate), Duration: c.time, Batch: t.act.batch}
}

// profile has ringd make all turns once more, and takes profiles meanwhile.
func (c *peersConfig) profile(ctx context.Context, all []*contender, progress io.Writer) error {
	if c.profiles == "" {
		return nil
	}
	if err := os.MkdirAll(c.profiles, 0o755); err != nil {
		return fmt.Errorf("--profiles: %w", err)
	}
	for _, one := range all {
		ringd, ok := one.Cluster.(*stores.RingdCluster)
		if !ok || one.Name != base {
			continue
		}
		for _, t := range c.turns() {
			name := fmt.Sprintf("%s-%d-%d", strings.NewReplacer("/", "-", ", ", "-", " ", "-").Replace(t.name()), t.size, t.workers)
			fmt.Fprintln(progress, "profiles of", name)
			taken := make(chan error, 1)
			go func() { taken <- ringd.Profile(ctx, c.profiles, name, c.time) }()
			_, err := measure(ctx, nil, one.filled[t.size], c.load(t))
			if err := errors.Join(err, <-taken); err != nil {
				return err
			}
		}
	}
	return nil
}
