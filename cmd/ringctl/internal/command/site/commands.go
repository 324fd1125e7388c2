// Package site implements the commands that manage replication links to other sites (clusters).
package site

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// Commands returns the commands of this package.
func Commands(ctl *cli.Session) []*cobra.Command {
	cmd := &cobra.Command{
		Use: "site", Aliases: []string{"sites"}, SuggestFor: []string{"link", "replication", "mirror", "region"},
		Short: "Replicate bucket types to other clusters (multi-datacenter replication)",
		Long: `A site is a cluster. A link keeps chosen bucket types equal at two sites, in the
background. Both sites continue while the link is down, and catch up afterwards.
docs/sites.md says what holds across sites, and what does not.`,
		Example: `  ringctl site link east east1:7600 --as west --bucket-type carts
  ringctl site status
  ringctl site verify east`,
	}
	return []*cobra.Command{cli.WithSubcommands(cmd,
		linkCommand(ctl), unlinkCommand(ctl), listCommand(ctl), statusCommand(ctl), verifyCommand(ctl),
		compareCommand(ctl), mendCommand(ctl), readOnlyCommand(ctl), openCommand(ctl),
		promoteCommand(ctl), demoteCommand(ctl), followCommand(ctl), seedCommand(ctl),
	)}
}

// withSites is like WithClient, for the Sites service.
func withSites(ctl *cli.Session, cmd *cobra.Command, do func(context.Context, ringdv1.SitesClient) error) error {
	return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
		return do(ctx, ringdv1.NewSitesClient(c.Conn()))
	})
}

// changeWithin is the default timeout for changing a replication link. It is long enough that, if
// the remote site does not answer, the member times out first and reports the cause.
const changeWithin = time.Minute

// changeSites is like withSites, with a longer default for --timeout.
func changeSites(ctl *cli.Session, cmd *cobra.Command, do func(context.Context, ringdv1.SitesClient) error) error {
	return changeWithClient(ctl, cmd, func(ctx context.Context, c *client.Client) error {
		return do(ctx, ringdv1.NewSitesClient(c.Conn()))
	})
}

// changeWithClient is like changeSites, but passes the whole client, for commands that also need
// other services.
func changeWithClient(ctl *cli.Session, cmd *cobra.Command, do func(context.Context, *client.Client) error) error {
	if !cmd.Flags().Changed("timeout") {
		ctl.Timeout = changeWithin
	}
	return ctl.WithClient(cmd, do)
}

// confirm asks whether to continue.
func confirm(ctx context.Context, ctl *cli.Session) error {
	if !ctl.InTerminal {
		return exit.New(exit.Usage, "give --yes to confirm the change",
			"nothing was changed: stdin is not a terminal, so ringctl can't ask for confirmation")
	}
	if ok, err := ctl.Ask(ctx, "Continue?"); ok || err != nil {
		return err
	}
	return exit.New(exit.Failed, "", "nothing was changed: confirmation was declined")
}

// defineTypes registers a --bucket-type flag on cmd that accepts several types.
func defineTypes(ctl *cli.Session, cmd *cobra.Command, to *[]string, usage string) {
	cmd.Flags().StringSliceVar(to, "bucket-type", nil, usage+"; repeated or with commas")
	cmd.Flags().SetNormalizeFunc(cli.Alias("type", "bucket-type"))
	cli.Must(cmd.RegisterFlagCompletionFunc("bucket-type", ctl.CompleteBucketTypes))
}

func seedCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "seed",
		Short: "Print the hash seed, for a new site that is to share the default bucket type",
		Long: `seed prints the seed of the hash that assigns this cluster's keys to partitions.
Sites can share the bucket type "default" only if they have the same seed, so start
the members of a new site with "ringd --hash-seed SEED". Other types don't need that.`,
		Example:           "  ringctl site seed",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ctl.WithAdmin(cmd, func(ctx context.Context, admin ringdv1.AdminClient) error {
				ring, err := admin.Ring(ctx, new(ringdv1.RingRequest))
				if err != nil {
					return err
				}
				seed := strconv.FormatUint(ring.Seed, 10) // a string, because many JSON parsers would round the number
				if ctl.JSON() {
					return printing.JSON(ctl.Out, map[string]string{"hash_seed": seed})
				}
				_, err = fmt.Fprintln(ctl.Out, seed)
				return err
			})
		},
	}
}
