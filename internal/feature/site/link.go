package site

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/replica"
)

// LinkSite implements ringdv1.SitesServer.
func (s *Service) LinkSite(ctx context.Context, r *ringdv1.LinkSiteRequest) (*ringdv1.LinkSiteResponse, error) {
	out, err := s.link(ctx, r)
	return out, s.config.StatusOf(err)
}

func (s *Service) link(ctx context.Context, r *ringdv1.LinkSiteRequest) (*ringdv1.LinkSiteResponse, error) {
	if err := s.editing.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.editing.Release(1)
	clusterState, err := s.newest(ctx)
	if err != nil {
		return nil, err
	}
	link, err := editedLink(clusterState, r)
	if err != nil {
		return nil, err
	}
	readOnly, err := readOnlyTypes(clusterState, link, r)
	if err != nil {
		return nil, err
	}
	check := func(answer *ringdv1.OfferLinkResponse) error {
		if _, err := commandAfter(clusterState, link, answer); err != nil || r.AcceptRevivedKeys {
			return err
		}
		return s.checkRevivesNothing(ctx, clusterState, link.Site, answer)
	}
	var answer *ringdv1.OfferLinkResponse
	err = atAnyAddress(ctx, link, func(other *siteClient) (err error) {
		answer, err = other.offer(ctx, clusterState, link, check)
		return err
	})
	if err != nil {
		return nil, err
	}
	err = s.change(ctx, func(clusterState *state.State) (state.Command, error) {
		command, err := commandAfter(clusterState, link, answer)
		if err == nil {
			command.SetLink.ReadOnly = readOnly
		}
		return command, err
	})
	if err != nil {
		return nil, replica.Errorf(replica.KindOf(err),
			"site %q has recorded the link, but recording it at this site may have failed: link them again: %v", link.Site, err)
	}
	after := s.config.Cluster.State()
	out := &ringdv1.LinkSiteResponse{
		Link:         linkTo(after, after.Links[link.Site]),
		CreatedHere:  missingTypes(clusterState, link),
		CreatedThere: answer.Created,
	}
	out.NHere, out.NThere = replicasOf(after, answer.Types)
	return out, nil
}

// replicasOf returns the replication factor of each of the given bucket types, at this site and at
// the other site.
func replicasOf(clusterState *state.State, answered []*ringdv1.OfferedType) (here, there map[string]uint32) {
	here = make(map[string]uint32)
	there = make(map[string]uint32)
	for _, offer := range answered {
		theirs, _ := definitionOf(offer) // commandAfter has already validated offer
		here[offer.Name] = uint32(clusterState.BucketTypes[offer.Name].N)
		there[offer.Name] = uint32(theirs.N)
	}
	return here, there
}

// editedLink returns the link with the request's changes applied.
func editedLink(clusterState *state.State, r *ringdv1.LinkSiteRequest) (state.Link, error) {
	link, notFound := clusterState.Link(r.Site)
	switch {
	case notFound == nil && !link.Dials():
		return link, refusal("site %q dials this one: change the link there, or unlink it first", r.Site)
	case notFound != nil && len(r.Addresses) == 0:
		return link, replica.Invalid("addresses", "are missing, but a new link needs them: %v", notFound)
	case directionTo(directionFrom(r.Direction)) != r.Direction:
		return link, replica.Invalid("direction", "%v is no direction that this member knows", r.Direction)
	}
	link.Site = r.Site
	link.OwnName = cmp.Or(r.OwnName, link.OwnName, fmt.Sprintf("site-%.8s", clusterState.ClusterID))
	if len(r.Addresses) > 0 {
		link.Addresses = r.Addresses
	}
	if r.Login != nil {
		link.Login = loginFrom(r.Login)
	}
	if r.CopyRate != nil {
		link.CopyRate = *r.CopyRate
	}
	named, types := r.BucketTypes, maps.Collect(maps.All(link.Types))
	if len(named) == 0 {
		named = link.TypeNames()
	}
	// Reversing the direction of a strict bucket type overwrites the keys of its former home site. A
	// request that only changes settings, such as the password, must not cause that.
	changesSettings := len(r.Addresses) > 0 || r.Login != nil || r.CopyRate != nil
	mayReverse := len(r.BucketTypes) > 0 || !changesSettings
	for _, name := range named {
		was := types[name].Direction
		if mayReverse && clusterState.BucketTypes[name].Linearizable {
			was = bothWays // the direction is derived again from which site is the home
		}
		types[name] = state.LinkedType{Direction: cmp.Or(directionFrom(r.Direction), was, bothWays)}
	}
	link.Types = types
	return link, link.Validate()
}

