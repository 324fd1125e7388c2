package repair

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func repairIncompleteCommand(ctl *cli.Session) *cobra.Command {
	var (
		scope  scopeFlags
		accept bool
	)
	cmd := &cobra.Command{
		Use:   "incomplete --i-accept-data-loss",
		Short: "Have owners that lost data answer with what is left",
		Long: `incomplete is for when several owners of a partition lost their data at the same time:
stores that were emptied, or disks that were replaced. An owner that lost data answers
no reads until it has got the data back from enough complete owners. If too few are
left, it waits for ever, and "ringctl status" warns and names the partitions.

Each such owner is compared with all others of its partitions first, complete or
not, so all of them have to be up. Then it answers reads with what any of them had.
Writes and deletions that only the lost stores held are gone. So if the old stores
still exist, first put them back, as "ringctl alarms data_lost" says.

Partitions that have enough complete owners lose nothing: they get all back.`,
		Example: `  ringctl repair incomplete --i-accept-data-loss
  ringctl repair incomplete --i-accept-data-loss --partition 17`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !accept {
				return exit.Usagef("this repair gives up the writes that existed only on owners that lost their data: confirm with --i-accept-data-loss")
			}
			_, partition := scope.read(cmd)
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return runRepairIncomplete(ctx, ctl, c, &ringdv1.RepairIncompleteRequest{
					AcceptDataLoss: true,
					Partition:      partition,
				})
			})
		},
	}
	scope.definePartition(cmd)
	cmd.Flags().BoolVar(&accept, "i-accept-data-loss", false,
		"accept the loss of writes that only the lost stores held")
	return cmd
}

func runRepairIncomplete(
	ctx context.Context, ctl *cli.Session, c *client.Client, request *ringdv1.RepairIncompleteRequest,
) error {
	answers, err := cli.AskAll(ctx, c, func(
		_ *ringdv1.Member, admin ringdv1.AdminClient,
	) (*ringdv1.RepairIncompleteProgress, error) {
		var failed []string
		last := new(ringdv1.RepairIncompleteProgress)
		stream, err := admin.RepairIncomplete(ctx, request)
		err = receive(stream, err, func(p *ringdv1.RepairIncompleteProgress) {
			last = p
			failed = append(failed, p.GetFailed()...)
		})
		last.Failed = failed
		return last, err
	})
	if err != nil {
		return exit.Interrupted(ctx, err, "the same command does what is left")
	}
	return reportIncomplete(ctl, answers)
}

// incompleteRepairSummary is the JSON output of "ringctl repair incomplete". It lists each partition
// once.
type incompleteRepairSummary struct {
	Accepted      []uint32 `json:"accepted"`
	Complete      []uint32 `json:"complete"`
	Failed        []string `json:"failed"`
	MembersFailed int      `json:"members_failed"`
}

func reportIncomplete(ctl *cli.Session, answers []cli.MemberResponse[*ringdv1.RepairIncompleteProgress]) error {
	accepted, complete := make(map[uint32]bool), make(map[uint32]bool)
	out := incompleteRepairSummary{Failed: []string{}}
	for _, of := range answers {
		for _, p := range of.Said.GetAccepted() {
			accepted[p] = true
		}
		for _, p := range of.Said.GetComplete() {
			complete[p] = true
		}
		out.Failed = append(out.Failed, of.Said.GetFailed()...)
	}
	// A partition can be reported twice: one owner accepts the data loss, and another then recovers
	// from that owner and reports the partition as complete. List it only as an accepted loss.
	maps.DeleteFunc(complete, func(p uint32, _ bool) bool { return accepted[p] })
	out.Accepted = slices.AppendSeq([]uint32{}, maps.Keys(accepted))
	out.Complete = slices.AppendSeq([]uint32{}, maps.Keys(complete))
	slices.Sort(out.Accepted)
	slices.Sort(out.Complete)
	// Always report the partitions whose data loss was accepted, even if other members failed.
	var refused error
	out.MembersFailed, refused = cli.PrintFailed(ctl, answers)
	if refused != nil && len(accepted)+len(complete) == 0 {
		return refused
	}
	printFirstLines(ctl, "", out.Failed)
	if err := printIncomplete(ctl, out); err != nil {
		return err
	}
	const again = `"ringctl status" shows who is up; the same command does what is left`
	switch {
	case refused != nil:
		return refused
	case len(out.Failed) > 0:
		return exit.New(exit.Failed, again, "%d partition replicas could not be repaired", len(out.Failed))
	case out.MembersFailed > 0:
		return exit.New(exit.Failed, again, "%d of %d members did not complete the repair",
			out.MembersFailed, len(answers))
	}
	return nil
}

func printIncomplete(ctl *cli.Session, out incompleteRepairSummary) error {
	if ctl.JSON() {
		return printing.JSON(ctl.Out, out)
	}
	_, err := fmt.Fprintf(ctl.Out,
		"%d partitions answer reads with what was left of them; %d had enough complete owners, and lost nothing\n",
		len(out.Accepted), len(out.Complete))
	return err
}
