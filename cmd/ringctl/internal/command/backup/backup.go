package backup

import (
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// backupFlags are the flags of "ringctl backup".
type backupFlags struct {
	transferFlags
	full      bool
	since     []string
	skipTypes []string
}

func backupCommand(ctl *cli.Session) *cobra.Command {
	var f backupFlags
	cmd := &cobra.Command{
		Use: "backup [URL | DIR | -]", SuggestFor: []string{"snapshot"},
		Short: "Back up all data, bucket types, settings and users",
		Long: `backup adds a backup of the running cluster to s3://BUCKET/PREFIX or to DIR, or
writes one to stdout (-). The first backup in a place is a full one. Each later one
has only what changed, deletions included, and needs all backups since the last full
one. A backup to stdout is a full one, unless --since names the earlier backups.
Members that were started with --backup-to make backups by themselves.

` + placeHelp + `

A backup has every write that a majority of its owners had acknowledged when the
backup started. It is not a snapshot: later writes may be in it or not. If most owners
of some key are down for --retry-for, the backup stops, and --resume continues it.
A backup has each transaction wholly or not at all. If it can't ensure that, it fails.

A backup has all values and the hashes of all passwords. It leaves out the bucket type
feed-groups, which has the positions of groups that read feeds. It names the groups,
so that a restore into another cluster can refuse them.

With "-o json" the outcome is an object: cluster, number, kind, started, ended,
records, changed, deleted, bytes, file. It goes to stderr if the backup goes to
stdout.`,
		Example: `  ringctl backup init s3://acme/ringd --key-file backup.key
  ringctl backup s3://acme/ringd --key-file backup.key
  ringctl backup /var/backups/ringd
  ringctl backup /var/backups/ringd --resume
  ringctl backup verify /var/backups/ringd
  ringctl backup - > monday.ringbackup
  ringctl backup - --since monday.ringbackup > tuesday.ringbackup`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkNoCommand(cmd, args); err != nil {
				return err
			}
			p, err := f.locate(ctl, cmd, args, true)
			if err != nil {
				return err
			}
			if err := checkBackup(ctl, f, p.paths); err != nil {
				return err
			}
			return runBackup(cmd.Context(), ctl, f, p)
		},
	}
	f.define(cmd, records.DefaultWorkers)
	cmd.Flags().BoolVar(&f.full, "full", false, "write a full backup, which needs no earlier one")
	cmd.Flags().StringArrayVar(&f.since, "since", nil,
		"with -: write the changes since the backups in this directory, file or pipe (- is stdin); may be repeated")
	cmd.Flags().StringSliceVar(&f.skipTypes, "skip-bucket-type", nil,
		"leave out this bucket type, such as a cache; may be repeated")
	cmd.AddCommand(backupInitCommand(ctl), backupNowCommand(ctl), backupListCommand(ctl), backupVerifyCommand(ctl))
	return cmd
}

// checkBackup checks the command line of a backup.
func checkBackup(ctl *cli.Session, f backupFlags, args []string) error {
	if len(args) != 1 || args[0] == "" {
		return exit.Usagef(`use "ringctl backup DIR", "ringctl backup URL", "ringctl backup -", "ringctl backup list DIR" or "ringctl restore DIR"`)
	}
	toStdout := args[0] == "-"
	ctl.SetAnswered(toStdout) // an error must not be appended to the backup
	switch {
	case toStdout && ctl.OutTerminal:
		return exit.Usagef("- writes the backup to stdout, which is a terminal: use a pipe, or name a directory")
	case toStdout && ctl.OneOutput:
		return exit.Usagef("stdout and stderr go to the same place, so messages would damage the backup: leave out 2>&1")
	case toStdout && f.resume:
		return exit.Usagef("--resume needs DIR: a backup to stdout has to start over")
	case !toStdout && len(f.since) > 0:
		return exit.Usagef("--since is for backups to stdout (-): a backup in a directory automatically builds on the earlier backups in it")
	case slices.ContainsFunc(f.since, vault.IsAt):
		return exit.Usagef("--since takes plain backups: a backup to stdout can't build on encrypted ones")
	case f.full && len(f.since) > 0:
		return exit.Usagef("--full and --since exclude each other")
	}
	if info, err := os.Stat(args[0]); err == nil && !toStdout && !info.IsDir() {
		return exit.New(exit.Failed,
			`name one, or use "ringctl backup - > FILE" to write a file and "ringctl backup verify FILE" to check one`,
			"%s is not a directory", printing.Name(args[0]))
	}
	return cli.CheckWorkers(f.workers, f.retryFor)
}
