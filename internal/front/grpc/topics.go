package grpc

import (
	"context"
	"slices"

	"google.golang.org/grpc/metadata"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/memberheader"
	"github.com/ringd/ringd/internal/request"
)

// topicsServer serves ringd.v1.Topics.
type topicsServer struct {
	ringdv1.UnimplementedTopicsServer
	coreService
}

// Publish implements ringdv1.TopicsServer.
func (s *topicsServer) Publish(ctx context.Context, r *ringdv1.PublishRequest) (*ringdv1.PublishResponse, error) {
	return answer[*ringdv1.PublishResponse](ctx, s.coreService, r)
}

// BatchPublish implements ringdv1.TopicsServer.
func (s *topicsServer) BatchPublish(
	ctx context.Context, r *ringdv1.BatchPublishRequest,
) (*ringdv1.BatchPublishResponse, error) {
	if slices.Contains(metadata.ValueFromIncomingContext(ctx, memberheader.Key), memberheader.Any) {
		ctx = request.WithProxiedPublisher(ctx)
	}
	return answer[*ringdv1.BatchPublishResponse](ctx, s.coreService, r)
}

// Subscribe implements ringdv1.TopicsServer.
func (s *topicsServer) Subscribe(r *ringdv1.SubscribeRequest, stream ringdv1.Topics_SubscribeServer) error {
	ctx := stream.Context()
	return StatusOf(s.open(ctx).Subscribe(ctx, r, sendTo(stream)))
}
