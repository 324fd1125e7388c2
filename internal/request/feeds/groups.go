package feeds

import (
	"context"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/replica"
)

// clusterIDBytesMax limits the length of the cluster ID that a restore names as its source. It
// needs a limit because it is stored.
const clusterIDBytesMax = 128

// ListGroups returns the reader groups of the feeds that the caller may read.
func (s *Service) ListGroups(ctx context.Context, _ *ringdv1.ListGroupsRequest) (*ringdv1.ListGroupsResponse, error) {
	if _, err := s.check.State(); err != nil {
		return nil, err
	}
	select {
	case s.surveying <- struct{}{}:
		defer func() { <-s.surveying }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	survey, err := s.groups.Survey(ctx)
	if err != nil {
		return nil, err
	}
	out := &ringdv1.ListGroupsResponse{RefusingNew: survey.RefusingNew}
	for _, g := range survey.Groups {
		if mayFollow(ctx, g.Type, g.Bucket) {
			out.Groups = append(out.Groups, &ringdv1.Group{
				BucketType:    g.Type,
				Bucket:        []byte(g.Bucket),
				Name:          g.Name,
				BucketUnknown: g.IsBucketUnknown,
				Readers:       uint32(g.Readers),
				Lag:           durationpb.New(g.Lag),
				ExpiresIn:     durationpb.New(g.ExpiresIn),
				Refused:       g.Refused,
				User:          g.User,
			})
		}
	}
	return out, nil
}

// AssignGroup gives a reader group to another user.
func (s *Service) AssignGroup(ctx context.Context, r *ringdv1.AssignGroupRequest) (*ringdv1.AssignGroupResponse, error) {
	if err := checkGroup(r.Group); err != nil {
		return nil, err
	}
	id, err := s.groupFrom(ctx, r, r.Group)
	if err != nil {
		return nil, err
	}
	if _, err := s.member.State().AccountSet().User(r.User); err != nil {
		return nil, err
	}
	found, err := s.groups.Assign(ctx, id, r.User)
	return &ringdv1.AssignGroupResponse{Found: found}, err
}

// RefuseRestoredGroups blocks the reader groups of a bucket type that is restored from a backup,
// because their feed positions are not valid in this cluster. See feed.GroupManager.
func (s *Service) RefuseRestoredGroups(
	ctx context.Context, r *ringdv1.RefuseRestoredGroupsRequest,
) (*ringdv1.RefuseRestoredGroupsResponse, error) {
	restore, err := s.groupsRestoreFrom(r)
	if err == nil {
		err = keyio.CreateGroupsType(ctx, s.member)
	}
	if err != nil {
		return nil, err
	}
	refused, refusesNew, err := s.groups.RefuseRestored(ctx, restore)
	if err != nil {
		return nil, err
	}
	return &ringdv1.RefuseRestoredGroupsResponse{Refused: uint32(refused), RefusingNew: refusesNew}, nil
}

func (s *Service) groupsRestoreFrom(r *ringdv1.RefuseRestoredGroupsRequest) (out feed.RestoreInfo, _ error) {
	clusterState, err := s.check.State()
	if err != nil {
		return out, err
	}
	name, err := checks.TypeFrom(r.BucketType)
	if err != nil {
		return out, err
	}
	if err := replica.NewBucketType(name, 1).Validate(1); err != nil {
		// Check only the name: the type may not exist yet.
		return out, err
	}
	if n := len(r.ClusterId); n == 0 || n > clusterIDBytesMax {
		return out, replica.Invalid("cluster_id", "has %d bytes: use 1 to %d", n, clusterIDBytesMax)
	}
	out = feed.RestoreInfo{
		Type:            name,
		ClusterID:       r.ClusterId,
		AreNamesUnknown: r.NamesUnknown,
		SparesExisting:  r.SpareExisting,
	}
	for _, g := range r.Groups {
		if err := checkGroup(g.GetName()); err != nil {
			return out, err
		}
		if len(g.Bucket) > checks.NameBytesMax(clusterState.Settings) {
			// The bucket name is too long to store, so this group can't be blocked by name. It
			// could become usable if key_bytes_max is raised, so mark the list of names as
			// incomplete.
			out.AreNamesUnknown = true
			continue
		}
		out.Groups = append(out.Groups, feed.GroupID{Type: name, Bucket: string(g.Bucket), Name: g.Name})
	}
	return out, nil
}

// AdmitNewGroups allows new reader groups again after RefuseRestoredGroups.
func (s *Service) AdmitNewGroups(
	ctx context.Context, r *ringdv1.AdmitNewGroupsRequest,
) (*ringdv1.AdmitNewGroupsResponse, error) {
	name, err := s.typeWithFeed(ctx, r.BucketType)
	if err == nil {
		err = s.groups.AdmitNew(ctx, name)
	}
	if err != nil {
		return nil, err
	}
	return new(ringdv1.AdmitNewGroupsResponse), nil
}

// DeleteUnknownGroup deletes a reader group whose bucket is not known.
func (s *Service) DeleteUnknownGroup(
	ctx context.Context, r *ringdv1.DeleteUnknownGroupRequest,
) (*ringdv1.DeleteUnknownGroupResponse, error) {
	if err := checkGroup(r.Group); err != nil {
		return nil, err
	}
	name, err := s.typeWithFeed(ctx, r.BucketType)
	if err != nil {
		return nil, err
	}
	found, err := s.groups.DeleteUnknown(ctx, name, r.Group)
	if err != nil {
		return nil, err
	}
	return &ringdv1.DeleteUnknownGroupResponse{Found: found}, nil
}

// typeWithFeed returns the name of a bucket type after checking that it has or once had a feed. It
// also accepts a deleted type, whose groups stay until they are deleted.
func (s *Service) typeWithFeed(ctx context.Context, given string) (string, error) {
	clusterState, err := s.check.State()
	if err != nil {
		return "", err
	}
	name, err := checks.TypeFrom(given)
	if err != nil {
		return "", err
	}
	if _, wasDeleted := clusterState.DeletedTypes[name]; wasDeleted {
		return name, nil
	}
	t, err := s.backend.FeedType(ctx, name)
	if err == nil && t.Feed == (replica.Feed{}) {
		err = noFeed(name)
	}
	return name, err
}
