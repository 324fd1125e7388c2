package grpc

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Services serves ringd.v1.Services.
type Services struct {
	ringdv1.UnimplementedServicesServer
	coreService
}

// Call implements ringdv1.ServicesServer.
func (s *Services) Call(ctx context.Context, r *ringdv1.CallRequest) (*ringdv1.CallResponse, error) {
	return answer[*ringdv1.CallResponse](ctx, s.coreService, r)
}
