package cluster

import (
	"context"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

const (
	joins   = ringdv1.MemberChange_JOIN
	leaves  = ringdv1.MemberChange_LEAVE
	removes = ringdv1.MemberChange_REMOVE
)

func leaveCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use: "leave NAME...", SuggestFor: []string{"decommission"},
		Short: "Stage the decommissioning of members",
		Long: `leave stages the decommissioning of a member. After "ringctl commit", the member hands
over all its data and leaves the cluster: its ringd exits with code 0. Until then it
has to be up. For a member that can't come back, use "ringctl remove".`,
		Example: `  ringctl leave node4
  ringctl plan
  ringctl commit --wait`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: completeMembers(ctl, math.MaxInt),
		RunE: func(cmd *cobra.Command, args []string) error {
			return stageForEach(ctl, cmd, leaves, args)
		},
	}
}

func replaceCommand(ctl *cli.Session) *cobra.Command {
	var gone bool
	cmd := &cobra.Command{
		Use:   "replace OLD NEW",
		Short: "Stage the replacement of one member by another",
		Long: `replace stages two changes: OLD leaves, and NEW joins. NEW must have been started
with "ringd --join". The plan moves little more than the data of OLD. With --gone,
OLD is permanently lost, and its data is rebuilt from the other owners.`,
		Example: `  ringctl replace node2 node4
  ringctl replace node2 node4 --gone`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: completeMembers(ctl, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			out := leaves
			if gone {
				out = removes
			}
			return stageChanges(ctl, cmd, &ringdv1.MemberChange{Member: args[0], Action: out},
				&ringdv1.MemberChange{Member: args[1], Action: joins})
		},
	}
	cmd.Flags().BoolVar(&gone, "gone", false, "OLD is permanently lost and can't hand over")
	return cmd
}

func setWeightCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "set-weight NAME WEIGHT",
		Short: "Stage a new weight for a member",
		Long: `set-weight stages the share of slots that a member has, relative to the weights of
the others. Once a member has joined, its flag --weight is ignored.`,
		Example:           `  ringctl set-weight node2 200`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: completeMembers(ctl, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			n, err := strconv.ParseUint(args[1], 10, 32)
			if err != nil {
				return exit.Usagef("WEIGHT %q: use a whole number from 1", args[1])
			}
			weight := uint32(n)
			return stageChanges(ctl, cmd, &ringdv1.MemberChange{Member: args[0], Weight: &weight})
		},
	}
}

func setZoneCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "set-zone NAME ZONE",
		Short: "Stage a new zone (rack) for a member",
		Long: `set-zone stages the failure zone of a member, such as a rack or a site: the owners
of a partition are in as many zones as there are. Once a member has joined, its flag
--zone is ignored. An empty ZONE is none.`,
		Example: `  ringctl set-zone node2 rack7
  ringctl set-zone node2 ""`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: completeMembers(ctl, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return stageChanges(ctl, cmd, &ringdv1.MemberChange{Member: args[0], Zone: &args[1]})
		},
	}
}

func setReplicasCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "set-replicas N",
		Short: "Stage a higher replication factor for the cluster",
		Long: `set-replicas stages a higher number of replicas. The cluster needs at least that
many members, and their joins may be staged with it. Bucket types that use all
replicas follow; "ringctl plan" names them. The cluster serves while the data is
copied. Once it is committed, the number can't be lowered.`,
		Example: `  ringctl join node2 node3
  ringctl set-replicas 3
  ringctl commit --wait`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			n, err := strconv.ParseUint(args[0], 10, 31)
			if err != nil || n == 0 {
				return exit.Usagef("N %q: use a whole number from 1, such as 3", args[0])
			}
			return stage(ctl, cmd, &ringdv1.StageChangeRequest{Replicas: uint32(n)})
		},
	}
}

// stageForEach stages the same action for all named members, in one request.
func stageForEach(ctl *cli.Session, cmd *cobra.Command, action ringdv1.MemberChange_Action, names []string) error {
	var changes []*ringdv1.MemberChange
	for _, name := range names {
		changes = append(changes, &ringdv1.MemberChange{Member: name, Action: action})
	}
	return stageChanges(ctl, cmd, changes...)
}

func stageChanges(ctl *cli.Session, cmd *cobra.Command, changes ...*ringdv1.MemberChange) error {
	return stage(ctl, cmd, &ringdv1.StageChangeRequest{Changes: changes})
}

func stage(ctl *cli.Session, cmd *cobra.Command, request *ringdv1.StageChangeRequest) error {
	return ctl.WithAdmin(cmd, func(ctx context.Context, admin ringdv1.AdminClient) error {
		r, err := admin.StageChange(ctx, request)
		if err != nil {
			return err
		}
		if ctl.JSON() {
			return printing.Proto(ctl.Out, r)
		}
		printStaged(ctl.Out, r.GetStaged(), r.GetStagedReplicas())
		fmt.Fprintln(ctl.Out, `"ringctl plan" shows what that would do, "ringctl commit" does it.`)
		return nil
	})
}

func printStaged(w io.Writer, staged []*ringdv1.MemberChange, replicas uint32) {
	if replicas != 0 {
		fmt.Fprintf(w, "staged: %d replicas\n", replicas)
	}
	for _, c := range staged {
		fmt.Fprintln(w, "staged:", printing.MemberChange(c))
	}
}

func abortCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "abort",
		Short: "Discard all staged changes",
		Long: `abort discards all staged changes that were not committed. Moves in progress
continue: "ringctl cancel" rolls them back.`,
		Example:           `  ringctl abort`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.Call(ctl, cmd, (*client.Client).Admin, ringdv1.AdminClient.Abort,
				&ringdv1.AbortRequest{}, func(*ringdv1.AbortResponse) error {
					_, err := fmt.Fprintln(ctl.Out, "Dropped what was staged.")
					return err
				})
		},
	}
}

func cancelCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "cancel",
		Short: "Stop rebalancing, and roll back the moves in progress",
		Long: `cancel rolls back the moves that have not finished. Slots that moved stay
where they are now, the others where they were: the ring is as safe as before. A
member that was leaving and still has slots stays; a joining member that has got no
slots has to join again. Rebuilds continue: the former owner of their slots is gone.
If replicas were being added, the next commit adds the rest.`,
		Example:           `  ringctl cancel`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.Call(ctl, cmd, (*client.Client).Admin, ringdv1.AdminClient.Cancel,
				&ringdv1.CancelRequest{}, func(r *ringdv1.CancelResponse) error {
					left := ""
					if r.GetLeft() > 0 {
						left = fmt.Sprintf("; %d continue, because they are rebuilds or a rebuild needs them", r.GetLeft())
					}
					_, err := fmt.Fprintf(ctl.Out, "%d moves were cancelled%s.\n", r.GetCancelled(), left)
					return err
				})
		},
	}
}

// completeMembers completes the first n arguments, which are names of members.
func completeMembers(ctl *cli.Session, n int) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) >= n {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return ctl.Complete(cmd, prefix, func(
			ctx context.Context, admin ringdv1.AdminClient,
		) (names []string, err error) {
			r, err := admin.Members(ctx, &ringdv1.MembersRequest{})
			for _, m := range r.GetMembers() {
				names = append(names, m.GetName()+"\t"+m.GetState())
			}
			return names, err
		})
	}
}
