package site

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

func verifyCommand(ctl *cli.Session) *cobra.Command {
	var types []string
	cmd := &cobra.Command{
		Use:   "verify [SITE...]",
		Short: "Check that linked sites have the same values",
		Long: `verify compares all keys of the linked bucket types, and changes nothing. Run it at the
site that made the link. Without a SITE, it checks all links that this site has made.

It reads every key at all its owners at both sites, but sends only hashes. For strict
keys, a majority of the owners is enough. Keys that differ get a second look some
seconds later, so clients may continue writing. The exit code is 1 if keys differ.`,
		Example: `  ringctl site verify
  ringctl site verify east --bucket-type carts -o json`,
		RunE: func(cmd *cobra.Command, names []string) error {
			return withSites(ctl, cmd, func(ctx context.Context, sites ringdv1.SitesClient) error {
				list, err := listLinks(ctx, sites, names)
				if err != nil {
					return err
				}
				requests, err := chooseChecks(ctl, list.Links, types, len(names) > 0)
				if err != nil {
					return err
				}
				return verifyAll(ctx, ctl, sites, requests)
			})
		},
	}
	defineTypes(ctl, cmd, &types, "only these bucket types")
	return cmd
}

// chooseChecks returns a verification request for each selected bucket type in each link. Only the
// site that created a link can verify it, so links created elsewhere are skipped unless the user
// named them.
func chooseChecks(
	ctl *cli.Session, links []*ringdv1.SiteLink, types []string, areNamed bool,
) (requests []*ringdv1.VerifySiteRequest, _ error) {
	if len(links) == 0 {
		return nil, exit.New(exit.NotFound, "", noLinks)
	}
	dialsAny := slices.ContainsFunc(links, (*ringdv1.SiteLink).GetDials)
	for _, link := range links {
		if !link.Dials && dialsAny && !areNamed {
			ctl.Note(fmt.Sprintf("site %s is left out: it has made its link, so run the command there", link.Site))
			continue
		}
		for _, t := range link.Types {
			if len(types) == 0 || slices.Contains(types, t.BucketType) {
				requests = append(requests, &ringdv1.VerifySiteRequest{Site: link.Site, BucketType: t.BucketType})
			}
		}
	}
	for _, name := range types {
		if !slices.ContainsFunc(requests, func(r *ringdv1.VerifySiteRequest) bool { return r.BucketType == name }) {
			return nil, exit.New(exit.NotFound, listHint,
				"bucket type %q is not replicated by any of the selected links", name)
		}
	}
	return requests, nil
}

func verifyAll(
	ctx context.Context, ctl *cli.Session, sites ringdv1.SitesClient, requests []*ringdv1.VerifySiteRequest,
) error {
	var checks []map[string]any
	areEqual := true
	for _, request := range requests {
		result, err := verify(ctx, ctl, sites, request)
		if err != nil {
			return err
		}
		areEqual = areEqual && result.Differing == 0
		if !ctl.JSON() {
			printVerdict(ctl, request, result)
			continue
		}
		encoded, err := printing.ProtoJSON(result)
		if err != nil {
			return err
		}
		checks = append(checks, map[string]any{
			"site":        request.Site,
			"bucket_type": request.BucketType,
			"result":      json.RawMessage(encoded),
		})
	}
	if ctl.JSON() {
		if err := printing.JSON(ctl.Out, map[string]any{"equal": areEqual, "checks": checks}); err != nil {
			return err
		}
	}
	if !areEqual {
		return exit.New(exit.Failed,
			`"ringctl site status" shows whether a link is behind, and "ringctl repair" at each site updates owners that are; if the link goes only one way, see "ringctl site mend --dry-run"`, "the sites differ")
	}
	return nil
}

// verify compares one bucket type with a remote site, shows the progress, and returns the result.
func verify(
	ctx context.Context, ctl *cli.Session, sites ringdv1.SitesClient, request *ringdv1.VerifySiteRequest,
) (*ringdv1.VerifySiteResponse, error) {
	stream, err := sites.VerifySite(ctx, request)
	if err != nil {
		return nil, err
	}
	return awaitResult(ctl, subjectOf(request), stream.Recv, func(r *ringdv1.VerifySiteResponse) string {
		return fmt.Sprint(r.GetKeys(), " keys compared")
	})
}

// comparisonProgress is a streamed response that reports the progress of a comparison between sites,
// counted in cells (subsets of the keys).
type comparisonProgress[R any] interface {
	*R
	GetCells() uint32
	GetCellsLeft() uint32
}

// awaitResult reads a stream of progress responses and displays them. It returns the last response,
// even on error.
func awaitResult[R any, P comparisonProgress[R]](
	ctl *cli.Session, subject string, receive func() (P, error), describe func(P) string,
) (P, error) {
	var latest atomic.Pointer[R]
	text := func() string { return subject + ": " + describe(latest.Load()) }
	defer showProgress(ctl, text, func() (now, total int64) {
		r := P(latest.Load())
		return int64(r.GetCells() - r.GetCellsLeft()), int64(r.GetCells())
	}).Close()
	for {
		switch next, err := receive(); {
		case err == nil:
			latest.Store(next)
		case !errors.Is(err, io.EOF):
			return latest.Load(), err
		case latest.Load() == nil || P(latest.Load()).GetCellsLeft() > 0:
			return latest.Load(), exit.New(exit.Unavailable, "run it again", "comparing %s: the response ended early",
				subject)
		default:
			return latest.Load(), nil
		}
	}
}

func subjectOf(r *ringdv1.VerifySiteRequest) string {
	return printing.Name(r.BucketType) + " here and at " + r.Site
}

func printVerdict(ctl *cli.Session, request *ringdv1.VerifySiteRequest, r *ringdv1.VerifySiteResponse) {
	verdict := "equal"
	if r.Differing > 0 {
		verdict = "NOT equal"
	}
	fmt.Fprintf(ctl.Out, "%s: %s; keys %d, differing %d, written meanwhile %d; %s on the line\n",
		subjectOf(request), verdict, r.Keys, r.Differing, r.Changing, progress.Bytes(int64(r.Bytes)))
	var rows [][]string
	for _, d := range r.Examples {
		difference := "other values"
		if !d.There {
			difference = "only here"
		} else if !d.Here {
			difference = "only at " + request.Site
		}
		rows = append(rows, []string{printing.Name(string(d.Bucket)), printing.Name(string(d.Key)), difference})
	}
	if len(rows) > 0 {
		printing.Table(ctl.Out, []string{"bucket", "key", "difference"}, rows)
	}
}
