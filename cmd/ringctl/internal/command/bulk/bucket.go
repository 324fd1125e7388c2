package bulk

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/deleting"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

func bucketCommand(ctl *cli.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bucket",
		Short: "Delete all keys of a bucket, or those with a prefix",
		Long: `A bucket is a namespace of keys. It exists as long as it holds a key, and need not
be created. "ringctl buckets" lists the buckets.`,
		Example: `  ringctl bucket drop carts`,
	}
	return cli.WithSubcommands(cmd, bucketDropCommand(ctl), bucketDeleteCommand(ctl))
}

// bucketDeleteFlags are the flags of "ringctl bucket delete".
type bucketDeleteFlags struct {
	key      cli.KeyFlags
	prefix   string
	yes      bool
	workers  int
	retryFor time.Duration
	quiet    bool
}

func bucketDeleteCommand(ctl *cli.Session) *cobra.Command {
	var f bucketDeleteFlags
	cmd := &cobra.Command{
		Use:   "delete BUCKET",
		Short: "Delete the keys of a bucket one by one",
		Long: `delete asks whether to continue, lists the keys of a bucket, and deletes each as it was
when it was read. A value that is written in the meantime stays, and a strict key
with such a value is counted as kept. With last-write-wins, the later of the write and
the deletion wins. Counters, sets and other data types are cleared, and concurrent
changes stay. Keys that are created in the meantime may be deleted or not. Values
come back only from a backup: see "ringctl backup" and "ringctl restore". If
nobody writes to the bucket, "ringctl bucket drop" is much faster.

With --prefix, it deletes only the keys that begin with it, such as one tenant's. The
members then do the work, and count only the deleted keys.

It may be interrupted: the same command continues with the keys that are left. It
stops by itself when members have been down for --retry-for. If a key can't be
deleted the others continue, and the exit code is 1.

Where it can't ask, because the input is not a terminal, it needs --yes. With
"-o json" the outcome is an object: bucket, deleted, kept, gone (deleted by others
meanwhile), failed, bytes, seconds, per_second, complete, failures.`,
		Example: `  ringctl bucket delete carts
  ringctl bucket delete sessions --bucket-type cache --yes
  ringctl bucket delete users --prefix acme/
  ringctl bucket delete carts --yes -o json`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, _, err := f.key.Read(args)
			if err != nil {
				return err
			}
			if err := f.readPrefix(cmd); err != nil {
				return err
			}
			return runBucketDelete(ctl, cmd, f, bucket)
		},
	}
	flags := cmd.Flags()
	f.key.Define(ctl, cmd)
	flags.StringVar(&f.prefix, "prefix", "", "delete only the keys that begin with this")
	flags.BoolVar(&f.yes, "yes", false, "don't ask")
	flags.IntVar(&f.workers, "workers", deleting.DefaultWorkers,
		"keys to delete concurrently; more are faster, but slow down other clients")
	flags.DurationVar(&f.retryFor, "retry-for", retry.DefaultRetryFor, "how long to try while members are down")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, "no progress on stderr")
	return cmd
}

// readPrefix checks --prefix, and decodes it if --base64 is set.
func (f *bucketDeleteFlags) readPrefix(cmd *cobra.Command) (err error) {
	if !cmd.Flags().Changed("prefix") {
		return nil
	}
	if cmd.Flags().Changed("workers") {
		return exit.Usagef("--workers does not apply to --prefix, whose keys the members delete")
	}
	f.prefix, err = f.key.Name("--prefix", f.prefix)
	if err == nil && f.prefix == "" {
		return exit.Usagef("--prefix is empty: give it a value, or leave it out to delete all keys")
	}
	return err
}

func runBucketDelete(ctl *cli.Session, cmd *cobra.Command, f bucketDeleteFlags, bucket string) error {
	if err := cli.CheckWorkers(f.workers, f.retryFor); err != nil {
		return err
	}
	ctx := cmd.Context()
	c, err := ctl.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	bucketType, err := confirmBucket(ctx, ctl, c, f.key.BucketType, bucket, f.prefix, f.yes)
	if err != nil {
		return err
	}
	config := deleting.Config{
		Bucket:      c.BucketType(f.key.BucketType).Bucket(bucket),
		Clear:       bucketType.GetData() != ringdv1.DataKind_DATA_KIND_NONE,
		Strict:      bucketType.GetStrict(),
		Workers:     f.workers,
		RetryPolicy: retry.Policy{RetryFor: f.retryFor},
	}
	if !f.quiet {
		config.Progress = progress.New(ctl.Err, ctl.ErrTerminal, "deleted", func() (int64, int64) { return 0, 0 })
	}
	var report deleting.Report
	if f.prefix == "" {
		report = deleting.Run(ctx, config)
	} else {
		report = deleting.RunPrefix(ctx, c, &ringdv1.DeletePrefixRequest{
			BucketType: f.key.BucketType,
			Bucket:     []byte(bucket),
			Prefix:     []byte(f.prefix),
		}, config)
	}
	config.Progress.Close()
	if report.Stopped == nil && report.Deleted+report.Kept+report.Gone+report.Failed == 0 {
		ctl.Note(fmt.Sprintf("no such keys were found in the bucket type %s: \"ringctl buckets --all-types\" lists the buckets that have keys",
			f.key.BucketType))
	}
	return reportDeleted(ctl, bucket, report)
}

