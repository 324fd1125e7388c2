package site

import (
	"context"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/site/mirror"
)

const (
	// A demotion ends the type's lines. A promotion gives them reopenWithin to open again, before it takes the home for lost.
	reopenWithin = 5 * time.Second
	// handoverWithin is how long a promotion waits for the last writes of a demoted home.
	handoverWithin = 20 * time.Second
	handoverPause  = 250 * time.Millisecond
	// answerMargin ends the wait before the request's deadline, so that the caller learns that nothing has changed.
	answerMargin = time.Second
)

// handover says how far this site has got the writes of a type from another site.
type handover struct {
	stage handoverStage
	site  string
	// flow is nil if no writes come from the site.
	flow *ringdv1.LinkFlow
}

// handoverStage is what a promotion can expect of another site. Among several sites, the highest stage counts.
type handoverStage int

const (
	// noHandover is for a site that can't be reached, or only relays.
	noHandover handoverStage = iota
	handedOver
	handingOver
	stillHome
)

// awaitHandover waits until a promotion would lose as little as it can. It returns an error if the operator can lose less.
func (s *Service) awaitHandover(ctx context.Context, bucketType string) (handover, error) {
	deadline, hasDeadline := ctx.Deadline()
	for began := clock.Now(); ; {
		h, err := s.findHandover(ctx, bucketType)
		switch waited := time.Since(began); {
		case err != nil, h.stage == handedOver, h.stage == noHandover && (h.flow == nil || waited > reopenWithin):
			return h, err
		case h.stage == stillHome && waited > reopenWithin:
			return h, refusal("site %q is connected, and is still the home of bucket type %q: demote it there, which loses nothing, or unlink the type first", h.site, bucketType)
		case waited > handoverWithin:
			return h, refusal("the last writes of site %q are still being copied: try again, or unlink the type to do without them", h.site)
		case hasDeadline && time.Until(deadline) < answerMargin:
			return h, refusal("nothing was changed: a promotion waits up to %v for site %q, so give the request a longer timeout", handoverWithin, h.site)
		case !clock.Sleep(ctx, handoverPause):
			return h, ctx.Err()
		}
	}
}

// findHandover asks all members. Among sites of the same stage, it returns the one with the largest lag.
func (s *Service) findHandover(ctx context.Context, bucketType string) (found handover, _ error) {
	agreed := s.config.Cluster.State()
	entries, _ := s.askMembers(ctx, agreed)
	for _, site := range agreed.SitesOf(bucketType) {
		e := endOf(agreed, agreed.Links[site], bucketType)
		h, err := s.handoverAt(ctx, e, entries[e.subject()])
		if err != nil {
			return found, err
		}
		if h.stage > found.stage || h.stage == found.stage && h.flow != nil && h.flow.Lag.AsDuration() >= found.flow.GetLag().AsDuration() {
			found = h
		}
	}
	return found, nil
}

func (s *Service) handoverAt(ctx context.Context, e end, entries []entry) (_ handover, err error) {
	status := &ringdv1.LinkedType{Cells: uint32(e.cellCount())}
	fillStatus(status, e.link.Types[e.bucketType.Name], entries)
	hasLineTo := func(role homeRole) bool {
		return slices.ContainsFunc(entries, func(e entry) bool {
			return slices.ContainsFunc(e.Lines, func(l lineStatus) bool { return l.OtherRole == role })
		})
	}
	h := handover{site: e.link.Site, flow: status.Incoming}
	isComplete := hasLineTo(roleDemoted) && h.flow.GetCellsCopied() == status.Cells
	if e.bucketType.Linearizable {
		isComplete, err = mirror.HasTakenOver(ctx, s.config.Member, e.bucketType, e.link)
	}
	switch {
	case hasLineTo(roleHome):
		h.stage = stillHome
	case isComplete:
		h.stage = handedOver
	case hasLineTo(roleDemoted) && h.flow != nil:
		h.stage = handingOver
	}
	return h, err
}

// homeRole says whether a site is or was the home of a type. It is empty if neither holds.
type homeRole string

const (
	roleHome    homeRole = "home"
	roleDemoted homeRole = "demoted"
)

// roleOf returns the role of the site that has sent a valid hello.
func roleOf(hello *ringdv1.LineHello) homeRole {
	switch t, _ := definitionOf(hello.GetType()); {
	case isHome(t):
		return roleHome
	case t.Sharing.DemotedAt != 0:
		return roleDemoted
	}
	return ""
}
