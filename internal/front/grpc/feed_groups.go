package grpc

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Groups serves ringd.v1.Groups.
type Groups struct {
	ringdv1.UnimplementedGroupsServer
	coreService
}

// ListGroups implements ringdv1.GroupsServer.
func (s *Groups) ListGroups(ctx context.Context, r *ringdv1.ListGroupsRequest) (*ringdv1.ListGroupsResponse, error) {
	return answer[*ringdv1.ListGroupsResponse](ctx, s.coreService, r)
}

// RefuseRestoredGroups implements ringdv1.GroupsServer.
func (s *Groups) RefuseRestoredGroups(
	ctx context.Context, r *ringdv1.RefuseRestoredGroupsRequest,
) (*ringdv1.RefuseRestoredGroupsResponse, error) {
	return answer[*ringdv1.RefuseRestoredGroupsResponse](ctx, s.coreService, r)
}

// AdmitNewGroups implements ringdv1.GroupsServer.
func (s *Groups) AdmitNewGroups(
	ctx context.Context, r *ringdv1.AdmitNewGroupsRequest,
) (*ringdv1.AdmitNewGroupsResponse, error) {
	return answer[*ringdv1.AdmitNewGroupsResponse](ctx, s.coreService, r)
}

// DeleteUnknownGroup implements ringdv1.GroupsServer.
func (s *Groups) DeleteUnknownGroup(
	ctx context.Context, r *ringdv1.DeleteUnknownGroupRequest,
) (*ringdv1.DeleteUnknownGroupResponse, error) {
	return answer[*ringdv1.DeleteUnknownGroupResponse](ctx, s.coreService, r)
}
