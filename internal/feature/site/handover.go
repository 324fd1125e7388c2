package site

import (
	"context"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/internal/format/linkstatus"
	"github.com/ringd/ringd/replica"
)

const (
	// reopenWithin is how long a promotion waits for another site to reconnect before proceeding
	// without it. The wait is needed because demoting a site closes its connections.
	reopenWithin = 5 * time.Second
	// handoverWithin is how long a promotion waits for the last writes of a demoted home site, or for an
	// answer over an open connection.
	handoverWithin = 20 * time.Second
	handoverPause  = 250 * time.Millisecond
	// answerMargin is how long before the request's deadline a promotion stops waiting. That leaves
	// time to tell the caller that nothing has changed.
	answerMargin = time.Second
)

// promotionPlan is the plan for making this site the home of a bucket type. It includes the answers
// from members and other sites on which the plan is based.
type promotionPlan struct {
	home.Plan
	// clusterState and bucketType were read before the other sites were asked.
	clusterState *state.State
	bucketType   replica.BucketType
	others       []home.Site
	entries      map[linkedTypeID][]statusEntry
	// source is the site whose writes lag most, and flow is the status of replication from it. flow is
	// nil if no link brings writes.
	source home.Site
	flow   *ringdv1.LinkFlow
}

// awaitHandover waits until promoting this site would lose as few writes as possible. Unless r is a
// dry run, it also gets the former home site to grant the handover.
//
// It returns an error if the operator must act or wait first, for example to demote the current
// home, or if the promotion may lose more than r.Accepts allows.
func (s *Service) awaitHandover(ctx context.Context, r *ringdv1.PromoteSiteRequest) (promotionPlan, error) {
	deadline, hasDeadline := ctx.Deadline()
	for began := clock.Now(); ; {
		h, err := s.findHandover(ctx, r.BucketType)
		if err != nil || isHome(h.bucketType) {
			return h, err
		}
		switch waited := time.Since(began); {
		case waited < h.maxWait():
		case h.obstacle() != nil:
			return h, h.obstacle()
		case r.Accepts == 0 && !r.DryRun && h.kind() != ringdv1.PromotionKind_PROMOTION_KIND_LOSSLESS:
			return h, refusal("this site was not promoted: the promotion needs a confirmation, so name its kind in accepts. %s",
				h.summary())
		case r.Accepts != 0 && h.kind() > r.Accepts:
			return h, refusal("this site was not promoted: the promotion may now lose more than was accepted. %s",
				h.summary())
		case r.DryRun || h.Ask == home.Request{}:
			return h, nil
		case waited > 2*handoverWithin:
			return h, refusal("site %q can't record the handover: retry once it is healthy, or unlink the type to promote without it", h.With.Name)
		default:
			// The next iteration shows whether the site has recorded the request, even if this answer is lost.
			to := linkedTypeIDOf(h.clusterState, state.Link{ClusterID: h.With.ClusterID}, r.BucketType)
			_, err := s.askSite(ctx, newestOf(h.entries[to]).AskAt, homeQuestion{
				To:      to,
				Request: h.Ask,
				Within:  questionWithin,
			})
			if err == nil {
				continue
			}
		}
		if hasDeadline && time.Until(deadline) < answerMargin+questionWithin {
			return h, refusal("this site was not promoted: a promotion waits up to %v for the other sites, so give the request a longer timeout", handoverWithin)
		}
		if !clock.Sleep(ctx, handoverPause) {
			return h, ctx.Err()
		}
	}
}

// maxWait returns how long a promotion with this plan waits for other sites to answer, step down or
// deliver their last writes, before it proceeds or fails.
func (h promotionPlan) maxWait() time.Duration {
	// A site is late if it is connected but has not answered: it is slow, or its connection is about to
	// close.
	isLate := func(s home.Site) bool { return s.IsSilent && s.KeepsTerms }
	switch {
	case h.Verdict == home.StillHome && !h.With.IsSilent:
		return reopenWithin // the current home site may be stepping down
	case h.Verdict == home.Copying || slices.ContainsFunc(h.others, isLate):
		return handoverWithin
	case len(h.Silent) > 0:
		return reopenWithin
	}
	return 0
}

