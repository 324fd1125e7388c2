package site

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func mendCommand(ctl *cli.Session) *cobra.Command {
	var types []string
	m := &mendRun{ctl: ctl}
	cmd := &cobra.Command{
		Use: "mend [SITE...]", SuggestFor: []string{"repair", "revert", "resync"},
		Short: "Discard what the receiver of a one-way link has written itself",
		Long: `A link that goes one way leaves the receiver's own writes and deletions as they are.
mend discards them, so that those keys have the sender's values again. It first lists
the keys, and asks. To keep the writes, make the link go both ways instead.

Run it at the site that made the link. It reads every key at both sites, and needs all
members of the receiver. It changes nothing at the sender.`,
		Example: `  ringctl site mend --dry-run
  ringctl site mend east --bucket-type carts`,
		RunE: func(cmd *cobra.Command, names []string) error {
			return changeWithClient(ctl, cmd, func(ctx context.Context, c *client.Client) error {
				list, err := listTypes(ctx, ringdv1.NewSitesClient(c.Conn()), names, types, isPlainOneWay)
				if err != nil {
					return err
				}
				m.standbys = ringdv1.NewStandbysClient(c.Conn())
				return m.run(ctx, list.Links, len(names) > 0)
			})
		},
	}
	defineTypes(ctl, cmd, &types, "only these bucket types")
	cmd.Flags().BoolVarP(&m.yes, "yes", "y", false, "don't ask")
	cmd.Flags().BoolVar(&m.dryRun, "dry-run", false, "only list the keys")
	return cmd
}

func isPlainOneWay(t *ringdv1.LinkedType) bool {
	return !t.Strict && t.Direction != ringdv1.LinkDirection_LINK_DIRECTION_BOTH
}

// mendRun is one run of "ringctl site mend".
type mendRun struct {
	ctl         *cli.Session
	standbys    ringdv1.StandbysClient
	yes, dryRun bool
}

func (m *mendRun) run(ctx context.Context, links []*ringdv1.SiteLink, areNamed bool) error {
	subjects, err := chooseChecks(m.ctl, links, nil, areNamed)
	if err != nil {
		return err
	}
	var results []map[string]any
	var foreign uint64
	for _, subject := range subjects {
		_, receiver := endsOf(subject.Site, typeIn(links, subject.Site, subject.BucketType).Direction)
		result, err := m.mend(ctx, subject, receiver)
		if err != nil {
			return err
		}
		encoded, err := printing.ProtoJSON(result)
		if err != nil {
			return err
		}
		foreign += result.Foreign
		results = append(results, map[string]any{
			"site":        subject.Site,
			"bucket_type": subject.BucketType,
			"result":      json.RawMessage(encoded),
		})
	}
	if m.ctl.JSON() {
		if err := printing.JSON(m.ctl.Out, map[string]any{"dry_run": m.dryRun, "mends": results}); err != nil {
			return err
		}
	}
	if foreign > 0 && !m.dryRun {
		return exit.New(exit.Failed, "a link that goes both ways would send them to the source site",
			"%d keys still differ: mend discards only local writes, and these were replicated from another site",
			foreign)
	}
	return nil
}

