package bench

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/benching"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/load"
)

// benchFlags are the flags of "ringctl bench".
type benchFlags struct {
	workload, mix, distribution string
	valueSize                   string
	data                        load.Dataset
	run                         load.Run
	warmUp                      time.Duration
	r, w                        cli.QuorumFlag
	sloppy                      cli.SloppyFlags
	bucketType, bucket          string
	keep                        bool
	plot                        string
	quiet                       bool
}

func benchCommand(ctl *cli.Session) *cobra.Command {
	var f benchFlags
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure what the cluster does under load",
		Long: `bench writes keys to a bucket of its own, reads and writes them for a while, prints
how many operations were done and how long they took, and deletes the keys. Run it
where your clients are. On a member's machine it competes with the member for cores.

--workload is one of YCSB's core workloads:

  a  50 % get, 50 % put              d  95 % get of the newest keys, 5 % insert
  b  95 % get, 5 % put               e  95 % scan of 1 to 100 keys, 5 % insert
  c  get only                        f  50 % get, 50 % update (read and write back)

--mix gives shares of get, put, update, insert and scan instead.

Without --rate each worker begins its next operation when the last has ended. With
it, operations are due at fixed times, and each latency counts from then. That is
the latency that independent users would see.

Each value carries its key and a checksum. If one that is read is wrong, bench ends
with exit code 1 and leaves the bucket as it is. Operations that fail are counted,
and the run continues. After Ctrl-C it prints what was measured, and cleans up.

With "-o json" it prints an object; docs/benchmarks.md says what is in it, and how
to read the numbers.`,
		Example: `  ringctl bench
  ringctl bench --workload b --keys 1000000 --workers 256 --duration 1m
  ringctl bench --mix put=100 --value-size 100 --batch 100
  ringctl bench --mix get=50,put=50 --distribution uniform --rate 2000 --plot rate.html
  ringctl bench --workload c --r one --count 100000 -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(cmd *cobra.Command, _ []string) error { return runBench(ctl, cmd, f) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.workload, "workload", "a", "a, b, c, d, e or f of YCSB")
	flags.StringVar(&f.mix, "mix", "", "shares of get, put, update, insert and scan, such as get=95,put=5")
	flags.StringVar(&f.distribution, "distribution", "",
		"which keys: uniform, zipfian or latest (default: as the workload has it, zipfian with --mix)")
	flags.IntVar(&f.data.Keys, "keys", 10_000,
		"keys to load before: more than the members' caches hold, to measure disks")
	flags.StringVar(&f.valueSize, "value-size", "1000", "bytes of a value, or a range such as 100-10000")
	flags.IntVar(&f.run.Workers, "workers", 64, "requests in flight at most")
	flags.DurationVar(&f.run.Duration, "duration", 30*time.Second, "how long to measure")
	flags.Int64Var(&f.run.Count, "count", 0, "measure so many operations, however long that takes")
	flags.Float64Var(&f.run.Rate, "rate", 0,
		"operations that are due per second (default: as many as the workers can do)")
	flags.DurationVar(&f.warmUp, "warm-up", 5*time.Second, "how long to run the load before measuring")
	flags.IntVar(&f.run.Batch, "batch", 1, "keys per request, for gets, puts and inserts")
	ctl.BucketTypeFlag(cmd, &f.bucketType)
	flags.StringVar(&f.bucket, "bucket", "", "bucket to use, which has to be empty (default: a new name)")
	cli.DefineCount(cmd, &f.r, "r", "read quorum: a number, one, quorum or all (default: as the bucket type says)")
	cli.DefineCount(cmd, &f.w, "w", "write quorum: a number, one, quorum or all (default: as the bucket type says)")
	f.sloppy.Define(cmd)
	flags.BoolVar(&f.keep, "keep", false, "leave the keys there")
	flags.StringVar(&f.plot, "plot", "", "write an HTML file that shows throughput and latencies over time")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, "no progress on stderr")
	cmd.MarkFlagsMutuallyExclusive("workload", "mix")
	cmd.MarkFlagsMutuallyExclusive("duration", "count")
	cli.Must(cmd.RegisterFlagCompletionFunc("workload",
		cobra.FixedCompletions([]string{"a", "b", "c", "d", "e", "f"}, cobra.ShellCompDirectiveNoFileComp)))
	cli.Must(cmd.RegisterFlagCompletionFunc("distribution",
		cobra.FixedCompletions([]string{"uniform", "zipfian", "latest"}, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// complete validates the flags, and derives the workload and the value sizes from them.
func (f *benchFlags) complete(cmd *cobra.Command) error {
	var err error
	if f.mix != "" {
		f.workload = ""
		f.run.Choice = load.Zipfian
		f.run.Mix, err = load.ParseMix(f.mix)
		if err != nil {
			return exit.Usagef("--mix %v", err)
		}
	} else {
		f.run.Mix, f.run.Choice, err = load.YCSB(f.workload)
		if err != nil {
			return exit.Usagef("--workload: %v", err)
		}
	}
	if f.distribution != "" {
		f.run.Choice = load.KeyDistribution(f.distribution)
	}
	low, high, ranged := strings.Cut(f.valueSize, "-")
	if !ranged {
		high = low
	}
	least, errLow := bytesize.Parse(low)
	most, errHigh := bytesize.Parse(high)
	if errLow != nil || errHigh != nil || max(least, most) > cli.InputBytesMax {
		return exit.Usagef("--value-size %q: give bytes, or a range of them such as 100-10kB, up to %d",
			f.valueSize, cli.InputBytesMax)
	}
	f.data.ValueMin = int(least)
	f.data.ValueMax = int(most)
	f.valueSize = strconv.FormatInt(least, 10)
	if ranged { // the report names the sizes in bytes
		f.valueSize += "-" + strconv.FormatInt(most, 10)
	}
	if f.warmUp < 0 {
		return exit.Usagef("--warm-up %v: it can't be negative", f.warmUp)
	}
	if cmd.Flags().Changed("count") {
		f.run.Duration = 0
	}
	return nil
}

// store wraps bucket in a benching.Store that uses the quorum options from the flags.
func (f *benchFlags) store(cmd *cobra.Command, bucket *client.Bucket) *benching.Store {
	var gets []client.GetOption
	var scans []client.ListOption
	var writes []cli.WriteOption
	if f.r.Given {
		gets = append(gets, client.R(f.r.Value))
		scans = append(scans, client.R(f.r.Value))
	}
	if f.w.Given {
		writes = append(writes, client.W(f.w.Value))
	}
	if s := f.sloppy.Option(cmd); s != nil {
		gets = append(gets, *s)
		writes = append(writes, *s)
	}
	return benching.NewStore(bucket, gets, scans, cli.AsPut(writes), cli.AsDelete(writes))
}

func runBench(ctl *cli.Session, cmd *cobra.Command, f benchFlags) error {
	if err := f.complete(cmd); err != nil {
		return err
	}
	ctx := cmd.Context()
	c, err := ctl.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, _, err := plainTarget(ctx, c, f.bucketType); err != nil {
		return err
	}
	if f.bucket == "" {
		f.bucket = "ringctl-bench-" + strings.ToLower(rand.Text()[:8])
	}
	bucket := c.BucketType(f.bucketType).Bucket(f.bucket)
	for _, err := range bucket.Keys(ctx) {
		if err != nil {
			return err
		}
		return exit.New(exit.Precondition, "name an empty bucket, or leave out --bucket",
			"bench needs an empty bucket, but bucket %s has keys",
			printing.Name(f.bucket))
	}
	g, err := load.New(f.store(cmd, bucket), f.data)
	if err == nil {
		err = g.Validate(f.run)
	}
	if err != nil {
		return exit.Usagef("%v", err)
	}
	var plotFile *os.File
	if f.plot != "" {
		if plotFile, err = os.Create(f.plot); err != nil {
			return err
		}
		defer plotFile.Close()
	}
	b := &benchRun{Session: ctl, flags: f, client: c, generator: g}
	measured := b.measure(ctx, plotFile)
	if wrong, ok := errors.AsType[*load.WrongValue](measured); ok {
		return exit.New(exit.Failed,
			fmt.Sprintf("no key was deleted: look into bucket %s of type %s", f.bucket, f.bucketType), "%v", wrong)
	}
	if measured != nil && ctx.Err() == nil && !f.keep {
		fmt.Fprintf(ctl.Err, "note: %v: deleting the keys\n", measured)
	}
	cleaned := b.clean(ctx)
	if measured != nil && cleaned != nil {
		fmt.Fprintln(ctl.Err, "note:", cleaned)
		return measured
	}
	return cmp.Or(measured, cleaned)
}

// plainTarget is like cli.Target, but rejects bucket types that hold data types such as counters or
// sets.
func plainTarget(
	ctx context.Context, c *client.Client, name string,
) (cluster string, t *ringdv1.BucketType, err error) {
	cluster, t, err = cli.Target(ctx, c, name)
	if err == nil && t.GetData() != ringdv1.DataKind_DATA_KIND_NONE {
		err = exit.Usagef("bucket type %s has data type %s, but bench supports only plain values",
			name, printing.DataKind(t))
	}
	return cluster, t, err
}