// obstacle returns why the site must not be promoted now, or nil.
func (h promotionPlan) obstacle() error {
	switch name := h.bucketType.Name; h.Verdict {
	case home.StillHome:
		return refusal("site %q is connected, and is still the home of bucket type %q: demote it there, which loses nothing, or unlink the type first", h.With.Name, name)
	case home.Copying:
		return refusal("the last writes of site %q are still being copied: see the link's status and try again, or unlink the type to do without them", h.With.Name)
	case home.Declined:
		return refusal("site %q is cancelling its handover of bucket type %q: promote that site, then demote it again to start a new handover", h.With.Name, name)
	}
	return nil
}

func (h promotionPlan) kind() ringdv1.PromotionKind {
	switch {
	case h.Verdict == home.Forced:
		return ringdv1.PromotionKind_PROMOTION_KIND_FORCED
	case !h.IsConfirmed:
		return ringdv1.PromotionKind_PROMOTION_KIND_UNCONFIRMED
	}
	return ringdv1.PromotionKind_PROMOTION_KIND_LOSSLESS
}

// findHandover queries all members and all linked sites, and plans the promotion from their
// answers.
func (s *Service) findHandover(ctx context.Context, bucketType string) (h promotionPlan, _ error) {
	clusterState, err := s.newest(ctx)
	if err != nil {
		return h, err
	}
	h.clusterState = clusterState
	h.bucketType = clusterState.BucketTypes[bucketType]
	if isHome(h.bucketType) {
		return h, nil
	}
	h.entries, _ = s.askMembers(ctx, clusterState)
	h.others = s.askSites(ctx, clusterState, bucketType, h.entries, nil, questionWithin)
	for i := range h.others {
		if err := s.noteSource(ctx, clusterState, &h, &h.others[i]); err != nil {
			return h, err
		}
	}
	h.Plan = home.Decide(clusterState.ClusterID, h.bucketType.Sharing, h.others)
	return h, nil
}

// noteSource records, in h and *other, how far this site has caught up with the other site's
// writes, if it receives them.
func (s *Service) noteSource(
	ctx context.Context, clusterState *state.State, h *promotionPlan, other *home.Site,
) (err error) {
	link, _ := clusterState.LinkWith(other.ClusterID)
	e := endOf(clusterState, link, h.bucketType.Name)
	status, entries := &ringdv1.LinkedType{Cells: uint32(e.cellCount())}, h.entries[e.subject()]
	fillStatus(status, link.Types[h.bucketType.Name], entries)
	other.IsSource = e.direction.Receives
	if !other.IsSource {
		hasStopped := e.direction.Sends &&
			linkstatus.Flow{LinkFlow: status.Outgoing, Type: status}.State() == linkstatus.Stopped
		other.HasDiverged = other.HasDiverged || hasStopped
		return nil
	}
	if e.bucketType.Linearizable {
		other.HasDiverged, err = mirror.HasStopped(ctx, s.config.Member, e.bucketType)
		if err != nil {
			return err
		}
	}
	switch {
	case other.Sharing.DemotedAt == 0:
	case e.bucketType.Linearizable:
		other.IsCopied, err = mirror.HasTakenOver(ctx, s.config.Member, e.bucketType, link, other.Sharing.DemotedAt)
	default:
		isOlder := func(l connectionStatus) bool { return l.OtherRole != roleDemoted }
		other.IsCopied = status.Incoming.CellsCopied == status.Cells &&
			!slices.ContainsFunc(entries, func(e statusEntry) bool { return slices.ContainsFunc(e.Lines, isOlder) })
	}
	if status.Incoming.Lag.AsDuration() >= h.flow.GetLag().AsDuration() {
		h.source, h.flow = *other, status.Incoming
	}
	return err
}