// confirmBucket asks whether to delete the keys of a bucket that begin with prefix, and returns the bucket's type.
func confirmBucket(
	ctx context.Context, ctl *cli.Session, c *client.Client, bucketType, bucket, prefix string, yes bool,
) (*ringdv1.BucketType, error) {
	cluster, t, err := cli.Target(ctx, c, bucketType)
	if err != nil {
		return nil, err
	}
	keys := "all keys"
	if prefix != "" {
		keys = "the keys with the prefix " + printing.Name(prefix)
	}
	what := fmt.Sprintf("%s of bucket %s (bucket type %s) in cluster %s",
		keys, printing.Name(bucket), bucketType, cluster)
	if t.GetShared() {
		what += " and at all sites that get its writes"
	}
	return t, ctl.ConfirmDeletion(ctx, what, yes)
}

// reportDeleted prints the result. If the deletion is incomplete, it returns an error with advice.
func reportDeleted(ctl *cli.Session, bucket string, r deleting.Report) error {
	for _, f := range r.Failures {
		fmt.Fprintf(ctl.Err, "key %s: %s\n", printing.Short(f.Key), f.Reason)
	}
	if more := r.Failed - int64(len(r.Failures)); more > 0 {
		fmt.Fprintf(ctl.Err, "and %d more failures\n", more)
	}
	if err := printDeleted(ctl, bucket, r); err != nil {
		return err
	}
	const again = "the same command continues with the remaining keys"
	switch {
	case r.Stopped != nil:
		return exit.Stopped("the deletion", r.Stopped, again)
	case r.Failed > 0:
		return exit.New(exit.Failed, again, "%d keys were not deleted", r.Failed)
	}
	return nil
}

// deleteSummary is the JSON output of "ringctl bucket delete".
type deleteSummary struct {
	Bucket    string            `json:"bucket"`
	Deleted   int64             `json:"deleted"`
	Kept      int64             `json:"kept"`
	Gone      int64             `json:"gone"`
	Failed    int64             `json:"failed"`
	Bytes     int64             `json:"bytes"`
	Seconds   float64           `json:"seconds"`
	PerSecond int64             `json:"per_second"`
	Complete  bool              `json:"complete"`
	Failures  []json.RawMessage `json:"failures,omitempty"`
}

func printDeleted(ctl *cli.Session, bucket string, r deleting.Report) error {
	rate := float64(r.Deleted) / max(r.Elapsed.Seconds(), 0.001)
	if ctl.JSON() {
		out := deleteSummary{
			Bucket: bucket, Deleted: r.Deleted, Kept: r.Kept, Gone: r.Gone, Failed: r.Failed, Bytes: r.Bytes,
			Seconds: printing.Seconds(r.Elapsed), PerSecond: int64(rate), Complete: r.Stopped == nil,
		}
		for _, f := range r.Failures {
			out.Failures = append(out.Failures, f.JSON())
		}
		return printing.JSON(ctl.Out, out)
	}
	more := ""
	if r.Kept > 0 {
		more += fmt.Sprintf(", %d written meanwhile and kept", r.Kept)
	}
	if r.Gone > 0 {
		more += fmt.Sprintf(", %d gone meanwhile", r.Gone)
	}
	size := progress.Bytes(r.Bytes) + " "
	if r.Bytes == 0 && r.Deleted > 0 { // the size is unknown for a prefix, and for data types
		size = ""
	}
	_, err := fmt.Fprintf(ctl.Out, "%d keys of %s deleted, %d failed%s; %sin %.1f s, %.0f/s\n",
		r.Deleted, printing.Name(bucket), r.Failed, more, size, r.Elapsed.Seconds(), rate)
	return err
}
