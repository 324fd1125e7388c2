package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

const (
	// pollInterval is how often "backup now" polls the status of the backup.
	pollInterval = 500 * time.Millisecond
	// idleMax is how long "backup now" waits for a member to start the backup.
	idleMax = time.Minute
)

func backupNowCommand(ctl *cli.Session) *cobra.Command {
	var accept bool
	cmd := &cobra.Command{
		Use:   "now",
		Short: "Have the cluster back itself up immediately",
		Long: `now has a member make a backup at the place that "ringd --backup-to" names, and waits
until it is read back. If another one is in progress, that ends first. A backup that has
begun continues if now is interrupted.

The backup has all that was written before the command, except writes that only hints
or unreachable members have. So now first waits up to 15 seconds for hints whose owners
are up, and reports the other hints and the unreachable members on stderr.

--accept ends the alarm backup_check_failed. The cluster takes the place as it is, makes
a full backup, and removes old ones again. Never use it in a copy of a cluster that
still has the original's place. If the backup fails, repeat the command.

With "-o json" the outcome is an object: number, kind, started, ended, size_bytes, run,
place.`,
		Example:           `  ringctl backup now`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				awaitHints(ctx, ctl, c)
				asked, err := ringdv1.NewBackupsClient(c.Conn()).AskForBackup(ctx,
					&ringdv1.AskForBackupRequest{Accept: accept})
				if err != nil {
					return err
				}
				made, err := awaitRun(ctx, ctl, c, asked.Run)
				if err != nil {
					return err
				}
				if ctl.JSON() {
					return printing.Proto(ctl.Out, made)
				}
				fmt.Fprintf(ctl.Out, "Backup %d (%s, %s) is stored, and was read back.\n",
					made.Number, printing.OneLine(made.Kind), progress.Bytes(int64(made.SizeBytes)))
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&accept, "accept", false,
		"accept that earlier backups are missing, corrupt, or of a copy of the cluster")
	return cmd
}

// awaitRun waits until the backup run with the given number, or a later run, has produced a backup.
// It returns an error if the run fails.
func awaitRun(
	ctx context.Context, ctl *cli.Session, c *client.Client, run uint64,
) (made *ringdv1.VerifiedBackup, _ error) {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	watcher, busyAt := cli.Poller{Notes: ctl.Err}, time.Now()
	err := watcher.Run(watching, pollInterval, func() error {
		health, err := c.Monitor().Health(ctx, new(ringdv1.HealthRequest))
		if err != nil {
			return err
		}
		watcher.RecordSuccess()
		switch b := health.GetBackups(); {
		case b.GetLast().GetRun() >= run:
			made = b.Last
			if b.Problem != "" {
				ctl.Note(`old backups stay until "ringctl backup now --accept", because a check has failed: ` +
					printing.OneLine(b.Problem))
			}
			stop()
		case b.GetRuns() > run, b.GetRuns() == run && b.GetRunner() == "":
			return exit.New(exit.Failed, "unless backup_every is 0, the cluster tries again by itself",
				"the backup has failed: %s", printing.OneLine(b.Error))
		case b.GetRunner() != "" && !isUnanswered(health, b.Runner):
			busyAt = time.Now()
		case time.Since(busyAt) > idleMax:
			return exit.New(exit.Failed, "check that a member with --backup-to is up",
				"no member has started the backup")
		}
		return nil
	})
	return made, cmp.Or(err, ctx.Err())
}

func isUnanswered(health *ringdv1.HealthResponse, member string) bool {
	return slices.ContainsFunc(health.Unanswered, func(u *ringdv1.Unanswered) bool { return u.Member == member })
}
