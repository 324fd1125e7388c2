package repair

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

const (
	// scrubAskEvery is how often "scrub start --wait" polls the members.
	scrubAskEvery = 500 * time.Millisecond
	// scrubLineEvery is how often "scrub start --wait" prints a line if stderr is not a terminal.
	scrubLineEvery = 10 * time.Second
)

func scrubCommand(ctl *cli.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "scrub",
		Short: "Find and repair corruption on the members' disks",
		Long: `In a scrub, a member reads all that it stores, and repairs what is corrupt from the
other replicas. Each member does that by itself, once in the setting scrub_every, and
no faster than transfer_rate. A scrub continues after a restart. It waits while an owner
of the member's partitions is down or lacks data.`,
		Example: `  ringctl scrub status
  ringctl scrub start --wait`,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	return cli.WithSubcommands(cmd, scrubStartCommand(ctl), scrubStatusCommand(ctl))
}

func scrubStartCommand(ctl *cli.Session) *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Begin a scrub at every member now",
		Long: `start begins a scrub at every member that has none in progress.

With --wait, the exit code is 1 if a scrub has found something, even though the member
repairs it. Ctrl-C ends only the waiting.`,
		Example: `  ringctl scrub start
  ringctl scrub start --wait`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return startScrubs(ctx, ctl, c, wait)
			})
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "show the progress until all scrubs have ended")
	return cmd
}

func startScrubs(ctx context.Context, ctl *cli.Session, c *client.Client, wait bool) error {
	started, err := cli.AskAll(ctx, c, func(
		m *ringdv1.Member, _ ringdv1.AdminClient,
	) (*ringdv1.StartScrubResponse, error) {
		return ringdv1.NewScrubsClient(c.ConnOf(m.GetId())).StartScrub(ctx, new(ringdv1.StartScrubRequest))
	})
	if err != nil {
		return exit.Interrupted(ctx, err, "")
	}
	if err := checkAllAnswered(ctl, started); err != nil {
		return err
	}
	if !wait {
		return showScrubs(ctx, ctl, c)
	}
	before := make(map[string]uint64)
	for _, of := range started {
		before[of.Member.GetId()] = of.Said.GetCompleted()
	}
	all, err := awaitScrubs(ctx, ctl, c, before)
	if err != nil {
		return err
	}
	if err := printScrubs(ctl, all); err != nil {
		return err
	}
	var corrupt []string
	for _, of := range all {
		if of.Said.GetLastFindings() > 0 {
			corrupt = append(corrupt, printing.Name(of.Member.GetName()))
		}
	}
	if len(corrupt) > 0 {
		return exit.New(exit.Failed, "check the disks; another scrub shows whether all was repaired",
			"the scrub has found corruption at %s", strings.Join(corrupt, ", "))
	}
	return nil
}

// awaitScrubs waits until each member's count of completed scrubs (checks for disk corruption)
// exceeds before[id]. It keeps waiting for unreachable members, because a member restarts when it
// finds a corrupt table.
func awaitScrubs(
	ctx context.Context, ctl *cli.Session, c *client.Client, before map[string]uint64,
) ([]scrubAnswer, error) {
	board := progress.NewBoard(ctl.Err, ctl.ErrTerminal)
	defer board.Close()
	said := time.Now()
	for {
		all, err := askScrubs(ctx, c)
		if err != nil && ctx.Err() == nil && !retry.Transient(err) {
			return nil, err
		}
		var left []string
		for _, of := range all {
			completed, wasStarted := before[of.Member.GetId()]
			if !wasStarted || of.Said.GetCompleted() > completed {
				continue
			}
			name := printing.Name(of.Member.GetName())
			if of.Err == nil && !of.Said.GetRunning() {
				return nil, exit.New(exit.Failed, "run it again",
					"member %s restarted and lost the progress of its scrub", name)
			}
			left = append(left, name+": "+scrubText(of))
		}
		if err != nil {
			left = []string{"no member answers; asking again"}
		}
		if len(left) == 0 {
			return all, nil
		}
		if ctx.Err() == nil && (ctl.ErrTerminal || time.Since(said) >= scrubLineEvery) {
			said = time.Now()
			board.Show(strings.Join(left, "; "), nil)
		}
		if !clock.Sleep(ctx, scrubAskEvery) {
			return nil, exit.New(exit.Failed, `"ringctl scrub status" shows how far they are`,
				"interrupted; the scrubs continue")
		}
	}
}
