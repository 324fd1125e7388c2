package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/internal/load"
	"github.com/ringd/ringd/internal/testing/released"
)

// largeShares has, for each size of values, its share of the loaded bytes. All sizes are in one
// cluster, because a cluster for each would take five times the disk space.
var largeShares = map[int]int{100: 2, 1 << 10: 18, 10 << 10: 30, 100 << 10: 25, 1 << 20: 25}

// largeRow is one kind of load.
type largeRow struct {
	name       string
	valueBytes int
	// slowTurn measures one turn on the slow disk. Without it, the row measures the costs of kind on the real disk.
	slowTurn func(*largeCluster, context.Context, keySet) error
	kind     load.Kind
	isCached bool
}

// largeRows are measured in this order. Rows that restart the members follow those that need
// version tables, and large puts come last, so that their compactions count in no other row.
var largeRows = []largeRow{
	{name: "slow-get-10KiB", valueBytes: 10 << 10, slowTurn: (*largeCluster).gets},
	{name: "slow-get-100KiB", valueBytes: 100 << 10, slowTurn: (*largeCluster).getsBesideSmall},
	{name: "slow-get-1MiB", valueBytes: 1 << 20, slowTurn: (*largeCluster).getsBesideSmall},
	{name: "slow-range", valueBytes: 1 << 10, slowTurn: (*largeCluster).duringRange},
	{name: "slow-verify", valueBytes: 1 << 10, slowTurn: (*largeCluster).duringVerify},
	{name: "slow-start", valueBytes: 1 << 10, slowTurn: (*largeCluster).afterStart},
	{name: "slow-repair", valueBytes: 1 << 10, slowTurn: (*largeCluster).duringRepair},
	{name: "get-100B-cached", valueBytes: 100, kind: load.Get, isCached: true},
	{name: "get-1KiB-cached", valueBytes: 1 << 10, kind: load.Get, isCached: true},
	{name: "get-100B", valueBytes: 100, kind: load.Get},
	{name: "get-1KiB", valueBytes: 1 << 10, kind: load.Get},
	{name: "put-100B-cached", valueBytes: 100, kind: load.Put, isCached: true},
	{name: "put-1KiB-cached", valueBytes: 1 << 10, kind: load.Put, isCached: true},
	{name: "put-100B", valueBytes: 100, kind: load.Put},
	{name: "put-1KiB", valueBytes: 1 << 10, kind: load.Put},
	{name: "put-10KiB", valueBytes: 10 << 10, kind: load.Put},
	{name: "put-100KiB", valueBytes: 100 << 10, kind: load.Put},
}

func largeRowNames() (all []string) {
	for _, row := range largeRows {
		all = append(all, row.name)
	}
	return all
}

// largeData is what the commands large and churn both configure.
type largeData struct {
	pathConfig
	dataset
	memberMegabytes int
}

func (c *largeData) largeFlags(f *pflag.FlagSet, megabytes int) {
	c.flags(f)
	c.cluster.Members = 3
	f.StringVar(&c.data, "data", "",
		"directory that keeps the loaded clusters for later runs; on the file system of --dir")
	f.IntVar(&c.memberMegabytes, "megabytes", megabytes, "size of the values on each member")
	f.IntVar(&c.cluster.Partitions, "partitions", cmp.Or(c.cluster.Partitions, 64), "partitions of the cluster")
	f.StringVar(&c.cluster.Memory, "memory", cmp.Or(c.cluster.Memory, "512MiB"), "memory of each member")
}

// inFolders calls work with a temporary folder, and with the folder for loaded clusters.
func (c *largeData) inFolders(
	ctx context.Context, work func(ctx context.Context, home, data string) error,
) (err error) {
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
	return work(ctx, home, data)
}

func (c *largeData) setup() string {
	return fmt.Sprintf("Three members with --memory %s, %d partitions, and %d MB of random values on each.",
		c.cluster.Memory, c.cluster.Partitions, c.memberMegabytes)
}

// largeConfig configures the comparison of two builds with more data than memory.
type largeConfig struct {
	largeData
	only         []string
	loadOnly     []string
	sizes        []int
	operations   int
	putMegabytes int
	rounds       int
	turn         time.Duration
	delay        time.Duration
}

