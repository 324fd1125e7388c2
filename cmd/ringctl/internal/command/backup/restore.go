package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/restoring"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// restoreFlags are the flags of "ringctl restore".
type restoreFlags struct {
	transferFlags
	choice restoring.Selection
	wanted backupSelector
	before string
	// keys and prefixes are lists only so that a repeated flag can be refused.
	keys, prefixes []string
	users          bool
	skipUsers      bool
	enforceLimits  bool
	salvage        bool
	state          string
	sortSpace      string
	sortBytes      int64
}

// restoreJournal names the file that records the progress of a restore. It is the whole file name
// inside a backup directory, and a suffix when restoring from a single file.
const restoreJournal = ".ringctl-restore"

func restoreCommand(ctl *cli.Session) *cobra.Command {
	var f restoreFlags
	cmd := &cobra.Command{
		Use:   "restore [URL | DIR | FILE... | -]",
		Short: "Restore everything, some buckets or some keys from a backup",
		Long: `restore writes the newest backup, or the one that --number or --before chooses, into
the running cluster. The cluster may have other members and partitions than the one
that was backed up. The backup is read and verified before anything is written. If it
can't be restored, restore names an earlier one that can, and stops. With --stream,
a scheduled backup is downloaded only once, so damage is found after writes have begun.

A large restore is fastest into a cluster with the hash seed and the partitions of the
backup, which "ringctl backup list" shows. At its end, the owners that are up compare
the restored partitions, so that all of them have the data.

--salvage restores all that is intact in a damaged backup. It names the partitions
whose keys may be missing or older, and then exits with 1. In these partitions it keeps
all present values, even with --overwrite.

--before takes the newest backup that had ended by then, so nothing that was written
later is restored. TIME is like 2030-01-31T14:05:00Z, "2030-01-31 15:05 +01:00",
"2030-01-31 15:05" or "90m ago". Without a zone, it is this machine's local time.

` + placeHelp + `

--from-cluster has to choose a cluster if several have backups in the place, or if the
backups are another cluster's and the running one has keys. Files and pipes that you
name need no such choice.

Keys, elements and fields that have no value get that of the backup, so what was
deleted comes back. Those that have a value keep it. With --overwrite, each key that
the backup knows gets the state that it had then. Other keys always stay.

--key and --prefix choose keys of a --bucket, also of a Redis database. No other key
is changed then, even with --overwrite.

Missing bucket types are created. Settings are restored too, unless --bucket or
--bucket-type is given. A restore never switches a change feed off. In another
cluster, the readers of a feed have to start over.

Users and roles are restored only into another cluster, and no user that was
removed there. --users restores all that are missing, even those that were removed on
purpose. With --users and --overwrite, existing ones are replaced too.

Strict keys are restored with new versions. In another cluster, these are above all
fencing tokens that the old cluster gave out, if an administrator runs the restore.

The timers of restored entities begin to fire a few seconds after the restore.

Restoring again is safe: it adds no siblings and counts nothing twice. --resume
skips what an interrupted restore has done, unless the cluster may have lost it since.
It does not verify the backup again.

With "-o json" the outcome is an object: cluster, number, started, ended, written,
equal, kept, expired, deleted, derived, failed, resumed, seconds, complete, and
after a salvage losses: backup, bucket_type, partitions, effect, cause.`,
		Example: `  ringctl restore s3://acme/ringd --key-file backup.key
  ringctl restore /var/backups/ringd --bucket carts --before '2030-01-31 15:05'
  ringctl restore /var/backups/ringd --bucket carts --number 7
  ringctl restore /var/backups/ringd --bucket carts --key alice --overwrite
  ringctl restore /var/backups/ringd --bucket-type counters --bucket views --into old-views
  cat monday.ringbackup tuesday.ringbackup | ringctl restore -`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, paths []string) error {
			if err := f.check(ctl, cmd, paths); err != nil {
				return err
			}
			p, err := f.locate(ctl, cmd, paths, false)
			if err != nil {
				return err
			}
			return runRestore(cmd.Context(), ctl, f, p)
		},
	}
	f.define(cmd, restoring.DefaultWorkers)
	flags := cmd.Flags()
	flags.Lookup("stream").Usage = "read a scheduled backup only once, and pipes (one for each backup) without a temporary copy; corruption is found only when it is reached"
	flags.StringVar(&f.choice.BucketType, "bucket-type", "",
		`restore only this bucket type (default: all, or "default" with --bucket)`)
	flags.StringArrayVar(&f.choice.Buckets, "bucket", nil, "restore only this bucket; may be repeated")
	flags.StringArrayVar(&f.keys, "key", nil, "restore only this `KEY` of the --bucket")
	flags.StringArrayVar(&f.prefixes, "prefix", nil, "restore only the keys of the --bucket that begin with `PREFIX`")
	flags.StringVar(&f.choice.Into, "into", "", "write the --bucket under this name")
	flags.BoolVar(&f.choice.Overwrite, "overwrite", false, "replace what was written since the backup")
	flags.BoolVar(&f.salvage, "salvage", false, "if the backup is damaged, restore all that is intact, and exit with 1")
	flags.IntVar(&f.wanted.number, "number", 0,
		`the backup to restore, as "backup list" shows them (default: the newest)`)
	flags.StringVar(&f.before, "before", "", "restore the newest backup that had ended by this `TIME`")
	flags.StringVar(&f.wanted.cluster, "from-cluster", "",
		"restore a backup of the cluster whose `ID` begins like this")
	flags.BoolVar(&f.users, "users", false, "restore users and roles, even those that were removed")
	flags.BoolVar(&f.skipUsers, "skip-users", false, "leave users and roles as they are, also in another cluster")
	flags.BoolVar(&f.enforceLimits, "enforce-limits", false,
		"refuse records above the cluster's size limits, as for users who are not administrators")
	flags.StringVar(&f.sortSpace, "sort-space", bytesize.Format(restoring.DefaultSortBytes),
		"sort values in up to this `SIZE` of TMPDIR, which saves the members work; 0, the default with --stream for plain backups, sorts nothing")
	flags.StringVar(&f.state, "state", "",
		"file that records the progress (default: DIR/"+restoreJournal+" or FILE"+restoreJournal+
			"; in TMPDIR for encrypted backups; none for pipes)")
	return cmd
}

