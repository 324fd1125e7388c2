package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/importing"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/private"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/cmd/ringctl/internal/redisimport"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// importFlags are the flags of "ringctl import".
type importFlags struct {
	bucketType, bucket string
	write              cli.WriteFlags
	rows               table.Options
	all, overwrite     bool
	allowEmpty         bool
	workers            int
	retryFor           time.Duration
	state              string
	fromStart          bool
	trustProgress      bool
	errorsFile         string
	quiet              bool
	redisTLSDir        string
}

// journalSuffix is appended to the input path to name the journal, the file that records an
// import's progress.
const journalSuffix = ".ringctl-import"

// checkpointEvery is the interval between checkpoints. An import that was killed repeats at most
// one interval of work.
const checkpointEvery = time.Second

func importCommand(ctl *cli.Session) *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import FILE | DIR | - | redis://HOST:PORT",
		Short: "Store the lines or rows of a file, a directory's files, or a Redis' keys",
		Long: `import stores each line of a file as a key; "ringctl help format" says what a line
looks like, and what else it reads. If a file is corrupt or in another format,
nothing is stored. JSON on stdin (-) can't be checked in advance, so the lines before
the corruption are stored. Given a directory, import stores each regular file: the key
is its relative path, with / as the separator, and the value is its content.

With --key, import stores each row of a table (CSV, TSV) as a JSON object, or each
object of a JSON file as it is. What is said of lines below holds for these too.
Several --key make one key. The first names the collection, if the bucket type has a
separator. A note says if the lines have fewer keys than there are lines.

Importing again is safe: the same value for the same key is the same write, which
members take once. A different value becomes a sibling of the key's values.
--overwrite replaces them instead, which costs a read of each key. Lines of one key
take effect in the order of the file: with --overwrite the last one stays.

Where the bucket type has a default TTL, values whose lines have no expiry are
rewritten with each import, and their TTL starts again. That also costs a read of
each key. A stored value keeps its expiry if that is later, or if the key has
other values as well.

Strict keys and keys with last-write-wins have no siblings. If such a key has a
different value, the line fails unless --overwrite is given. So it does if the key
expires earlier, unless the line gets a default TTL. A line with several values fails
for a strict key.

Lines of data types add their elements to sets and HyperLogLogs. A counter, register
or flag gets the line's value if it has none, or with --overwrite. So no count is
added twice. Only --overwrite extends an entry's expiry to that of its line, and never
a HyperLogLog's. These lines are always written to a majority of the owners. Bucket
types are not created: they have to exist.

A line that can't be stored is named on stderr with the reason (--errors has all
of them), and the others continue; the exit code is 1 then. When members are down,
each line is tried for --retry-for; then the import stops. How far it came is
recorded in FILE` + journalSuffix + ` (or in --state): the same command continues there,
and tries again what failed. The record is gone when all is stored. If a stored key is
missing, or may have lost a write, import asks for --from-start or --trust-progress.

An import that finds nothing to store fails, unless --allow-empty is given. Lines
that an earlier import has stored count as stored.

A line whose values have all expired is left out and counted. A line or file has at
most 32 MiB. With "-o json" the outcome is an object: bucket, lines, stored,
keys (how many different ones the lines have), expired, failed, resumed, bytes,
seconds, per_second, complete, failures.

` + redisImportHelp,
		Example: `  ringctl import packages.jsonl.gz --bucket debian
  ringctl import people.csv --bucket people --key id
  ringctl import orders.tsv --key customer --key order --quoting none
  ringctl import "$(go env GOROOT)/src/net" --bucket go
  ringctl import everything.jsonl.gz --all
  zcat old.jsonl.gz | ringctl import - --bucket carts --overwrite
  ringctl import carts.jsonl --bucket carts --w all --errors failed.jsonl
  ringctl import redis://10.0.0.5:6379`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return runImport(ctl, cmd, f, args[0]) },
	}
	flags := cmd.Flags()
	ctl.BucketTypeFlag(cmd, &f.bucketType)
	flags.StringVar(&f.bucket, "bucket", "",
		"bucket to store in (default: the name of FILE up to its first dot, or of DIR)")
	flags.BoolVar(&f.all, "all", false, "store each line in the bucket that it names, as written by export --all")
	cmd.MarkFlagsMutuallyExclusive("all", "bucket")
	defineRowFlags(cmd, &f.rows)
	flags.BoolVar(&f.allowEmpty, "allow-empty", false, "succeed even if there is nothing to store")
	f.write.Define(cmd)
	flags.BoolVar(&f.overwrite, "overwrite", false, "replace what a key has, instead of adding a sibling")
	flags.IntVar(&f.workers, "workers", importing.DefaultWorkers,
		"maximum number of keys in flight; above 64 only while the cluster answers quickly")
	flags.DurationVar(&f.retryFor, "retry-for", retry.DefaultRetryFor,
		"how long to try each line while members are down")
	flags.StringVar(&f.state, "state", "",
		"file that records the import's progress (default: FILE"+journalSuffix+"; none for stdin)")
	flags.BoolVar(&f.fromStart, "from-start", false, "ignore the progress of an earlier import")
	flags.BoolVar(&f.trustProgress, "trust-progress", false, "resume even if the cluster may lack keys that an earlier import has stored")
	cmd.MarkFlagsMutuallyExclusive("from-start", "trust-progress")
	flags.StringVar(&f.errorsFile, "errors", "", "write all failures to this file, as lines of JSON")
	flags.StringVar(&f.redisTLSDir, "redis-tls-dir", "",
		"directory with the ca.crt of a rediss:// server, and tls.crt and tls.key if it asks for them")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, "no progress on stderr")
	return cmd
}

