package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/clock"
)

// stopCheckPause is the time between two checks of "ok-to-stop --wait". Each check asks all members.
const stopCheckPause = time.Second

func okToStopCommand(ctl *cli.Session) *cobra.Command {
	var wait bool
	cmd := &cobra.Command{
		Use:   "ok-to-stop NAME",
		Short: "Check that the cluster can do without a member for a while",
		Long: `ok-to-stop exits with 0 if the member may stop now. Otherwise it exits with 6, and
says what to wait for: another owner of the member's partitions is down, lacks data or
has a full disk, hints or moves are pending, raft needs the member's vote, or the
member's TLS files are unusable.

A gateway may always stop. So may a member that no other member can reach.

The check reserves nothing, so stop one member at a time. Bucket types that need all
owners of a key, as with n=1, don't delay a stop: a warning names them.`,
		Example: `  ringctl ok-to-stop node2
  ringctl ok-to-stop node2 --wait`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeMembers(ctl, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := awaitStopAllowed(cmd.Context(), ctl, args[0], wait)
			if err != nil {
				return err
			}
			if ctl.JSON() {
				return printing.Proto(ctl.Out, r)
			}
			if r.GetWarning() != "" {
				fmt.Fprintln(ctl.Err, "warning:", printing.OneLine(r.GetWarning()))
			}
			_, err = fmt.Fprintf(ctl.Out, "%s may stop: %s.\n", printing.Name(r.GetMember()), printing.OneLine(r.GetReason()))
			return err
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the member may stop, however long that takes")
	return cmd
}

// awaitStopAllowed returns an error unless the named member may stop. With wait, it asks again after a
// refusal, and while no member answers. It prints each new reason.
func awaitStopAllowed(ctx context.Context, ctl *cli.Session, name string, wait bool) (*ringdv1.CheckStopResponse, error) {
	for printed := ""; ; {
		r, err := checkStop(ctx, ctl, name)
		if err == nil && r.GetOk() {
			return r, nil
		}
		if err == nil {
			err = exit.New(exit.Precondition, "--wait waits until it may", "%s must not stop yet: %s",
				printing.Name(name), printing.OneLine(r.GetReason()))
		}
		failure := exit.Of(err)
		mayPass := failure.Code == exit.Precondition || isUnanswered(err)
		if !wait || !mayPass {
			return nil, err
		}
		if failure.Message != printed {
			printed = failure.Message
			fmt.Fprintln(ctl.Err, "waiting:", printed)
		}
		if !clock.Sleep(ctx, stopCheckPause) {
			return nil, exit.ErrInterrupted
		}
	}
}

func checkStop(ctx context.Context, ctl *cli.Session, name string) (*ringdv1.CheckStopResponse, error) {
	c, err := ctl.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return ringdv1.NewStopsClient(c.Conn()).CheckStop(ctx, &ringdv1.CheckStopRequest{Member: name})
}
