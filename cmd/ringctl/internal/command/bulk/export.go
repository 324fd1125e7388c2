package bulk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/exporting"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// exportFlags are the flags of "ringctl export".
type exportFlags struct {
	bucketType, bucket string
	format             string
	read               cli.ReadFlags
	all, resume        bool
	allowEmpty         bool
	workers            int
	retryFor           time.Duration
	quiet              bool
}

func exportCommand(ctl *cli.Session) *cobra.Command {
	var f exportFlags
	cmd := &cobra.Command{
		Use:   "export {--bucket BUCKET | --all} [FILE | -]",
		Short: "Write the keys and values of a bucket, or of all, as lines or a table",
		Long: `export writes all keys of a bucket with their values, a line each, to a file or
(by default, and for -) to stdout; "ringctl help format" says what a line looks
like. A file whose name ends in .gz is compressed. "import" gives the same keys
and values again.

A file whose name ends in .csv or .tsv gets a table, unless --format says otherwise.
Each field of a JSON object has a column, and each sibling a row. The table is
written once all keys are read. Until then they take space beside FILE, or in TMPDIR.

An object of a data type takes a line for each element or field. With --all, each
line names its bucket. Both kinds of export need a majority of each key's owners,
and stop at a key that can't be read. "ringctl backup" also keeps bucket types,
settings and users. The bucket type feed-groups is exported only if it is named.

It is not a snapshot: each key is as it was when it was read. A key that is deleted
meanwhile, or expires, is left out and counted.

A file is written as FILE` + exporting.PartSuffix + ` and gets its name when it is complete. An export
that was interrupted, or stopped because members were down for --retry-for, can be
continued with --resume. A key that can't be read though others can is left out:
it is named on stderr, and the exit code is 1.

With "-o json" the outcome is an object: bucket, lines, failed, gone, resumed,
bytes, seconds, per_second, complete, failures. It goes to stdout, or to stderr
where the lines go to stdout.`,
		Example: `  ringctl export --bucket debian debian.jsonl.gz
  ringctl export --bucket debian debian.jsonl.gz --resume
  ringctl export --bucket people people.csv
  ringctl export --all everything.jsonl.gz
  ringctl export --bucket carts | head -3
  ringctl export --bucket carts --r all carts.jsonl -o json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := "-"
			if len(args) == 1 {
				path = args[0]
			}
			return runExport(ctl, cmd, f, path)
		},
	}
	flags := cmd.Flags()
	ctl.BucketTypeFlag(cmd, &f.bucketType)
	flags.StringVar(&f.bucket, "bucket", "", "bucket to export")
	flags.BoolVar(&f.all, "all", false, "export all buckets, of all types unless --bucket-type is given")
	cmd.MarkFlagsMutuallyExclusive("all", "bucket")
	flags.StringVar(&f.format, "format", "", "jsonl, csv or tsv (default: as the name of FILE says, or else jsonl)")
	f.read.Define(cmd)
	flags.BoolVar(&f.allowEmpty, "allow-empty", false, "replace an existing FILE even if there is nothing to export")
	flags.BoolVar(&f.resume, "resume", false, "resume an export to FILE that was interrupted")
	flags.IntVar(&f.workers, "workers", exporting.DefaultWorkers,
		"keys read concurrently, each of which may take 16 MiB of memory")
	flags.DurationVar(&f.retryFor, "retry-for", retry.DefaultRetryFor, "how long to try while members are down")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, "no progress on stderr")
	return cmd
}

func runExport(ctl *cli.Session, cmd *cobra.Command, f exportFlags, path string) error {
	if path == "-" {
		ctl.SetAnswered(true) // the exported lines are the result, even if there are none
	}
	if err := cli.CheckWorkers(f.workers, f.retryFor); err != nil {
		return err
	}
	switch {
	case !f.all && !cmd.Flags().Changed("bucket"):
		return exit.Usagef(`required flag(s) "bucket" not set: name a bucket, or give --all`)
	case f.resume && path == "-":
		return exit.Usagef("--resume needs FILE: an export to stdout can't be resumed")
	case path != "-" && isIrregular(path):
		return exit.New(exit.Usage, "name a regular file, or give - and redirect stdout",
			"%s is not a regular file, and the export would replace it with one", path)
	case path != "-" && backupfile.IsBackup(path):
		return exit.New(exit.Precondition, "export to another file", "%s is a backup, which the export would overwrite",
			path)
	}
	delimiter, err := exportDelimiter(f.format, path)
	if err != nil {
		return err
	}
	ctx := cmd.Context()
	c, err := ctl.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	cluster, bucketType, err := cli.Target(ctx, c, f.bucketType)
	if err != nil {
		return err
	}
	if redisrecord.IsPagesType(bucketType) {
		return exporting.ErrRedisPages
	}
	var scan *exporting.ScanConfig
	if f.all && !cmd.Flags().Changed("bucket-type") {
		f.bucketType = ""
	}
	// A get returns Redis' keys as they are stored. Only a scan loads the pages that small keys may have.
	scansRedis := bucketType.GetName() == redisrecord.Type && bucketType.GetStrict() && len(f.read.Options(cmd)) == 0
	if f.all || scansRedis || bucketType.GetData() != ringdv1.DataKind_DATA_KIND_NONE {
		if scan, err = exportScan(ctl, cmd, f, c, bucketType); err != nil {
			return err
		}
	}
	var bucketScan *exporting.BucketScan
	if scan == nil && len(f.read.Options(cmd)) == 0 && exporting.CanScan(bucketType) {
		if bucketScan, err = exportBucketScan(ctx, ctl, f, c, bucketType); err != nil {
			return err
		}
	}
	var out *exporting.Output
	summary := ctl.Err
	if path == "-" {
		out = exporting.Stream(ctl.Data())
	} else {
		note := ""
		target := exporting.Target{Cluster: cluster, BucketType: f.bucketType, Bucket: []byte(f.bucket)}
		if out, note, err = exporting.File(path, target, f.resume); err != nil {
			return err
		}
		summary = ctl.Out
		if note != "" {
			fmt.Fprintln(ctl.Err, "note:", note)
		}
	}
	if delimiter != 0 {
		out.AsTable(delimiter)
	}
	config := exporting.Config{
		Scan: scan, Bucket: c.BucketType(f.bucketType).Bucket(f.bucket), ReadOptions: f.read.Options(cmd),
		Workers: f.workers, RetryPolicy: retry.Policy{RetryFor: f.retryFor}, Checkpoint: exporting.DefaultCheckpoint,
		Never: bucketType.GetDefaultTtl().AsDuration() > 0, BucketScan: bucketScan, AllowEmpty: f.allowEmpty,
	}
	if f.read.R.Given {
		config.ListOptions = []client.ListOption{client.R(f.read.R.Value)}
	}
	// A progress bar among the exported lines on the same terminal would make both unreadable.
	if !f.quiet && (path != "-" || !ctl.OutTerminal) {
		config.Progress = progress.New(ctl.Err, ctl.ErrTerminal, "exported", func() (int64, int64) { return 0, 0 })
	}
	report := exporting.Run(ctx, out, config)
	config.Progress.Close()
	hasReadAll := report.Stopped == nil || errors.Is(report.Stopped, exporting.ErrEmpty)
	if !f.all && hasReadAll && report.Counts == (exporting.Counts{}) {
		ctl.Note(fmt.Sprintf("bucket %q of type %s has no keys: check --bucket and --bucket-type",
			f.bucket, bucketType.GetName()))
		ctl.ExplainBucket(ctx, c, f.bucketType, f.bucket)
	}
	if n := report.SeveralRows; n > 0 {
		fmt.Fprintf(ctl.Err,
			"note: %d keys have siblings, and a row for each: import --overwrite would keep only the last row\n", n)
	}
	unit := "keys"
	if scan != nil {
		unit = "lines" // sets and maps are exported as one line per element or field
	}
	return reportExport(ctl, summary, f.bucket, unit, report, out.Resumable())
}

// isIrregular reports whether path is a link, a pipe, a device or a directory.
func isIrregular(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && !info.Mode().IsRegular()
}

// exportBucketScan returns the configuration for scanning a large bucket of plain values.
func exportBucketScan(
	ctx context.Context, ctl *cli.Session, f exportFlags, c *client.Client, t *ringdv1.BucketType,
) (*exporting.BucketScan, error) {
	status, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return nil, err
	}
	who, _ := c.Accounts().WhoAmI(ctx, &ringdv1.WhoAmIRequest{}) // without an answer, the export is only slower
	return &exporting.BucketScan{
		Cluster:    ctl.RecordsOf(c, min(f.workers, records.DefaultWorkers), 0),
		Partitions: status.Partitions,
		HasRate:    t.GetRequestRate() > 0 || who.GetUser().GetWorkRate() > 0,
	}, nil
}

// exportScan returns the scan configuration for exporting all buckets, a Redis database, or a bucket
// of a data type such as a set. An empty f.bucketType selects all bucket types.
func exportScan(
	ctl *cli.Session, cmd *cobra.Command, f exportFlags, c *client.Client, t *ringdv1.BucketType,
) (*exporting.ScanConfig, error) {
	if len(f.read.Options(cmd)) > 0 {
		return nil, exit.Usagef("read options such as --r apply only to an export of one bucket of plain values: this export asks all owners that are up, and needs a majority")
	}
	if !cmd.Flags().Changed("workers") {
		f.workers = records.DefaultWorkers
	}
	status, err := c.Admin().Status(cmd.Context(), &ringdv1.StatusRequest{})
	if err != nil {
		return nil, err
	}
	scan := &exporting.ScanConfig{
		Cluster:     ctl.RecordsOf(c, f.workers, f.retryFor),
		Partitions:  status.Partitions,
		BucketTypes: []*ringdv1.BucketType{t},
		Bucket:      f.bucket,
	}
	if f.bucketType == "" {
		scan.BucketTypes, err = bucketTypesWith(cmd.Context(), c, t)
		scan.BucketTypes = slices.DeleteFunc(scan.BucketTypes, records.IsFeedGroups)
	}
	return scan, err
}

// transferSummary is the result of an import or export in JSON.
type transferSummary struct {
	Bucket    string            `json:"bucket"`
	Lines     int64             `json:"lines"`
	Stored    *int64            `json:"stored,omitempty"` // imports only
	Keys      int64             `json:"keys,omitempty"`   // only for imports that count keys
	Failed    int64             `json:"failed"`
	Expired   *int64            `json:"expired,omitempty"` // imports only
	Gone      *int64            `json:"gone,omitempty"`    // exports only
	Resumed   int64             `json:"resumed"`
	Bytes     int64             `json:"bytes"`
	Seconds   float64           `json:"seconds"`
	PerSecond int64             `json:"per_second"`
	Complete  bool              `json:"complete"`
	Failures  []json.RawMessage `json:"failures,omitempty"`
}

func reportExport(ctl *cli.Session, w io.Writer, bucket, unit string, r exporting.Report, resumable bool) error {
	for _, f := range r.Failures {
		fmt.Fprintf(ctl.Err, "key %s: %s\n", printing.Short(f.Key), f.Reason)
	}
	if err := printExport(ctl, w, bucket, unit, r); err != nil {
		return err
	}
	again := "export again"
	switch {
	case resumable:
		again = "--resume continues it"
	case errors.Is(r.Stopped, exporting.ErrEmpty):
		again = "give --allow-empty if that is expected"
	case errors.Is(r.Stopped, client.ErrDenied):
		again = "" // the error already names the missing grant
	}
	switch {
	case r.Stopped != nil:
		return exit.Stopped("the export", r.Stopped, again)
	case r.Failed > 0:
		return exit.New(exit.Failed, "these keys are missing from the export", "%d keys could not be read: %s",
			r.Failed, missing(r))
	}
	return nil
}

// missing lists the first few keys that could not be exported, for the final error message. Each
// failure in this run has already been printed on its own line.
func missing(r exporting.Report) string {
	const most = 5
	var names []string
	for _, f := range r.Failures[:min(len(r.Failures), most)] {
		names = append(names, printing.Short(f.Key))
	}
	if more := r.Failed - int64(len(names)); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}

func printExport(ctl *cli.Session, w io.Writer, bucket, unit string, r exporting.Report) error {
	rate := float64(r.Keys-r.Resumed) / max(r.Elapsed.Seconds(), 0.001)
	if ctl.JSON() {
		out := transferSummary{
			Bucket: bucket, Lines: r.Keys, Failed: r.Failed, Gone: &r.Gone, Resumed: r.Resumed, Bytes: r.Bytes,
			Seconds: printing.Seconds(r.Elapsed), PerSecond: int64(rate), Complete: r.Stopped == nil,
		}
		for _, f := range r.Failures {
			out.Failures = append(out.Failures, f.JSON())
		}
		return printing.JSON(w, out)
	}
	more := ""
	if r.Gone > 0 {
		more += fmt.Sprintf(", %d deleted or expired meanwhile", r.Gone)
	}
	if r.Resumed > 0 {
		more += fmt.Sprintf(", %d of them written before", r.Resumed)
	}
	_, err := fmt.Fprintf(w, "%d %s from %s, %d failed%s; %s in %.1f s, %.0f/s\n",
		r.Keys, unit, bucketText(bucket), r.Failed, more, progress.Bytes(r.Bytes), r.Elapsed.Seconds(), rate)
	return err
}