// check validates the flags.
func (f *restoreFlags) check(ctl *cli.Session, cmd *cobra.Command, paths []string) (err error) {
	f.choice.Key = cmp.Or(f.keys...)
	f.choice.Prefix = cmp.Or(f.prefixes...)
	c, given := f.choice, cmd.Flags().Changed
	streamsPipes := f.stream && !namesVault(paths)
	switch {
	case len(f.keys)+len(f.prefixes) > 1:
		return exit.Usagef("a restore takes only one --key or --prefix")
	case (given("key") || given("prefix")) && len(c.Buckets) == 0:
		return exit.Usagef("--key and --prefix need --bucket (the key of encrypted backups is --key-file)")
	case c.Into != "" && len(c.Buckets) != 1:
		return exit.Usagef("--into needs exactly one --bucket")
	case c.Into != "" && c.BucketType == redisrecord.Type && isDatabase(c.Buckets[0]) && !isDatabase(c.Into):
		return exit.Usagef("--into %s is not a Redis database: name one of 0 to %d",
			printing.Name(c.Into), redisdb.Count-1)
	case given("number") && f.wanted.number < 1:
		return exit.Usagef("--number %d: backups are numbered from 1", f.wanted.number)
	case given("before") && given("number"):
		return exit.Usagef("--before and --number exclude each other")
	case f.users && f.skipUsers:
		return exit.Usagef("--users and --skip-users exclude each other")
	case f.users && (len(c.Buckets) > 0 || c.BucketType != ""):
		return exit.Usagef("--users is for a restore of everything, without --bucket and --bucket-type")
	case f.salvage && f.stream:
		return exit.Usagef("--salvage and --stream exclude each other: a salvage reads the backup several times")
	case given("before") && streamsPipes:
		return exit.Usagef("--before and --stream exclude each other: a streamed backup's end time is known only after all of it is read")
	case given("before"):
		f.wanted.before, err = readBefore(ctl, f.before)
		if err != nil {
			return err
		}
	}
	if !streamsPipes || given("sort-space") {
		f.sortBytes, err = bytesize.Parse(f.sortSpace)
		if err != nil || f.sortBytes < 0 {
			return exit.Usagef("--sort-space %s: use %s", printing.Short(f.sortSpace), bytesize.Form)
		}
	}
	return cli.CheckWorkers(f.workers, f.retryFor)
}

