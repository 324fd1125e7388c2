package site

import (
	"context"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/internal/format/knownerror"
	"github.com/ringd/ringd/replica"
)

// SetReadOnly implements ringdv1.StandbysServer.
func (s *Service) SetReadOnly(
	ctx context.Context, r *ringdv1.SetReadOnlyRequest,
) (*ringdv1.SetReadOnlyResponse, error) {
	if len(r.BucketTypes) == 0 {
		return nil, s.config.StatusOf(replica.Invalid("bucket_types", "are missing"))
	}
	err := s.change(ctx, func(*state.State) (state.Command, error) {
		return state.Command{SetReadOnly: &state.SetReadOnly{Types: r.BucketTypes, ReadOnly: r.ReadOnly}}, nil
	})
	return new(ringdv1.SetReadOnlyResponse), s.config.StatusOf(err)
}

// readOnlyTypes returns the bucket types of link that r makes read-only at this site.
func readOnlyTypes(clusterState *state.State, link state.Link, r *ringdv1.LinkSiteRequest) ([]string, error) {
	if !r.ReadOnly {
		return nil, nil
	}
	types := slices.DeleteFunc(link.TypeNames(), func(name string) bool {
		isRequested := len(r.BucketTypes) == 0 || slices.Contains(r.BucketTypes, name)
		return link.Types[name].Direction != inward || !isRequested
	})
	if len(types) == 0 || len(types) < len(slices.Compact(slices.Sorted(slices.Values(r.BucketTypes)))) {
		return nil, replica.Invalid("read_only",
			"requires bucket types that this site only pulls: link them in the pull direction, or make them read-only at the site that receives them")
	}
	return types, clusterState.CheckOldMembers(state.Command{SetReadOnly: &state.SetReadOnly{Types: types}})
}

// CompareSite implements ringdv1.StandbysServer.
func (s *Service) CompareSite(
	ctx context.Context, r *ringdv1.CompareSiteRequest,
) (*ringdv1.CompareSiteResponse, error) {
	return new(ringdv1.CompareSiteResponse), s.config.StatusOf(s.askComparison(ctx, r.Site, r.BucketType))
}

// askComparison requests a full comparison of a linked type. That changes the parameters of its
// connections, so they reopen and begin with a comparison.
func (s *Service) askComparison(ctx context.Context, site, bucketType string) error {
	return s.change(ctx, func(*state.State) (state.Command, error) {
		return state.Command{
			AskComparison: &state.AskComparison{
				Site: site,
				Type: bucketType,
				At:   uint64(max(0, wallTime().UnixMilli())),
			},
		}, nil
	})
}

// MendSite implements ringdv1.StandbysServer.
func (s *Service) MendSite(r *ringdv1.MendSiteRequest, stream ringdv1.Standbys_MendSiteServer) error {
	return s.config.StatusOf(s.mend(stream.Context(), r, stream.Send))
}

func (s *Service) mend(
	ctx context.Context, r *ringdv1.MendSiteRequest, send func(*ringdv1.MendSiteResponse) error,
) error {
	e, err := s.diallingEnd(r.Site, r.BucketType)
	if err != nil {
		return err
	}
	if e.bucketType.Linearizable || !e.direction.IsOneWay() {
		return refusal("bucket type %q needs no mend: it is strict or replicated both ways, so a comparison fixes all differences",
			r.BucketType)
	}
	err = s.dialAllCells(ctx, e, func(c *connection) error {
		c.mend = pass.MendNow
		if r.DryRun {
			c.mend = pass.MendDryRun
		}
		return c.verify(func(v *pass.VerifyResult) error { return send(c.findingsTo(v)) })
	})
	if err != nil && knownerror.NoMending.Matches("", err.Error()) {
		return refusal("site %q runs a release that does not support mending: upgrade it", r.Site)
	}
	if err != nil || r.DryRun {
		return err
	}
	return s.askComparison(ctx, r.Site, r.BucketType) // recount the differing keys
}

func (c *connection) findingsTo(v *pass.VerifyResult) *ringdv1.MendSiteResponse {
	keys := v.Found.ByEffect
	out := &ringdv1.MendSiteResponse{
		Cells:     uint32(len(c.cells)),
		CellsLeft: uint32(v.CellsLeft),
		Foreign:   uint64(v.Found.Foreign),
		Added:     uint64(keys[replica.EffectAdds]),
		Changed:   uint64(keys[replica.EffectChanges]),
		Deleted:   uint64(keys[replica.EffectDeletes]),
	}
	for _, d := range v.Found.Examples {
		out.Examples = append(out.Examples, &ringdv1.MendSiteResponse_Example{
			Bucket: []byte(d.Key.Bucket), Key: []byte(c.bucketType.Object(d.Key)),
			Added: d.Effect == replica.EffectAdds, Deleted: d.Effect == replica.EffectDeletes, Foreign: d.IsForeign,
		})
	}
	return out
}

// comparisonParams holds the parameters of a connection that concern comparisons. The fields are as in
// pass.Config.
type comparisonParams struct {
	asked                 uint64
	counts, countsForeign bool
}

func (e linkEnd) comparisonParams() comparisonParams {
	name := e.bucketType.Name
	config := comparisonParams{asked: e.link.Types[name].CompareAsked}
	config.counts = e.direction == inward && !e.bucketType.Linearizable
	config.countsForeign = config.counts && !slices.ContainsFunc(e.clusterState.SitesOf(name), func(site string) bool {
		return site != e.link.Site && e.clusterState.Links[site].Types[name].Direction.Receives
	})
	return config
}

// configureAudits sets the fields of config that control requested comparisons, and the search for
// writes made at the receiving site.
func (c *connection) configureAudits(config *pass.Config) {
	terms := c.comparisonParams()
	config.LinkID = fmt.Sprint(c.link.ClusterID, " ", c.link.Types[c.bucketType.Name].Since.UnixMilli())
	config.CompareAsked, config.Mend = terms.asked, c.mend
	config.Counts = terms.counts && !c.verifies
	config.CountsForeign = terms.countsForeign
	config.HasSentOn = c.s.config.Cluster.State().HasSentBeyond(c.bucketType.Name, c.link.ClusterID)
	switch c.direction {
	case outward:
		config.Role = pass.Sender
	case inward:
		config.Role = pass.Receiver
	}
}
