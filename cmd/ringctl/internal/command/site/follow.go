package site

import (
	"context"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func followCommand(ctl *cli.Session) *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use: "follow BUCKET-TYPE", SuggestFor: []string{"resume"},
		Short: "Let a mirror that has stopped take the keys of its source",
		Long: `A mirror stops if its source has lost data, or was put back from a copy of its disks.
follow resumes it: the source's keys replace the mirror's. It first says what that
loses, and asks.

To keep the mirror's keys instead, use "ringctl site promote".`,
		Example: `  ringctl site follow names --dry-run
  ringctl site follow names`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: ctl.CompleteBucketTypes,
		RunE: func(cmd *cobra.Command, args []string) error {
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return follow(ctx, ctl, ringdv1.NewSiteHistoriesClient(c.Conn()), args[0], yes, dryRun)
			})
		},
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "don't ask")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only say what would be lost")
	return cmd
}

func follow(
	ctx context.Context, ctl *cli.Session, histories ringdv1.SiteHistoriesClient, bucketType string, yes, dryRun bool,
) error {
	change := destructiveChange[*ringdv1.FollowSourceResponse]{
		yes:    yes,
		dryRun: dryRun,
		send: func(dryRun bool, _ *ringdv1.FollowSourceResponse) (*ringdv1.FollowSourceResponse, error) {
			return histories.FollowSource(ctx, &ringdv1.FollowSourceRequest{BucketType: bucketType, DryRun: dryRun})
		},
		done: "the mirror of " + printing.Name(bucketType) + " follows its source again",
	}
	return change.run(ctx, ctl)
}
