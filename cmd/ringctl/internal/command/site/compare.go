package site

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/format/linkstatus"
)

const differingHint = `the receiver has writes that the sender lacks; "ringctl site mend --dry-run" at the site that dials lists them`

func compareCommand(ctl *cli.Session) *cobra.Command {
	var types []string
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "compare [SITE...]",
		Short: "Have links compare all keys now, and copy what is missing",
		Long: `compare starts the comparison that a link makes once a day. Run it at either site, but
for a strict type at its mirror. A link that is down compares when it is back.

With --wait, it shows the status once the comparison has ended, which takes at least 8
seconds. The exit code is then 1 if keys still differ, and 5 if it has not ended in time.`,
		Example: `  ringctl site compare
  ringctl site compare east --bucket-type carts --wait 1h`,
		RunE: func(cmd *cobra.Command, names []string) error {
			return changeWithClient(ctl, cmd, func(ctx context.Context, c *client.Client) error {
				chosen := func() (*ringdv1.ListSitesResponse, error) {
					return listTypes(ctx, ringdv1.NewSitesClient(c.Conn()), names, types,
						func(t *ringdv1.LinkedType) bool { return !t.Strict || t.Incoming != nil })
				}
				list, err := chosen()
				if err == nil {
					err = startComparisons(ctx, ctl, ringdv1.NewStandbysClient(c.Conn()), list.Links)
				}
				if err == nil && wait > 0 {
					list, err = awaitCaughtUp(ctx, ctl, wait, list, firstUncompared, chosen)
				}
				if err != nil {
					return err
				}
				return printCompared(ctl, list, wait > 0)
			})
		},
	}
	defineTypes(ctl, cmd, &types, "only these bucket types")
	cmd.Flags().DurationVar(&wait, "wait", 0, "wait up to this long for the result")
	return cmd
}

// listTypes returns the links to the named sites, restricted to the given bucket types. If no types
// are given, it keeps those for which suits(t) is true. If no type qualifies, it keeps them all, so
// that the member rejects the later request and explains why.
func listTypes(
	ctx context.Context, sites ringdv1.SitesClient, names, types []string, suits func(*ringdv1.LinkedType) bool,
) (*ringdv1.ListSitesResponse, error) {
	list, err := listLinks(ctx, sites, names)
	if err != nil {
		return nil, err
	}
	if len(list.Links) == 0 {
		return nil, exit.New(exit.NotFound, "", noLinks)
	}
	has := func(is func(*ringdv1.LinkedType) bool) bool {
		return slices.ContainsFunc(list.Links, func(l *ringdv1.SiteLink) bool {
			return slices.ContainsFunc(l.Types, is)
		})
	}
	keep := func(is func(*ringdv1.LinkedType) bool) {
		list.Links = slices.DeleteFunc(list.Links, func(l *ringdv1.SiteLink) bool {
			l.Types = slices.DeleteFunc(l.Types, func(t *ringdv1.LinkedType) bool { return !is(t) })
			return len(l.Types) == 0
		})
	}
	for _, name := range types {
		if !has(func(t *ringdv1.LinkedType) bool { return t.BucketType == name }) {
			return nil, exit.New(exit.NotFound, listHint,
				"bucket type %q is not replicated by any of the selected links", name)
		}
	}
	if len(types) > 0 {
		keep(func(t *ringdv1.LinkedType) bool { return slices.Contains(types, t.BucketType) })
	} else if has(suits) {
		keep(suits)
	}
	return list, nil
}

func startComparisons(
	ctx context.Context, ctl *cli.Session, standbys ringdv1.StandbysClient, links []*ringdv1.SiteLink,
) error {
	for _, link := range links {
		for _, t := range link.Types {
			_, err := standbys.CompareSite(ctx, &ringdv1.CompareSiteRequest{Site: link.Site, BucketType: t.BucketType})
			if err != nil {
				return err
			}
			if !ctl.JSON() {
				fmt.Fprintf(ctl.Out, "comparing %s here and at %s\n", printing.Name(t.BucketType), link.Site)
			}
		}
	}
	return nil
}

// firstUncompared is like firstAwaited, but also describes a replication flow whose comparison of
// keys is still running.
func firstUncompared(links []*ringdv1.SiteLink, lagMax time.Duration) string {
	for _, f := range linkstatus.Flows(links) {
		if f.CellsComparing > 0 {
			return fmt.Sprintf("%s: %d of %d cells are still being compared",
				printing.OneLine(f.Name()), f.CellsComparing, f.Type.Cells)
		}
	}
	return firstAwaited(links, lagMax)
}

func printCompared(ctl *cli.Session, list *ringdv1.ListSitesResponse, hasEnded bool) (err error) {
	switch {
	case ctl.JSON():
		err = printing.Proto(ctl.Out, list)
	case hasEnded:
		printStatus(ctl, list)
	default:
		ctl.Note(`that continues in the background: "ringctl site status" shows the result`)
	}
	if err == nil && hasEnded &&
		slices.ContainsFunc(linkstatus.Flows(list.Links), func(f linkstatus.Flow) bool { return f.KeysDiffering > 0 }) {
		return exit.New(exit.Failed, "", "the comparison could not repair all keys")
	}
	return err
}
