package site

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
)

// UnlinkSite implements ringdv1.SitesServer. The other site may be permanently lost, so the link is
// removed here first, and the attempts to connect to that site get a short timeout. A site that is
// reached gets longer, because it has to change its cluster state.
func (s *Service) UnlinkSite(ctx context.Context, r *ringdv1.UnlinkSiteRequest) (*ringdv1.UnlinkSiteResponse, error) {
	var link state.Link
	err := s.change(ctx, func(clusterState *state.State) (state.Command, error) {
		link = clusterState.Links[r.Site]
		return state.Command{Unlink: &state.Unlink{Site: r.Site, Types: r.BucketTypes}}, nil
	})
	if err != nil || !link.Dials() {
		return new(ringdv1.UnlinkSiteResponse), s.config.StatusOf(err)
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	connecting, stopConnecting := context.WithTimeout(ctx, connectWithin)
	defer stopConnecting()
	err = atAnyAddress(connecting, link, func(other *siteClient) error {
		_, err := other.WithdrawLink(ctx, &ringdv1.WithdrawLinkRequest{
			ClusterId:   s.config.Cluster.State().ClusterID,
			BucketTypes: r.BucketTypes,
		})
		return other.explain(err)
	})
	return &ringdv1.UnlinkSiteResponse{OtherSiteTold: err == nil}, nil
}

// WithdrawLink implements ringdv1.SiteLinesServer.
func (s *Service) WithdrawLink(
	ctx context.Context, r *ringdv1.WithdrawLinkRequest,
) (*ringdv1.WithdrawLinkResponse, error) {
	return new(ringdv1.WithdrawLinkResponse), s.config.StatusOf(s.withdraw(ctx, r))
}

func (s *Service) withdraw(ctx context.Context, r *ringdv1.WithdrawLinkRequest) error {
	clusterState, err := s.newest(ctx)
	if err != nil {
		return err
	}
	link, _ := clusterState.LinkWith(r.ClusterId)
	types := slices.DeleteFunc(link.TypeNames(), func(name string) bool {
		return len(r.BucketTypes) > 0 && !slices.Contains(r.BucketTypes, name)
	})
	if len(types) == 0 || link.Dials() {
		return nil
	}
	if err := newGrantChecker(ctx, "WithdrawLink").checkOwns(link); err != nil {
		return err
	}
	return s.change(ctx, func(*state.State) (state.Command, error) {
		return state.Command{Unlink: &state.Unlink{Site: link.Site, Types: types}}, nil
	})
}
