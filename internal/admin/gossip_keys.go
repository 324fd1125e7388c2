package admin

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/request"
)

// GossipKeys serves ringd.v1.GossipKeys.
type GossipKeys struct {
	ringdv1.UnimplementedGossipKeysServer
	backend Backend
	node    *cluster.Node
}

// NewGossipKeys returns the service for the member b, which takes part in the cluster through node.
func NewGossipKeys(b Backend, node *cluster.Node) *GossipKeys {
	return &GossipKeys{backend: b, node: node}
}

// RotateGossipKey implements ringdv1.GossipKeysServer.
func (s *GossipKeys) RotateGossipKey(
	ctx context.Context, r *ringdv1.RotateGossipKeyRequest,
) (*ringdv1.RotateGossipKeyResponse, error) {
	if _, err := stateOf(s.backend); err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	rotation, err := s.node.RotateGossipKey(ctx, r.AllowUnencrypted)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.RotateGossipKeyResponse{Rotation: rotation}, nil
}

// ListGossipKeys implements ringdv1.GossipKeysServer.
func (s *GossipKeys) ListGossipKeys(
	ctx context.Context, _ *ringdv1.ListGossipKeysRequest,
) (*ringdv1.ListGossipKeysResponse, error) {
	if _, err := stateOf(s.backend); err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	out := new(ringdv1.ListGossipKeysResponse)
	for _, m := range s.node.GossipKeys(ctx) {
		keys := &ringdv1.MemberGossipKeys{
			Member:             m.Member.Name,
			Fingerprints:       m.Fingerprints,
			RotationsCompleted: m.Step.Rotation,
			Down:               m.Down,
		}
		if m.Step.Rotating() {
			keys.RotationsCompleted--
		}
		if m.Err != nil {
			keys.Error = request.Text(m.Err.Error())
		}
		out.Members = append(out.Members, keys)
	}
	return out, nil
}
