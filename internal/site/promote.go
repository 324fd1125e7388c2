package site

import (
	"context"
	"fmt"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/site/mirror"
	"github.com/ringd/ringd/replica"
)

// PromoteSite implements ringdv1.SitesServer.
func (s *Service) PromoteSite(ctx context.Context, r *ringdv1.PromoteSiteRequest) (*ringdv1.PromoteSiteResponse, error) {
	out, err := s.moveHome(ctx, r)
	return out, s.config.StatusOf(err)
}

func (s *Service) moveHome(ctx context.Context, r *ringdv1.PromoteSiteRequest) (*ringdv1.PromoteSiteResponse, error) {
	agreed, err := s.newest(ctx)
	if err != nil {
		return nil, err
	}
	command := state.Command{MoveHome: &state.MoveHome{Name: r.BucketType, Elsewhere: r.Demote}}
	if _, err := agreed.Apply(command); err != nil {
		return nil, err
	}
	out := new(ringdv1.PromoteSiteResponse)
	switch t := agreed.BucketTypes[r.BucketType]; {
	case t.Sharing.HomeElsewhere == r.Demote:
		out.Consequences = []string{"Nothing changes: the site has that role already."}
		return out, nil
	case r.Demote:
		command.MoveHome.DemotedAt, out.Consequences = wallTime().UnixMilli(), consequencesOfDemotion(t)
	default:
		out, err = s.preparePromotion(ctx, t, r.DryRun)
	}
	if err == nil && !r.DryRun {
		err = s.change(ctx, func(*state.State) (state.Command, error) { return command, nil })
	}
	return out, err
}

// preparePromotion does all that comes before this site takes the writes of a home.
func (s *Service) preparePromotion(ctx context.Context, t replica.BucketType, isDryRun bool) (*ringdv1.PromoteSiteResponse, error) {
	h, err := s.awaitHandover(ctx, t.Name)
	if err != nil {
		return nil, err
	}
	out := &ringdv1.PromoteSiteResponse{Lag: h.flow.GetLag(), Consequences: []string{h.loss(t)}}
	if h.stage != handedOver {
		out.Consequences = append(out.Consequences,
			fmt.Sprintf("If another site is still the home, it goes on taking %s: keep clients away from it, and demote it.", homeWrites(t)))
	}
	if !t.Linearizable {
		return out, nil
	}
	tokens, err := s.raiseVersionFloor(ctx, t, isDryRun)
	out.Consequences = append(out.Consequences, tokens,
		"Locks don't carry over: each stays taken until its TTL ends.",
		"To make the former home a mirror, link the type again at the site that dials.")
	return out, err
}

// raiseVersionFloor puts this site's new versions above those of the former home. It returns what becomes of fencing tokens.
func (s *Service) raiseVersionFloor(ctx context.Context, t replica.BucketType, isDryRun bool) (consequence string, _ error) {
	ceiling, err := mirror.VersionCeiling(ctx, s.config.Member, t.Name)
	if err != nil || ceiling == 0 || ceiling > state.VersionFloorMax {
		return "New fencing tokens may be lower than those of another site, unless you raise version_floor.", err
	}
	if !isDryRun {
		err = s.change(ctx, func(agreed *state.State) (state.Command, error) {
			were, next := agreed.Settings, agreed.Settings
			next.VersionFloor = max(were.VersionFloor, int64(ceiling))
			return state.Command{UpdateSettings: &next, SettingsWere: &were}, nil
		})
	}
	return "Fencing tokens keep growing: version_floor rises above the versions of the former home, as this site last heard of them.", err
}

// homeWrites names the writes of a type that only its home takes.
func homeWrites(t replica.BucketType) string {
	if t.Linearizable {
		return "writes"
	}
	return "exactly-once increments"
}

func consequencesOfDemotion(t replica.BucketType) []string {
	all := []string{fmt.Sprintf("This site refuses %s to bucket type %q. Promote another site, unless one is the home already.", homeWrites(t), t.Name)}
	if t.Linearizable {
		all = append(all, "This site's keys stay until you link the type again. They are then replaced by those of the new home.")
	}
	return all
}

// loss says what a promotion loses.
func (h handover) loss(t replica.BucketType) string {
	writes := homeWrites(t)
	switch {
	case h.stage == handedOver && !t.Linearizable:
		// A line follows one owner, which may lack an increment. The new home discards only those that are older than the window.
		return fmt.Sprintf("Nothing is lost if the link stays up: %s that are still on their way from site %q count if they arrive within once_window.", writes, h.site)
	case h.stage == handedOver:
		return fmt.Sprintf("Nothing is lost: this site has the %s that site %q took until it was demoted.", writes, h.site)
	case h.flow == nil:
		return fmt.Sprintf("No link brings the type to this site. All %s that only other sites have may be lost.", writes)
	case h.flow.FirstCopy:
		return fmt.Sprintf("The first copy from site %q has not ended, so %s of any age may be lost.", h.site, writes)
	}
	lag := h.flow.Lag.AsDuration().Truncate(time.Second) + time.Second
	return fmt.Sprintf("The %s that have reached site %q in the last %v may be lost, and so may those that were still on their way to one of its replicas.", writes, h.site, lag)
}