// mend lists the keys of one bucket type that were written locally at the receiving site of a
// one-way replication link. Unless this is a dry run, it discards these writes after confirmation.
func (m *mendRun) mend(
	ctx context.Context, subject *ringdv1.VerifySiteRequest, receiver string,
) (*ringdv1.MendSiteResponse, error) {
	ctl, out := m.ctl, m.ctl.Out
	asks := !m.yes && !m.dryRun
	if ctl.JSON() || asks {
		out = ctl.Err // so that the user sees the list even if stdout is redirected
	}
	found, err := findOwnWrites(ctx, ctl, m.standbys, subject, true)
	if err != nil {
		return nil, err
	}
	if keysOf(found) == 0 {
		fmt.Fprintf(out, "%s: nothing to mend\n", subjectOf(subject))
		if !m.dryRun { // compare again, to refresh the count of differing keys in "site status"
			_, err = m.standbys.CompareSite(ctx, &ringdv1.CompareSiteRequest{
				Site:       subject.Site,
				BucketType: subject.BucketType,
			})
		}
		return found, err
	}
	outcome := "; mend discards these writes"
	if keysOf(found) == found.Foreign {
		outcome = ""
	}
	fmt.Fprintf(out, "%s: only %s has %s%s\n", subjectOf(subject), receiver, describeWrites(found), outcome)
	printExamples(out, found)
	if found.Foreign > 0 {
		fmt.Fprintf(out, "mend leaves %d of them, which have come over a link\n", found.Foreign)
	}
	if m.dryRun || keysOf(found) == found.Foreign {
		return found, nil
	}
	if !m.yes {
		if err := confirm(ctx, ctl); err != nil {
			return nil, err
		}
	}
	if found, err = findOwnWrites(ctx, ctl, m.standbys, subject, false); err != nil {
		ctl.Note("some keys may be mended already: run the command again")
	} else if !ctl.JSON() {
		fmt.Fprintf(ctl.Out, "%s: keys mended %d\n", subjectOf(subject), keysOf(found)-found.Foreign)
	}
	return found, err
}

// findOwnWrites finds the local writes at the receiving site of a one-way replication link, and
// discards them unless isDryRun is set. On error it also returns the partial result, if any.
func findOwnWrites(
	ctx context.Context,
	ctl *cli.Session,
	standbys ringdv1.StandbysClient,
	subject *ringdv1.VerifySiteRequest,
	isDryRun bool,
) (*ringdv1.MendSiteResponse, error) {
	stream, err := standbys.MendSite(ctx, &ringdv1.MendSiteRequest{
		Site:       subject.Site,
		BucketType: subject.BucketType,
		DryRun:     isDryRun,
	})
	if err != nil {
		return nil, err
	}
	return awaitResult(ctl, subjectOf(subject), stream.Recv, describeWrites)
}

func keysOf(r *ringdv1.MendSiteResponse) uint64 {
	return r.GetAdded() + r.GetChanged() + r.GetDeleted()
}

// describeWrites formats the counts in r, as in "2 new keys, 0 changed keys and 1 deletion".
func describeWrites(r *ringdv1.MendSiteResponse) string {
	counted := func(n uint64, noun string) string {
		if n == 1 {
			return "1 " + noun
		}
		return fmt.Sprintf("%d %ss", n, noun)
	}
	return fmt.Sprintf("%s, %s and %s",
		counted(r.GetAdded(), "new key"), counted(r.GetChanged(), "changed key"), counted(r.GetDeleted(), "deletion"))
}

func printExamples(out io.Writer, r *ringdv1.MendSiteResponse) {
	var rows [][]string
	for _, e := range r.GetExamples() {
		write := "changed"
		if e.Added {
			write = "new"
		} else if e.Deleted {
			write = "deleted"
		}
		if e.Foreign {
			write += ", over a link"
		}
		rows = append(rows, []string{printing.Name(string(e.Bucket)), printing.Name(string(e.Key)), write})
	}
	if len(rows) > 0 {
		printing.Table(out, []string{"bucket", "key", "write"}, rows)
	}
}

// endsOf returns display names for the sending and the receiving site of a one-way replication
// link.
func endsOf(site string, d ringdv1.LinkDirection) (sender, receiver string) {
	if d == ringdv1.LinkDirection_LINK_DIRECTION_PULL {
		return "site " + site, "this site"
	}
	return "this site", "site " + site
}

// typeIn returns the entry for bucketType in the link to the given site, or nil if there is none.
func typeIn(links []*ringdv1.SiteLink, site, bucketType string) *ringdv1.LinkedType {
	for _, link := range links {
		for _, t := range link.Types {
			if link.Site == site && t.BucketType == bucketType {
				return t
			}
		}
	}
	return nil
}