func runImport(ctl *cli.Session, cmd *cobra.Command, f importFlags, path string) error {
	if err := cli.CheckWorkers(f.workers, f.retryFor); err != nil {
		return err
	}
	if redisimport.IsAddress(path) {
		return runRedisImport(ctl, cmd, f, path)
	}
	if f.redisTLSDir != "" {
		return errRedisTLSDir()
	}
	if err := f.rows.Validate(); err != nil {
		return exit.Usagef("%v", err)
	}
	if path != "-" && (backupfile.IsBackup(path) || backupfile.HasBackups(path)) {
		return exit.New(exit.Failed, `use "ringctl restore"`, "%s holds a backup, which import can't read", path)
	}
	if f.bucket == "" && !f.all {
		var err error
		f.bucket, err = bucketOf(path)
		if err != nil {
			return err
		}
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
	if len(f.rows.Keys) > 1 {
		f.rows.KeySeparator = cmp.Or(f.rows.KeySeparator, bucketType.GetSeparator(), defaultKeySeparator)
	}
	source, err := openSource(ctl, path, f.rows)
	if err != nil {
		return suggestRedis(path, err)
	}
	defer source.Close()
	if err := checkSource(ctx, ctl, source, f.quiet); err != nil {
		return suggestRedis(path, err)
	}
	target := ctl.RecordsOf(c, f.workers, f.retryFor)
	journal, err := openJournal(ctl, f, path, source, cluster)
	if err == nil && journal != nil {
		err = checkJournal(ctx, ctl, journal, target, f.trustProgress)
	}
	if err != nil {
		return err
	}
	config := importing.Config{
		Cluster:     target,
		BucketTypes: []*ringdv1.BucketType{bucketType},
		BucketType:  bucketType.GetName(),
		Bucket:      f.bucket,
		Options:     cli.AsPut(f.write.Options(cmd)),
		Overwrite:   f.overwrite,
		Journal:     journal,
		Checkpoint:  checkpointEvery,
	}
	if f.all {
		config.IsBucketTypeChosen = cmd.Flags().Changed("bucket-type")
		config.BucketTypes, err = bucketTypesWith(ctx, c, bucketType)
		if err != nil {
			return err
		}
	}
	if s := f.write.Sloppy.Option(cmd); s != nil {
		config.ReadOptions = append(config.ReadOptions, *s)
	}
	if f.errorsFile != "" {
		out, err := private.OpenFile(f.errorsFile, os.O_WRONLY|os.O_TRUNC)
		if err != nil {
			return err
		}
		defer out.Close()
		config.Errors = out
	}
	if !f.quiet {
		config.Progress = progress.New(ctl.Err, ctl.ErrTerminal, "imported", func() (int64, int64) {
			return source.Position.Load(), source.Bytes
		})
	}
	report := importing.Run(ctx, source, config)
	config.Progress.Close()
	for _, note := range append(source.Notes(), keysNote(f.rows), repeatedNote(report.Count),
		siblingsNote(report.Beside, f.overwrite), report.Note) {
		if note != "" {
			fmt.Fprintln(ctl.Err, "note:", note)
		}
	}
	if err := reportImport(ctl, f.bucket, report); err != nil || f.allowEmpty {
		return err
	}
	return checkStored(source.Name, report)
}

// checkStored returns an error if the import stored nothing, either in this run or in the earlier
// run that it resumed.
func checkStored(source string, r importing.Report) error {
	const advice = "give --allow-empty if that is expected"
	switch {
	case r.Stored > 0 || r.Resumed > 0:
		return nil
	case r.Expired > 0:
		return exit.New(exit.Failed, advice, "nothing was stored: all lines of %s have expired", source)
	}
	return exit.New(exit.Failed, advice, "nothing was stored: %s has no lines, rows or files with data", source)
}

// keysNote returns a message that shows how several --key columns are joined into a key, or "" if
// there is only one.
func keysNote(rows table.Options) string {
	if len(rows.Keys) < 2 {
		return ""
	}
	return fmt.Sprintf("the keys have the form %q", strings.Join(rows.Keys, rows.KeySeparator))
}

// repeatedNote returns a message about duplicate keys in the input, or "" if there are none.
func repeatedNote(c importing.KeyCount) string {
	switch {
	case c.Err != nil:
		return fmt.Sprintf("it is not known whether lines share their keys: %v", c.Err)
	case c.Keys == c.Lines:
		return ""
	}
	note := fmt.Sprintf("%d lines have only %d different keys", c.Lines, c.Keys)
	if c.RepeatedAt != "" {
		note += fmt.Sprintf(": %s repeats the key %s", c.RepeatedAt, printing.Short(c.RepeatedKey))
	}
	return note
}

// siblingsNote returns a message about input lines that were stored beside existing values, as
// siblings. It returns "" if there are none.
func siblingsNote(lines int64, overwrite bool) string {
	switch {
	case lines == 0:
		return ""
	case overwrite:
		return fmt.Sprintf("%d lines stand beside values that others wrote meanwhile, as siblings: import again to replace them", lines)
	}
	return fmt.Sprintf("%d lines stand beside other values of their keys, as siblings: --overwrite replaces those",
		lines)
}

// bucketTypesWith lists all bucket types. The result always includes the type passed in, even if
// the responding member has not learned of it yet.
func bucketTypesWith(ctx context.Context, c *client.Client, known *ringdv1.BucketType) ([]*ringdv1.BucketType, error) {
	list, err := c.Admin().ListBucketTypes(ctx, &ringdv1.ListBucketTypesRequest{})
	others := slices.DeleteFunc(list.GetBucketTypes(), func(t *ringdv1.BucketType) bool { return t.Name == known.Name })
	return append(others, known), err
}

// bucketText formats the bucket name of an import or export for a message. An empty name means
// --all.
func bucketText(bucket string) string {
	if bucket == "" {
		return "all buckets"
	}
	return printing.Name(bucket)
}

// bucketOf derives the default bucket name for an import from its input path.
func bucketOf(path string) (string, error) {
	if path != "-" {
		if abs, err := filepath.Abs(path); err == nil {
			if name, _, _ := strings.Cut(filepath.Base(abs), "."); name != "" && name != string(filepath.Separator) {
				return name, nil
			}
		}
	}
	return "", exit.Usagef("--bucket is missing: no bucket name can be derived from %s (--all is for lines that name their buckets)", path)
}

func openSource(ctl *cli.Session, path string, rows table.Options) (*importing.Source, error) {
	if path == "-" {
		return importing.Stdin(ctl.In, rows), nil
	}
	return importing.Open(path, rows)
}

// checkSource reads the whole input once, to find errors before anything is stored.
func checkSource(ctx context.Context, ctl *cli.Session, s *importing.Source, quiet bool) error {
	if !quiet {
		position := func() (now, total int64) { return s.Position.Load(), s.Bytes }
		defer progress.Show(ctl.Err, ctl.ErrTerminal,
			func() string { return "reading " + s.Name + " before anything is stored" }, position).Close()
	}
	return s.Check(ctx)
}

// openJournal returns the journal of the import, or nil if the import can't be resumed.
func openJournal(
	ctl *cli.Session, f importFlags, path string, s *importing.Source, cluster string,
) (*importing.Journal, error) {
	at := f.state
	if at == "" {
		if s.Identity == "" {
			return nil, nil
		}
		abs, err := filepath.Abs(path)
		if err != nil {
			return nil, err
		}
		at = abs + journalSuffix
	}
	target := importing.Target{
		Cluster:    cluster,
		BucketType: f.bucketType,
		Bucket:     []byte(f.bucket),
		Overwrite:  f.overwrite,
		Rows:       f.rows,
	}
	j, note, err := importing.OpenJournal(at, s, target, f.fromStart)
	if err != nil {
		return nil, err
	}
	if note != "" {
		fmt.Fprintln(ctl.Err, "note:", note)
	}
	return j, nil
}

// checkJournal checks the progress in a journal against the cluster, and says where the import begins.
func checkJournal(ctx context.Context, ctl *cli.Session, j *importing.Journal, target records.BulkClient, isTrusted bool) error {
	if err := j.Check(ctx, target, isTrusted); errors.Is(err, importing.ErrUnsafeResume) {
		return askHowToResume(err)
	} else if err != nil {
		return err
	}
	if n := j.Through(); n > 0 {
		fmt.Fprintf(ctl.Err,
			"note: resuming after line, row, object or file %d, as %s says (--from-start starts over)\n", n, j.Path())
	}
	return nil
}

// askHowToResume adds the user's choices to an importing.ErrUnsafeResume.
func askHowToResume(err error) error {
	const advice = "give --trust-progress to skip the lines that were stored, " +
		"or --from-start to store them again, even if clients have changed or deleted their keys since"
	return exit.New(exit.Failed, advice, "%v", err)
}

// printFailures names the first failures of an import, and counts the others.
func printFailures(ctl *cli.Session, first []importing.Failure, all int64) {
	for _, f := range first {
		key := ""
		if f.Key != "" {
			key = "key " + printing.Short(f.Key) + ": "
		}
		fmt.Fprintf(ctl.Err, "%s: %s%s\n", f.Name, key, retry.Reason(f.Err))
	}
	if more := all - int64(len(first)); more > 0 {
		fmt.Fprintf(ctl.Err, "and %d more failures (--errors FILE has all)\n", more)
	}
}

// reportImport prints the result. If the import is incomplete, it returns an error with advice.
func reportImport(ctl *cli.Session, bucket string, r importing.Report) error {
	printFailures(ctl, r.Failures, r.Failed)
	if err := printImport(ctl, bucket, r); err != nil {
		return err
	}
	again := "run it again once that is fixed: what is stored already does no harm"
	if r.Resumable {
		again = "the same command continues where it stopped"
	}
	switch {
	case errors.Is(r.Stopped, importing.ErrOtherInput):
		return exit.Stopped("the import", r.Stopped, "give --from-start, or another --state")
	case errors.Is(r.Stopped, importing.ErrUnsafeResume):
		return askHowToResume(r.Stopped)
	case r.Stopped != nil:
		return exit.Stopped("the import", r.Stopped, again)
	case r.Failed > 0:
		const advice = "correct them and import again: if that changes stored values, such as the type of a column, give --overwrite"
		return exit.New(exit.Failed, advice, "%d of %d lines were not stored", r.Failed, r.Stored+r.Failed+r.Expired)
	}
	return nil
}

func printImport(ctl *cli.Session, bucket string, r importing.Report) error {
	rate := float64(r.Stored) / max(r.Elapsed.Seconds(), 0.001)
	all := r.Stored + r.Failed + r.Expired
	if !ctl.JSON() {
		more := ""
		if r.Expired > 0 {
			more += fmt.Sprintf(", %d expired already", r.Expired)
		}
		if r.Resumed > 0 {
			more += fmt.Sprintf(", %d lines done with before", r.Resumed)
		}
		_, err := fmt.Fprintf(ctl.Out, "%d lines into %s: %d stored, %d failed%s; %s in %.1f s, %.0f/s\n",
			all, bucketText(bucket), r.Stored, r.Failed, more, progress.Bytes(r.Bytes), r.Elapsed.Seconds(), rate)
		return err
	}
	out := transferSummary{
		Bucket:    bucket,
		Lines:     all,
		Stored:    &r.Stored,
		Keys:      r.Count.Keys,
		Expired:   &r.Expired,
		Failed:    r.Failed,
		Resumed:   r.Resumed,
		Bytes:     r.Bytes,
		Seconds:   printing.Seconds(r.Elapsed),
		PerSecond: int64(rate),
		Complete:  r.Stopped == nil,
	}
	for _, f := range r.Failures {
		out.Failures = append(out.Failures, f.JSON())
	}
	return printing.JSON(ctl.Out, out)
}