// offer asks the other site to record link. It first makes a dry run, and calls check with the
// answer, so that a refusal by either site changes nothing.
func (r *siteClient) offer(
	ctx context.Context, clusterState *state.State, link state.Link, check func(*ringdv1.OfferLinkResponse) error,
) (*ringdv1.OfferLinkResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	request := &ringdv1.OfferLinkRequest{
		From:     identityOf(clusterState),
		Name:     link.OwnName,
		CopyRate: link.CopyRate,
		DryRun:   true,
	}
	for _, name := range link.TypeNames() {
		request.Types = append(request.Types, offerOf(clusterState, name, link.Types[name].Direction))
	}
	answer, err := r.OfferLink(ctx, request)
	if err != nil {
		return nil, r.explain(err)
	}
	if err := check(answer); err != nil {
		return nil, err
	}
	request.DryRun = false
	answer, err = r.OfferLink(ctx, request)
	return answer, r.explain(err)
}

// commandAfter returns the command that records a link at this site, given the other site's
// acceptance. It returns an error if this site refuses the link.
func commandAfter(
	clusterState *state.State, asked state.Link, answer *ringdv1.OfferLinkResponse,
) (state.Command, error) {
	set := newSetLink(asked, answer.From)
	isAsked := func(t *ringdv1.OfferedType, name string) bool {
		d, wanted := directionFrom(t.Direction), asked.Types[name].Direction
		return t.Name == name && d != state.Direction{} && (d == wanted || wanted == bothWays)
	}
	if !slices.EqualFunc(answer.Types, asked.TypeNames(), isAsked) {
		return state.Command{}, refusal("site %q has accepted different bucket types or directions than this site requested",
			asked.Site)
	}
	theirs := make(map[string]replica.BucketType)
	for _, offer := range answer.Types {
		t, err := definitionOf(offer)
		if err = cmp.Or(err, checkOrigins(clusterState, offer)); err != nil {
			return state.Command{}, err
		}
		theirs[t.Name] = t
		addType(clusterState, set, adaptToSite(clusterState, t, offer.KeepsN), directionFrom(offer.Direction))
	}
	command := state.Command{SetLink: set}
	after, err := clusterState.Apply(command)
	for _, name := range set.Link.TypeNames() {
		err = cmp.Or(err, home.CheckLine(after.BucketTypes[name],
			home.Site{Sharing: theirs[name].Sharing}, set.Link.Types[name].Direction))
	}
	return command, err
}

// newSetLink returns a command for a link with another site, as yet without types.
func newSetLink(link state.Link, other *ringdv1.SiteIdentity) *state.SetLink {
	link.ClusterID = other.GetClusterId()
	link.Partitions = int(other.GetPartitions())
	link.Types = make(map[string]state.LinkedType)
	return &state.SetLink{Link: link}
}

// addType adds bucket type t with direction d to the SetLink command. If t is already linked with
// the same cluster, its replication progress is kept.
func addType(clusterState *state.State, to *state.SetLink, t replica.BucketType, d state.Direction) {
	old, _ := clusterState.LinkWith(to.Link.ClusterID)
	linked := old.Types[t.Name]
	if linked.Direction != d {
		linked.Direction = d
		linked.Since = wallTime()
	}
	to.Link.Types[t.Name] = linked
	to.Share = append(to.Share, t)
}

// missingTypes returns the bucket types of link that don't exist at this site.
func missingTypes(clusterState *state.State, link state.Link) []string {
	return slices.DeleteFunc(link.TypeNames(), func(name string) bool {
		return clusterState.BucketTypes[name].Name != ""
	})
}
