package site

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func unlinkCommand(ctl *cli.Session) *cobra.Command {
	request := new(ringdv1.UnlinkSiteRequest)
	cmd := &cobra.Command{
		Use: "unlink SITE", SuggestFor: []string{"remove", "delete"},
		Short: "End a link, or take bucket types out of it",
		Long: `unlink ends a link at either of its sites, even if the other one is down. Both keep
their keys. Writes that have not arrived stay where they are: "ringctl site status --wait"
waits for them. If the sites are linked again later, they catch up. With
last-write-wins, that may bring deleted keys back, so "ringctl site link" asks first.`,
		Example: `  ringctl site unlink east
  ringctl site unlink east --bucket-type sessions`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Site = args[0]
			return changeSites(ctl, cmd, func(ctx context.Context, sites ringdv1.SitesClient) error {
				unlinked, err := sites.UnlinkSite(ctx, request)
				if err != nil {
					return err
				}
				if ctl.JSON() {
					return printing.Proto(ctl.Out, unlinked)
				}
				if len(request.BucketTypes) == 0 {
					fmt.Fprintln(ctl.Out, "unlinked site", request.Site)
				} else {
					fmt.Fprintf(ctl.Out, "unlinked %s from site %s\n",
						strings.Join(request.BucketTypes, ", "), request.Site)
				}
				if !unlinked.OtherSiteTold {
					ctl.Note(`the other site was not told: if it still exists, run "ringctl site unlink" there too`)
				}
				return nil
			})
		},
	}
	defineTypes(ctl, cmd, &request.BucketTypes, "only these bucket types")
	cmd.Flags().BoolP("yes", "y", false, "has no effect: unlink deletes nothing, and never asks")
	return cmd
}