func runRestore(ctx context.Context, ctl *cli.Session, f restoreFlags, p location) error {
	began := time.Now()
	if len(f.choice.Buckets) > 0 {
		f.choice.BucketType = cmp.Or(f.choice.BucketType, restoring.DefaultBucketType)
	}
	f.wanted.choice = f.choice
	c, err := ctl.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	backups := new(catalog)
	defer backups.close()
	config := restoring.Config{
		Selection:     f.choice,
		Cluster:       ctl.RecordsOf(c, f.workers, f.retryFor),
		EnforceLimits: f.enforceLimits,
		AllUsers:      f.users,
		SkipUsers:     f.skipUsers,
		SortBytes:     f.sortBytes,
		ReadsOnce:     f.stream && p.vault != nil,
		Resume:        f.resume,
		Note:          ctl.Note,
	}
	chain, losses, err := f.openChain(ctx, ctl, p, backups, config)
	if isDamage(err) && !f.salvage && !f.stream {
		return withAdvice(ctx, err, "nothing was restored, and --salvage restores all that is intact")
	} else if err != nil {
		return withAdvice(ctx, err, "nothing was restored")
	}
	lost := reportLosses(losses)
	for _, l := range lost {
		ctl.Note(l.describe(chain.Last().Partitions))
	}
	noteIgnored(ctl, p)
	if !chain.Last().IsStreamed() {
		warnPartialTransactions(ctl, restoredEntry(chain.Last()))
	}
	if b := chain.Last(); p.vault != nil || !f.wanted.before.IsZero() {
		ctl.Note(fmt.Sprintf("restoring backup %d of cluster %s, made from %s",
			b.Number, printing.Name(b.Cluster), formatSpan(b.Started, b.Ended)))
	}
	meter := newRecordMeter(ctl, f.quiet, "restored", chain.Last().Totals.Records)
	config.Losses = losses
	config.Journal = f.journalOf(p, chain.Last())
	config.Progress = meter.add
	report, err := restoring.Run(ctx, chain, config)
	meter.Close()
	if err == nil && chain.Last().IsStreamed() {
		warnPartialTransactions(ctl, restoredEntry(chain.Last()))
	}
	advice, resume := "", resumeFlags(p, f.wanted, chain.Last(), losses)
	if err == nil || report != (restoring.Report{}) {
		advice = "the restore is unfinished, and " + resume + " continues it"
		isComplete := err == nil && report.Failed == 0 && len(lost) == 0
		err = errors.Join(err, printRestore(ctl, chain.Last(), report, lost, time.Since(began), isComplete))
	}
	switch {
	case errors.Is(err, restoring.ErrNotInBackup) && len(lost) > 0:
		return exit.New(exit.Failed, earlierChainAdvice, "%v, or is among its lost records", err)
	case errors.Is(err, restoring.ErrNotInBackup):
		return exit.New(exit.NotFound,
			"check --bucket-type (Redis' database 0 is --bucket-type redis --bucket 0), or choose a backup from before the deletion with --number or --before", "%v", err)
	case errors.Is(err, backupfile.ErrSeveralInStream):
		advice = "outdated values may have been restored, and only a restore with --overwrite replaces them"
	case isDamage(err) && p.vault != nil && !f.salvage:
		advice = "the restore is unfinished: --salvage restores all that is intact, and --number an earlier backup"
	case err == nil && report.Failed > 0:
		return exit.New(exit.Failed, "remove the cause, and continue with "+resume, "the cluster refused %d records",
			report.Failed)
	case err == nil && len(lost) > 0:
		return exit.New(exit.Failed, earlierChainAdvice, "the backup is damaged, and only its intact records were restored")
	}
	return withAdvice(ctx, err, advice)
}

const earlierChainAdvice = "an earlier backup may have the missing keys: restore it with --number, and without --overwrite"

