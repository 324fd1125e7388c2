package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func replaceDiskCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use: "replace-disk NAME", SuggestFor: []string{"rebuild", "new-disk"},
		Short: "Let a member whose data is lost start with an empty disk",
		Long: `replace-disk confirms that the data of a stopped member is lost. The member may then
start once with an empty data directory, and is rebuilt from the other replicas. It
keeps its name, its address and its certificate. No commit is needed.

The command is refused if acknowledged writes may be lost. Until the member starts,
"ringctl abort" takes the confirmation back. So does a start with the old data.`,
		Example:           `  ringctl replace-disk node2`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeMembers(ctl, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return ctl.WithAdmin(cmd, func(ctx context.Context, admin ringdv1.AdminClient) error {
				return confirmNewDisk(ctx, ctl, admin, args[0])
			})
		},
	}
}

func confirmNewDisk(ctx context.Context, ctl *cli.Session, admin ringdv1.AdminClient, name string) error {
	r, err := admin.StageChange(ctx, &ringdv1.StageChangeRequest{
		Changes: []*ringdv1.MemberChange{{Member: name, Action: ringdv1.MemberChange_REPLACE_DISK}},
	})
	if err != nil {
		return err
	}
	if ctl.JSON() {
		return printing.Proto(ctl.Out, r)
	}
	_, err = fmt.Fprintf(ctl.Out,
		"Now start %s with an empty data directory, with --join, and without --bootstrap. It is then rebuilt, without a commit.\n",
		printing.Name(name))
	return err
}
