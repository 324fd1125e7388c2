package site

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// countTimeout limits the time spent counting the writes that a replication link would send. It
// applies in two cases, and never to a dry run:
//   - With --yes, because no confirmation depends on the count.
//   - During the link's initial copy, because counting would read all data not yet copied.
const countTimeout = 10 * time.Second

// linkPreview shows the user which data a new or changed replication link will send. It omits
// strict (linearizable) bucket types, which always replicate from the one site that accepts their
// writes.
type linkPreview struct {
	ctl         *cli.Session
	client      *client.Client
	yes, dryRun bool
}

func (p linkPreview) out() io.Writer {
	if p.dryRun && !p.ctl.JSON() {
		return p.ctl.Out
	}
	return p.ctl.Err
}

// show prints the preview. It returns an error if the link would send deletions that the user has
// not confirmed.
func (p linkPreview) show(ctx context.Context, r *ringdv1.LinkSiteRequest) error {
	list, err := listLinks(ctx, ringdv1.NewSitesClient(p.client.Conn()), nil)
	if err != nil {
		return err
	}
	types, needsConsent := r.BucketTypes, false
	i := slices.IndexFunc(list.Links, func(l *ringdv1.SiteLink) bool { return l.Site == r.Site })
	if i >= 0 && len(types) == 0 {
		for _, t := range list.Links[i].Types {
			types = append(types, t.BucketType)
		}
	}
	for _, name := range types {
		switch t := typeIn(list.Links, r.Site, name); {
		case t == nil:
			p.showNewType(ctx, r, name)
		case isPlainOneWay(t) && cmp.Or(r.Direction, t.Direction) != t.Direction:
			needsConsent = p.showDirectionChange(ctx, r.Site, t) || needsConsent
		}
	}
	switch {
	case ctx.Err() != nil:
		return exit.ErrInterrupted
	case p.dryRun:
		fmt.Fprintln(p.out(), "nothing was changed")
	case needsConsent && !p.yes:
		p.ctl.Note(`to discard these writes instead, first run "ringctl site mend"`)
		return confirm(ctx, p.ctl)
	}
	return nil
}

// showNewType prints the preview for a bucket type that is not linked yet. It has no counts, because
// sites can only compare linked types.
func (p linkPreview) showNewType(ctx context.Context, r *ringdv1.LinkSiteRequest, name string) {
	found, _ := p.client.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: name})
	t := found.GetBucketType()
	if t == nil || t.Strict {
		return
	}
	say := func(receiver, sender string) {
		deletions := ""
		if t.Shared {
			deletions = ", and its deletions, also those from while the sites were not linked"
		}
		fmt.Fprintf(p.out(), "bucket type %s: %s will get all keys of %s%s\n",
			printing.Name(name), receiver, sender, deletions)
	}
	if r.Direction != ringdv1.LinkDirection_LINK_DIRECTION_PULL {
		say("site "+r.Site, "this site")
	}
	if r.Direction != ringdv1.LinkDirection_LINK_DIRECTION_PUSH && t.Shared {
		say("this site", "site "+r.Site)
	}
}

// showDirectionChange prints the preview for bucket type t, which has replicated in one direction
// so far, and will now also flow from the former receiver. It reports whether the user must confirm
// the change.
func (p linkPreview) showDirectionChange(ctx context.Context, site string, t *ringdv1.LinkedType) (needsConsent bool) {
	flow := cmp.Or(t.Incoming, t.Outgoing)
	if !p.dryRun && (p.yes || flow.GetFirstCopy()) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, countTimeout)
		defer cancel()
	}
	sender, receiver := endsOf(site, t.Direction)
	found, err := findOwnWrites(ctx, p.ctl, ringdv1.NewStandbysClient(p.client.Conn()),
		&ringdv1.VerifySiteRequest{Site: site, BucketType: t.BucketType}, true)
	writes := describeWrites(found)
	if err != nil {
		writes = fmt.Sprintf("all writes and deletions of %s, which could not be counted (%s)",
			receiver, printing.OneLine(err.Error()))
	}
	fmt.Fprintf(p.out(), "bucket type %s: %s will get %s\n", printing.Name(t.BucketType), sender, writes)
	printExamples(p.out(), found)
	mayDelete := err != nil && (p.ctl.InTerminal || flow.GetKeysDiffering() > 0)
	return found.GetDeleted() > 0 || mayDelete
}
