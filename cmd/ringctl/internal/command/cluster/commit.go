package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func commitCommand(ctl *cli.Session) *cobra.Command {
	var o commitOptions
	cmd := &cobra.Command{
		Use:   "commit",
		Short: "Apply the staged changes, and rebalance as plan shows",
		Long: `commit shows the plan, asks whether to continue, and applies it. The first commit
assigns the partitions to the members, and later ones move slots. If the members or
the staged changes have changed since the plan was shown, the commit is refused
(exit code 6).

Moves continue by themselves. --wait shows their progress until all have finished, and
until leaving members have given up their votes. Their hosts can then be turned off.
Where it can't ask, because the input is not a terminal, it needs --yes.`,
		Example: `  ringctl commit
  ringctl commit --yes --wait
  ringctl commit --yes -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return runCommit(ctx, ctl, c, o)
			})
		},
	}
	cmd.Flags().BoolVar(&o.yes, "yes", false, "don't ask")
	cmd.Flags().BoolVar(&o.acceptDataLoss, "accept-data-loss", false,
		"commit although acknowledged writes may be lost, as plan says")
	cmd.Flags().BoolVar(&o.wait, "wait", false, "wait until all moves have finished, and leaving members have left")
	cmd.Flags().DurationVar(&o.every, "every", time.Second, "how often --wait asks")
	return cmd
}

type commitOptions struct {
	yes, acceptDataLoss, wait bool
	every                     time.Duration
}

func runCommit(ctx context.Context, ctl *cli.Session, c *client.Client, o commitOptions) error {
	if o.every <= 0 {
		return exit.Usagef("--every %v: it has to be above 0", o.every)
	}
	// --timeout applies to each call separately, because the user may take a long time to confirm.
	p, err := askPlan(ctx, c)
	if err != nil {
		return err
	}
	shown := ctl.Out
	if ctl.JSON() {
		shown = ctl.Err
	}
	printPlan(shown, p)
	switch {
	case p.GetBlocked() != "":
		return exit.New(exit.Precondition, "", "the plan can't be committed: %s", p.GetBlocked())
	case p.GetDataLoss() != "" && !o.acceptDataLoss:
		return exit.New(exit.Precondition, "", "not committed: %s", p.GetDataLoss())
	case nothingToDo(p):
		return afterCommit(ctx, ctl, c, o, &ringdv1.CommitResponse{Epoch: p.GetEpoch()})
	case !o.yes && !ctl.InTerminal:
		return exit.New(exit.Usage, "give --yes if the plan above is what you want",
			"can't ask for confirmation: stdin is not a terminal")
	case !o.yes:
		ok, err := ctl.Ask(ctx, "Commit this plan?")
		if err != nil {
			return err
		}
		if !ok {
			return exit.New(exit.Failed, "", "the plan was not committed: confirmation was declined")
		}
	}
	var upgrade cli.Upgrade
	departing := departingMembers(p.GetStaged())
	if len(departing) > 0 {
		if upgrade, err = cli.AskUpgrade(ctx, c); err != nil {
			return err
		}
	}
	r, err := c.Admin().Commit(ctx, &ringdv1.CommitRequest{
		Epoch:          p.GetEpoch(),
		Revision:       &p.Revision,
		AcceptDataLoss: o.acceptDataLoss,
	})
	if err != nil {
		return err
	}
	unrevoked := checkRevoked(upgrade, departing)
	if unrevoked != nil && o.wait {
		fmt.Fprintln(ctl.Err, "warning:", unrevoked) // The wait may fail, or be interrupted.
	}
	return cmp.Or(afterCommit(ctx, ctl, c, o, r), unrevoked)
}

// departingMembers returns the printable names of the members that changes take out of the cluster.
func departingMembers(changes []*ringdv1.MemberChange) (names []string) {
	for _, change := range changes {
		if change.GetAction() == leaves || change.GetAction() == removes {
			names = append(names, printing.Name(change.GetMember()))
		}
	}
	return names
}

// afterCommit prints the result of a commit and, with --wait, waits for rebalancing to finish. JSON
// is printed only after the wait, because programs expect a single document.
func afterCommit(
	ctx context.Context, ctl *cli.Session, c *client.Client, o commitOptions, r *ringdv1.CommitResponse,
) error {
	if !o.wait {
		return printCommitted(ctl, r)
	}
	if !ctl.JSON() {
		if err := printCommitted(ctl, r); err != nil {
			return err
		}
	}
	if err := waitForMoves(ctx, ctl, c, o.every); err != nil {
		return err
	}
	if ctl.JSON() {
		return printCommitted(ctl, r)
	}
	_, err := fmt.Fprintln(ctl.Out, "No rebalancing is in progress.")
	return err
}

func printCommitted(ctl *cli.Session, r *ringdv1.CommitResponse) error {
	if ctl.JSON() {
		return printing.Proto(ctl.Out, r)
	}
	if !r.GetChanged() {
		_, err := fmt.Fprintln(ctl.Out, "Nothing to commit.")
		return err
	}
	if r.GetMoves() > 0 {
		_, err := fmt.Fprintf(ctl.Out, "Committed: %d moves begin. \"ringctl status\" shows them.\n", r.GetMoves())
		return err
	}
	_, err := fmt.Fprintf(ctl.Out, "Committed as epoch %s.\n", printing.Epoch(r.GetEpoch()))
	return err
}
