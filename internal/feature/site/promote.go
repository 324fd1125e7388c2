package site

import (
	"context"
	"math/rand/v2"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/replica"
)

// PromoteSite implements ringdv1.SitesServer.
func (s *Service) PromoteSite(
	ctx context.Context, r *ringdv1.PromoteSiteRequest,
) (*ringdv1.PromoteSiteResponse, error) {
	out, err := s.moveHome(ctx, r)
	return out, s.config.StatusOf(err)
}

func (s *Service) moveHome(ctx context.Context, r *ringdv1.PromoteSiteRequest) (*ringdv1.PromoteSiteResponse, error) {
	clusterState, err := s.newest(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := clusterState.Apply(state.Command{MoveHome: &state.MoveHome{Name: r.BucketType, Elsewhere: r.Demote}}); err != nil {
		return nil, err
	}
	if r.Demote {
		return s.demote(ctx, clusterState, clusterState.BucketTypes[r.BucketType], r.DryRun)
	}
	return s.promote(ctx, r)
}

const hasRoleAlready = "Nothing changes: the site has that role already."

func (s *Service) demote(
	ctx context.Context, clusterState *state.State, t replica.BucketType, isDryRun bool,
) (*ringdv1.PromoteSiteResponse, error) {
	next := home.Demote(t.Sharing, wallTime())
	if next == t.Sharing {
		return &ringdv1.PromoteSiteResponse{Consequences: []string{hasRoleAlready}}, nil
	}
	out := &ringdv1.PromoteSiteResponse{Consequences: consequencesOfDemotion(clusterState, t)}
	if isDryRun {
		return out, nil
	}
	return out, s.recordMove(ctx, t, next)
}

func (s *Service) promote(ctx context.Context, r *ringdv1.PromoteSiteRequest) (*ringdv1.PromoteSiteResponse, error) {
	h, err := s.awaitHandover(ctx, r)
	if err != nil {
		return nil, err
	}
	t := h.bucketType
	if isHome(t) {
		return &ringdv1.PromoteSiteResponse{
			Consequences: []string{hasRoleAlready},
			Kind:         ringdv1.PromotionKind_PROMOTION_KIND_LOSSLESS,
		}, nil
	}
	out := &ringdv1.PromoteSiteResponse{Lag: h.flow.GetLag(), Consequences: h.losses(), Kind: h.kind()}
	if t.Linearizable && h.Verdict != home.CallOff {
		tokens, err := s.raiseVersionFloor(ctx, t, r.DryRun)
		if err != nil {
			return nil, err
		}
		out.Consequences = append(out.Consequences, tokens,
			"Locks don't carry over: each stays taken until its TTL ends.",
			"To make the former home a mirror, link the type again at the site that dials.")
	}
	if r.DryRun {
		return out, nil
	}
	return out, s.recordMove(ctx, t, home.Promote(t.Sharing, h.others, wallTime(), rand.Uint64()))
}

// recordMove records a promotion or demotion by replacing the Sharing of t. It fails if the Sharing
// has changed since t was read, because the consequences reported to the caller were derived from
// t.
func (s *Service) recordMove(ctx context.Context, t replica.BucketType, next replica.Sharing) error {
	return s.change(ctx, func(clusterState *state.State) (state.Command, error) {
		if clusterState.BucketTypes[t.Name].Sharing != t.Sharing {
			return state.Command{}, refusal("the home of bucket type %q has changed meanwhile: try again", t.Name)
		}
		return home.Command(clusterState, t, next), nil
	})
}

// raiseVersionFloor ensures that the key versions issued by this site exceed those of the former
// home site. It returns a message for the operator about the effect on fencing tokens.
func (s *Service) raiseVersionFloor(
	ctx context.Context, t replica.BucketType, isDryRun bool,
) (consequence string, _ error) {
	ceiling, err := mirror.VersionCeiling(ctx, s.config.Member, t.Name)
	if err != nil || ceiling == 0 || ceiling > state.VersionFloorMax {
		return "New fencing tokens may be lower than those of another site, unless you raise version_floor.", err
	}
	if !isDryRun {
		err = s.change(ctx, func(clusterState *state.State) (state.Command, error) {
			were, next := clusterState.Settings, clusterState.Settings
			next.VersionFloor = max(were.VersionFloor, int64(ceiling))
			return state.Command{UpdateSettings: &next, SettingsWere: &were}, nil
		})
	}
	return "Fencing tokens keep growing: version_floor rises above the versions of the former home, as this site last heard of them.", err
}
