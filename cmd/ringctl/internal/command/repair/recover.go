package repair

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// recoverTimeout is the timeout of "ringctl recover". It leaves the member time to wait for a raft
// leader, and to ask all other members whether they know of one.
const recoverTimeout = 45 * time.Second

func recoverCommand(ctl *cli.Session) *cobra.Command {
	var accept bool
	cmd := &cobra.Command{
		Use:   "recover --i-accept-data-loss",
		Short: "Disaster recovery: restore the cluster state after losing the raft quorum",
		Long: `recover is for when a majority of the raft voters (column raft of "ringctl status")
is permanently lost. The cluster can't agree on any change then, not even on
removing them. The member at --addr collects the newest cluster state from the
members that it reaches, and begins a new generation from it. Changes that only the
lost members knew are gone: recent joins, leaves, moves and settings. Moves in
progress are rolled back, and staged changes are discarded. Unless all members are
reached, the readers of strict types' change feeds are refused, and have to start over.

Run it at ONE member, once, after the lost ones were stopped permanently. It is refused
as long as there is a leader. Then "ringctl status" says how to take them out. A
key is lost only if all members that held it are. "ringctl salvage" reads data back
from a lost member's disk.`,
		Example: `  ringctl --addr node4:7600 recover --i-accept-data-loss`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !accept {
				return exit.Usagef("recovery discards cluster changes that only the lost members knew: confirm with --i-accept-data-loss")
			}
			c, self, err := connectOne(cmd.Context(), ctl)
			if err != nil {
				return err
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), max(recoverTimeout, ctl.Timeout))
			defer cancel()
			r, err := c.AdminOf(self).Recover(ctx, &ringdv1.RecoverRequest{AcceptDataLoss: true})
			if err != nil {
				return err
			}
			if ctl.JSON() {
				return printing.Proto(ctl.Out, r)
			}
			return printRecovered(ctl, r)
		},
	}
	cmd.Flags().BoolVar(&accept, "i-accept-data-loss", false,
		"accept the loss of changes that only the lost members knew")
	return cmd
}

func printRecovered(ctl *cli.Session, r *ringdv1.RecoverResponse) error {
	with := "nobody else was reached"
	if names := r.GetReached(); len(names) > 0 {
		with = "reached: " + joinNames(names)
	}
	if n := r.GetMovesCancelled(); n > 0 {
		with += fmt.Sprintf("; %d moves were cancelled", n)
	}
	feeds := ""
	if names := r.GetFeedsReset(); len(names) > 0 {
		feeds = "The change feeds of these bucket types were reset, and their readers have to start over: " + joinNames(names) + ".\n"
	}
	_, err := fmt.Fprintf(ctl.Out,
		"Recovery generation %d has begun at %s (%s).\n%s\"ringctl status\" shows who follows, and what to run next about the lost members.\n",
		r.GetEpoch().GetGeneration(), printing.Name(r.GetMember()), with, feeds)
	return err
}

func joinNames(names []string) string {
	printed := make([]string, len(names))
	for i, name := range names {
		printed[i] = printing.Name(name)
	}
	return strings.Join(printed, ", ")
}

// connectOne dials the cluster, and returns the id of the first member of --addr that answers.
// Commands use it if they need that member's disk, or must not fail over to another member.
func connectOne(ctx context.Context, ctl *cli.Session) (*client.Client, string, error) {
	c, err := ctl.Connect(ctx)
	if err != nil {
		return nil, "", err
	}
	s, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		_ = c.Close()
		return nil, "", err
	}
	return c, s.GetSelf().GetId(), nil
}