func largeCommand() *cobra.Command {
	var c largeConfig
	cmd := &cobra.Command{
		Use:   "large",
		Short: "Measure data larger than memory, large values and a slow disk, beside another build",
		Long: `large has each build load three members with values of all --sizes, and the two clusters take
turns. Each ringd needs its ringctl beside it. The disk needs room for 7.5 times --megabytes.

The rows "slow-" run on a copy behind FUSE, and need root. The other rows run on the loaded
clusters themselves, so their puts stay in --data. Remove a build's folder there to load anew.`,
		Example: `  go run . large --data /var/tmp/large --dir /var/tmp --only put-10KiB,slow-repair`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c.progress = cmd.ErrOrStderr()
			if err := c.validate(); err != nil {
				return err
			}
			return c.inFolders(cmd.Context(), c.run)
		},
	}
	f := cmd.Flags()
	c.largeFlags(f, 2700)
	f.StringVar(&c.baseline, "baseline", released.Transactions,
		"the ringd that is compared with: a path, or a commit to build")
	f.StringSliceVar(&c.only, "only", largeRowNames(), "rows to measure")
	f.StringSliceVar(&c.loadOnly, "load-only", nil,
		"fill --data for these builds, baseline or ringd, and measure nothing")
	f.IntSliceVar(&c.sizes, "sizes", slices.Sorted(maps.Keys(largeShares)),
		"sizes of the loaded values; rows of other sizes are left out")
	f.IntVar(&c.operations, "operations", 60_000, "gets or puts of each build in a row on the real disk")
	f.IntVar(&c.putMegabytes, "put-megabytes", 300, "the most that these operations write")
	f.IntVar(&c.rounds, "rounds", 2, "slow disk: turns of each build in a row")
	f.DurationVar(&c.turn, "time", 4*time.Second, "slow disk: length of a turn")
	f.DurationVar(&c.delay, "delay", 5*time.Millisecond, "slow disk: time that is added to each uncached read")
	return cmd
}

func (c *largeConfig) validate() error {
	slices.Sort(c.sizes)
	c.sizes = slices.Compact(c.sizes)
	switch {
	case min(c.memberMegabytes, c.operations, c.putMegabytes, c.rounds) < 1 || min(c.turn, c.delay) <= 0:
		return errors.New("--megabytes, --operations, --put-megabytes, --rounds, --time and --delay have to be above 0")
	case len(c.sizes) == 0 || slices.ContainsFunc(c.sizes, func(size int) bool { return largeShares[size] == 0 }):
		return fmt.Errorf("--sizes is %v: use some of %v", c.sizes, slices.Sorted(maps.Keys(largeShares)))
	case len(c.loadOnly) > 0 && c.data == "":
		return errors.New("--load-only needs --data")
	case len(c.loadOnly) > 0:
		return validateChoice("--load-only", c.loadOnly, comparedBuilds)
	}
	return cmp.Or(validateChoice("--only", c.only, largeRowNames()),
		stores.Ringd(stores.RingdConfig{Program: c.ringd}).Missing())
}

// keySets returns the loaded keys, for each of c.sizes.
func (c *largeConfig) keySets() (all []keySet) {
	shares := 0
	for _, size := range c.sizes {
		shares += largeShares[size]
	}
	for _, size := range c.sizes {
		bytes := c.memberMegabytes * 1e6 * largeShares[size] / shares
		all = append(all, keySet{fmt.Sprintf("%07d", size), (bytes + size - 1) / size, size})
	}
	return all
}

// rows returns the rows of one disk that the flags ask for.
func (c *largeConfig) rows(isSlow bool) (rows []largeRow) {
	for _, row := range largeRows {
		isChosen := slices.Contains(c.only, row.name) && slices.Contains(c.sizes, row.valueBytes)
		if isChosen && isSlow == (row.slowTurn != nil) {
			rows = append(rows, row)
		}
	}
	return rows
}

func (c *largeConfig) run(ctx context.Context, home, data string) (err error) {
	programs := map[string]string{base: c.ringd}
	programs[baseline], err = c.baselineProgram(ctx, data)
	if err != nil {
		return fmt.Errorf("--baseline: %w", err)
	}
	pair := largeComparison{config: c, results: figures.Table{Head: []string{"row", "figure", baseline, base, "ratio"}}}
	for _, build := range comparedBuilds {
		if len(c.loadOnly) > 0 && !slices.Contains(c.loadOnly, build) {
			continue
		}
		loaded := c.loadedDir(filepath.Join(data, build), c.memberMegabytes)
		for _, size := range c.sizes {
			loaded += fmt.Sprint("-", size)
		}
		if err := c.loadOnce(ctx, programs[build], loaded, c.keySets()...); err != nil {
			return fmt.Errorf("loading %s: %w", build, err)
		}
		pair.clusters = append(pair.clusters, &largeCluster{
			config:  c,
			build:   build,
			program: programs[build],
			loaded:  loaded,
		})
	}
	if len(c.loadOnly) > 0 {
		return nil
	}
	errSlow := pair.onSlowDisk(ctx, home)
	errReal := pair.onRealDisk(ctx)
	text := fmt.Sprintf("%s%s The baseline is %s.\n\n%s",
		heading("More data than memory"), c.setup(), c.baseline, &pair.results)
	return errors.Join(errSlow, errReal, c.write(text))
}