// openChain opens the catalog, and returns the chain to restore. Only a salvage has losses.
func (f *restoreFlags) openChain(
	ctx context.Context, ctl *cli.Session, p location, backups *catalog, config restoring.Config,
) (backupfile.Chain, []backupfile.Loss, error) {
	stop := showReading(ctl, f.quiet, backups.bytesRead())
	defer stop()
	mode := forRestore
	if f.salvage {
		mode = forSalvage
	}
	if err := backups.open(ctx, ctl, p, f.stream, mode); err != nil {
		return nil, nil, err
	}
	if err := f.checkOrigin(ctx, p, backups, config); err != nil {
		return nil, nil, err
	}
	if f.salvage {
		return backups.salvage(ctx, f.wanted)
	}
	chain, err := backups.choose(ctx, f.wanted, func(chain backupfile.Chain) error {
		config.Journal = f.journalOf(p, chain.Last())
		return verifyFirst(ctx, chain, config)
	})
	return chain, nil, err
}

// verifyFirst verifies the records to be restored, so that a damaged backup changes nothing. It skips that
// if a scheduled backup is to be read only once, or an interrupted run has changed the cluster already.
// The restore checks all that it reads in any case.
func verifyFirst(ctx context.Context, chain backupfile.Chain, config restoring.Config) error {
	if config.ReadsOnce && chain.HasSections() {
		return nil
	}
	resumes, err := restoring.Resumes(ctx, chain.Last(), config)
	if resumes || err != nil {
		return err
	}
	return restoring.Verify(chain, config.Selection)
}

// resumeFlags returns the flags that resume a restore of b. For encrypted backups, the flags
// identify b exactly, because members may meanwhile add newer backups, even of the half-restored
// cluster.
func resumeFlags(p location, w backupSelector, b *backupfile.Backup, losses []backupfile.Loss) string {
	switch {
	case p.vault == nil:
		return "--resume"
	case !w.before.IsZero():
		return fmt.Sprintf("--resume --from-cluster %s --before %s", b.Cluster, w.before.Format(time.RFC3339Nano))
	}
	number := b.Number
	for _, l := range losses {
		number = max(number, l.Number) // the selected backup itself may be lost
	}
	return fmt.Sprintf("--resume --from-cluster %s --number %d", b.Cluster, number)
}

// journalOf returns the path of the progress journal for a restore of b, or "" for a
// pipe. For encrypted backups, the default is in the temporary directory, because their location and the rest
// of a container's file system may be read-only.
func (f *restoreFlags) journalOf(p location, b *backupfile.Backup) string {
	if f.state != "" {
		return f.state
	}
	if p.vault != nil {
		return filepath.Join(os.TempDir(), url.PathEscape(b.ID)+restoreJournal)
	}
	path := p.paths[0]
	switch info, err := os.Stat(path); {
	case err != nil || path == "-":
	case info.IsDir():
		return filepath.Join(path, restoreJournal)
	case info.Mode().IsRegular():
		return path + restoreJournal
	}
	return ""
}

func printRestore(
	ctl *cli.Session, b *backupfile.Backup, r restoring.Report, lost []lossReport, took time.Duration, complete bool,
) error {
	if ctl.JSON() {
		return printing.JSON(ctl.Out, struct {
			Cluster string `json:"cluster"`
			Number  int    `json:"number"`
			Started string `json:"started"`
			Ended   string `json:"ended,omitempty"`
			restoring.Report
			Seconds  float64      `json:"seconds"`
			Complete bool         `json:"complete"`
			Losses   []lossReport `json:"losses,omitempty"`
		}{b.Cluster, b.Number, formatStart(b.Started), formatEnd(b.Ended), r, printing.Seconds(took), complete, lost})
	}
	text := fmt.Sprintf("backup %d of %s: %d records written", b.Number, formatSpan(b.Started, b.Ended), r.Written)
	add := func(n int64, what string) {
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, what)
		}
	}
	add(r.Equal, "equal already")
	add(r.Kept, "keep their present values (--overwrite replaces them)")
	add(r.Deleted, "deleted")
	add(r.Expired, "expired")
	add(r.Derived, "left out of the index of timers (members rebuild it)")
	add(r.Resumed, "done before")
	_, err := fmt.Fprintf(ctl.Out, "%s, %d failed; %.1f s\n", text, r.Failed, took.Seconds())
	return err
}

func isDatabase(bucket string) bool {
	_, ok := redisdb.Of(bucket)
	return ok
}
