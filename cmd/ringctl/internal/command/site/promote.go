package site

import (
	"context"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func promoteCommand(ctl *cli.Session) *cobra.Command {
	m := &promotionRun{ctl: ctl}
	cmd := m.command(&cobra.Command{
		Use: "promote BUCKET-TYPE", SuggestFor: []string{"failover"},
		Short: "Fail over: make this site the home of a shared type of strict keys or counters",
		Long: `Only the home of a shared type takes writes of strict keys, and increments that count
exactly once. promote makes this site the home. It first says what that loses, and asks.

If the old home still runs, use "ringctl site demote" there first. It then hands over to
this site, and no write is lost. To call that move off, promote the old home again. Any
other promotion is forced: it may lose the last writes, and keep parts of transactions.`,
		Example: `  ringctl site promote names --no-loss
  ringctl site promote names --dry-run
  ringctl site promote names`,
	})
	cmd.Flags().BoolVar(&m.noLoss, "no-loss", false, "don't ask, and fail if anything could be lost")
	return cmd
}

func demoteCommand(ctl *cli.Session) *cobra.Command {
	return (&promotionRun{ctl: ctl, demotes: true}).command(&cobra.Command{
		Use:   "demote BUCKET-TYPE",
		Short: "Let this site cease to be the home of a shared type",
		Long: `demote makes this site refuse the writes that only a home takes. Use it before you promote
another site, or when a lost home returns after that. It first says what that loses,
and asks.`,
		Example: "  ringctl site demote names",
	})
}

// promotionRun holds the state of one "ringctl site promote" or "ringctl site demote" invocation.
type promotionRun struct {
	ctl                          *cli.Session
	demotes, yes, dryRun, noLoss bool
}

// command sets up cmd with the arguments, flags and action shared by "site promote" and "site
// demote".
func (p *promotionRun) command(cmd *cobra.Command) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	cmd.ValidArgsFunction = p.ctl.CompleteBucketTypes
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return changeSites(p.ctl, cmd, func(ctx context.Context, sites ringdv1.SitesClient) error {
			return p.run(ctx, sites, args[0])
		})
	}
	cmd.Flags().BoolVarP(&p.yes, "yes", "y", false, "don't ask")
	cmd.Flags().BoolVar(&p.dryRun, "dry-run", false, "only say what would be lost")
	return cmd
}

func (p *promotionRun) run(ctx context.Context, sites ringdv1.SitesClient, bucketType string) error {
	change := destructiveChange[*ringdv1.PromoteSiteResponse]{
		yes:    p.yes,
		dryRun: p.dryRun,
		send: func(dryRun bool, preview *ringdv1.PromoteSiteResponse) (*ringdv1.PromoteSiteResponse, error) {
			accepts := preview.GetKind()
			if p.yes && preview == nil {
				accepts = ringdv1.PromotionKind_PROMOTION_KIND_FORCED
			}
			return sites.PromoteSite(ctx, &ringdv1.PromoteSiteRequest{
				BucketType: bucketType, Demote: p.demotes, DryRun: dryRun, Accepts: accepts,
			})
		},
		done: "this site is now the home of " + printing.Name(bucketType),
	}
	if p.demotes {
		change.done = "this site is no longer the home of " + printing.Name(bucketType)
	}
	if p.noLoss {
		change.check = p.checkLossless
	}
	return change.run(ctx, p.ctl)
}

// checkLossless implements --no-loss: it returns an error unless the dry run shows that promoting
// this site loses no writes.
func (p *promotionRun) checkLossless(preview *ringdv1.PromoteSiteResponse) error {
	if preview.Kind == ringdv1.PromotionKind_PROMOTION_KIND_LOSSLESS {
		return nil
	}
	printConsequences(p.ctl.Err, preview.Consequences)
	return exit.New(exit.Failed, "leave out --no-loss to accept that",
		"nothing was changed: the promotion may lose writes")
}
