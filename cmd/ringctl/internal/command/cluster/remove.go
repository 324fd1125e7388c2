package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func removeCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "remove NAME",
		Short: "Take out a member that is gone for good",
		Long: `remove is for a member that can't come back: its disk is lost, say. With the next
"ringctl commit" it is shut out, and others rebuild its slots from the owners that
are left. For a member that is up, use "ringctl leave" instead.

A gateway, and a member that owns no slots, is taken out at once.`,
		Example: `  ringctl remove node2
  ringctl commit`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: completeMembers(ctl, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 { // some members are taken out at once, so a list could fail half done
				return exit.Usagef(`remove takes one member: run "ringctl remove NAME" for each, then "ringctl commit" once`)
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				m, err := findMember(ctx, c, args[0])
				if err != nil {
					return err
				}
				if m.GetRole() == "storage" && (m.GetSlots() > 0 || m.GetState() == "leaving" || m.GetState() == "gone") {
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
	return nil, exit.New(exit.NotFound, `"ringctl members" names those that there are`, "there is no member %s", printing.Name(nameOrID))
}

func removeNow(ctx context.Context, ctl *cli.Session, c *client.Client, m *ringdv1.Member) error {
	if m.GetRole() == "storage" && m.GetLiveness() == ringdv1.Member_ALIVE {
		// As a fallback, the member may keep hints with writes that no other member has.
		t, err := c.AdminOf(m.GetId()).Transfers(ctx, &ringdv1.TransfersRequest{})
		if err != nil {
			return err
		}
		if n := t.GetHints().GetKept(); n > 0 {
			return exit.New(exit.Precondition, fmt.Sprintf(`"ringctl leave %s" has it hand them over first`, printing.Name(m.GetName())),
				"member %s keeps %d writes for others", printing.Name(m.GetName()), n)
		}
	}
	r, err := c.Admin().RemoveMember(ctx, &ringdv1.RemoveMemberRequest{Member: m.GetId()})
	if err != nil {
		return err
	}
	if ctl.JSON() {
		return printing.Proto(ctl.Out, r)
	}
	_, err = fmt.Fprintf(ctl.Out, "Removed %s, which owned no slots.\n", printing.Name(m.GetName()))
	return err
}
