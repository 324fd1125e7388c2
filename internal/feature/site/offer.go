package site

import (
	"cmp"
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// OfferLink implements ringdv1.SiteLinesServer.
func (s *Service) OfferLink(ctx context.Context, r *ringdv1.OfferLinkRequest) (*ringdv1.OfferLinkResponse, error) {
	out, err := s.takeOffer(ctx, r)
	return out, s.config.StatusOf(err)
}

func (s *Service) takeOffer(ctx context.Context, r *ringdv1.OfferLinkRequest) (*ringdv1.OfferLinkResponse, error) {
	clusterState, err := s.newest(ctx)
	if err != nil {
		return nil, err
	}
	caller := newGrantChecker(ctx, "OfferLink")
	command, err := commandFor(clusterState, caller, r)
	if err != nil {
		return nil, err
	}
	link := command.SetLink.Link
	after, err := clusterState.Apply(command)
	if err == nil {
		err = s.checkReplaces(clusterState, caller, link)
	}
	if err == nil && !r.DryRun {
		err = s.change(ctx, func(clusterState *state.State) (state.Command, error) {
			return commandFor(clusterState, caller, r)
		})
	}
	if err != nil {
		return nil, err
	}
	out := &ringdv1.OfferLinkResponse{From: identityOf(clusterState), Created: missingTypes(clusterState, link)}
	for _, name := range link.TypeNames() {
		out.Types = append(out.Types, offerOf(after, name, link.Types[name].Direction.Reversed()))
	}
	if r.DryRun {
		out.Before = s.describeBefore(ctx, clusterState, r)
	}
	return out, nil
}

// commandFor returns the command that records an offered link, if the caller has the grants.
func commandFor(clusterState *state.State, caller grantChecker, r *ringdv1.OfferLinkRequest) (state.Command, error) {
	if len(r.Types) > state.LinkedTypesMax {
		return state.Command{}, replica.Invalid("types", "the link has %d bucket types, and the limit is %d",
			len(r.Types), state.LinkedTypesMax)
	}
	set := newSetLink(state.Link{
		Site:     r.Name,
		CopyRate: r.CopyRate,
		Login:    state.LinkLogin{User: caller.caller.User()},
	}, r.From)
	for _, offer := range r.Types {
		model, err := modelOf(clusterState, r.From, offer)
		if err != nil {
			return state.Command{}, err
		}
		direction, err := directionOf(clusterState, r.From, offer)
		if err == nil {
			err = caller.checkShares(clusterState, offer.Name)
		}
		if err == nil {
			err = caller.checkCarries(offer.Name, direction)
		}
		if err == nil {
			err = caller.checkMayTakeOver(clusterState, r.From.GetClusterId(), model)
		}
		if err = cmp.Or(err, checkOrigins(clusterState, offer)); err != nil {
			return state.Command{}, err
		}
		addType(clusterState, set, adaptToSite(clusterState, model, offer.KeepsN), direction)
	}
	return state.Command{SetLink: set}, nil
}

// directionOf returns the direction of an offered type, as this site sees it.
func directionOf(
	clusterState *state.State, from *ringdv1.SiteIdentity, offer *ringdv1.OfferedType,
) (state.Direction, error) {
	asked, ours := directionFrom(offer.Direction).Reversed(), clusterState.BucketTypes[offer.Name]
	theirs, err := definitionOf(offer)
	switch {
	case asked == state.Direction{}:
		return asked, replica.Invalid("direction", "%v is no direction that this member knows", offer.Direction)
	case err != nil, !ours.Linearizable && !theirs.Linearizable:
		return asked, err
	}
	old, _ := clusterState.LinkWith(from.GetClusterId())
	return strictDirection(ours, theirs, asked, old.Types[offer.Name].Direction)
}

// checkReplaces returns an error if link would replace a recorded link that the caller may not
// replace:
//   - A linked cluster may switch to another user if that user has the grants for the linked types.
//   - A different cluster, such as a recreated one, may take over a site name if the old link is
//     disconnected, and the caller created that link or is an administrator.
func (s *Service) checkReplaces(clusterState *state.State, caller grantChecker, link state.Link) error {
	if old, ok := clusterState.LinkWith(link.ClusterID); ok && old.Login.User != link.Login.User {
		for name, t := range old.Types {
			if err := caller.checkCarries(name, t.Direction); err != nil {
				return err
			}
		}
	}
	namesake, ok := clusterState.Links[link.Site]
	if !ok || namesake.ClusterID == link.ClusterID {
		return nil
	}
	isConnected := func(l *ringdv1.SiteLink) bool {
		return l.Site == link.Site &&
			slices.ContainsFunc(l.Types, func(t *ringdv1.LinkedType) bool { return t.CellsConnected > 0 })
	}
	if caller.checkOwns(namesake) != nil || slices.ContainsFunc(s.collectStatus(caller.ctx).Links, isConnected) {
		return refusal("another cluster is linked as site %q, and is connected or has another user: unlink it first, or choose another name", link.Site)
	}
	return nil
}
