package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func removeCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", SuggestFor: []string{"removenode", "force-remove"},
		Short: "Remove a dead member that is permanently lost",
		Long: `remove is for a member that can't come back, for example because its host is lost.
The next "ringctl commit" removes it, and other members rebuild its slots from the
remaining replicas. To decommission a member that is up, use "ringctl leave" instead.
If its host gets a new disk, use "ringctl replace-disk".

A gateway, and a member that owns no slots, is taken out immediately.`,
		Example: `  ringctl remove node2
  ringctl commit`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: completeMembers(ctl, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 { // removal can be immediate, so removing several members could fail halfway
				return exit.Usagef(`remove takes one member: run "ringctl remove NAME" for each, then "ringctl commit" once`)
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				m, err := findMember(ctx, c, args[0])
				if err != nil {
					return err
				}
				if m.GetRole() == "storage" &&
					(m.GetSlots() > 0 || m.GetState() == "leaving" || m.GetState() == "gone") {
					return stageChanges(ctl, cmd, &ringdv1.MemberChange{Member: m.GetName(), Action: removes})
				}
				return removeNow(ctx, ctl, c, m)
			})
		},
	}
}

func findMember(ctx context.Context, c *client.Client, nameOrID string) (*ringdv1.Member, error) {
	r, err := c.Admin().Members(ctx, &ringdv1.MembersRequest{})
	if err != nil {
		return nil, err
	}
	for _, m := range r.GetMembers() {
		if m.GetName() == nameOrID || m.GetId() == nameOrID {
			return m, nil
		}
	}
	return nil, exit.New(exit.NotFound,
		`"ringctl members" lists the members; a gateway that is down for five minutes is removed automatically`,
		"there is no member %s", printing.Name(nameOrID))
}

func removeNow(ctx context.Context, ctl *cli.Session, c *client.Client, m *ringdv1.Member) error {
	if m.GetRole() == "storage" && m.GetLiveness() == ringdv1.Member_ALIVE {
		// Even a member that owns no data may hold writes for hinted handoff, and may have their only copy.
		t, err := c.AdminOf(m.GetId()).Transfers(ctx, &ringdv1.TransfersRequest{})
		if err != nil {
			return err
		}
		if n := t.GetHints().GetKept(); n > 0 {
			return exit.New(exit.Precondition,
				fmt.Sprintf(`"ringctl leave %s" makes the member deliver these writes first`, printing.Name(m.GetName())),
				"can't remove it yet: member %s keeps %d writes for others (hinted handoff is pending)",
				printing.Name(m.GetName()), n)
		}
	}
	upgrade, err := cli.AskUpgrade(ctx, c)
	if err != nil {
		return err
	}
	r, err := c.Admin().RemoveMember(ctx, &ringdv1.RemoveMemberRequest{Member: m.GetId()})
	if err != nil {
		return err
	}
	if ctl.JSON() {
		err = printing.Proto(ctl.Out, r)
	} else {
		_, err = fmt.Fprintf(ctl.Out, "Removed %s, which owned no slots.\n", printing.Name(m.GetName()))
	}
	return cmp.Or(err, checkRevoked(upgrade, []string{printing.Name(m.GetName())}))
}

// checkRevoked returns an error if the removal of the named members has left their certificates valid.
// upgrade dates from before the removal. A refusal instead would block the repair of a cluster.
func checkRevoked(upgrade cli.Upgrade, names []string) error {
	why := upgrade.WhyNoRevocation()
	if why == "" || len(names) == 0 {
		return nil
	}
	return exit.New(exit.Precondition,
		"unless all copies of the keys are destroyed, replace the CA: see docs/certificates.md#replacing-the-ca",
		"the removal is committed, but the certificates of %s stay valid, because %s", strings.Join(names, ", "), why)
}
