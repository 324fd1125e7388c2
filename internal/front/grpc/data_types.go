package grpc

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// DataTypes serves ringd.v1.DataTypes.
type DataTypes struct {
	ringdv1.UnimplementedDataTypesServer
	coreService
}

// Update implements ringdv1.DataTypesServer.
func (s *DataTypes) Update(ctx context.Context, r *ringdv1.UpdateRequest) (*ringdv1.UpdateResponse, error) {
	return answer[*ringdv1.UpdateResponse](ctx, s.coreService, r)
}

// Fetch implements ringdv1.DataTypesServer.
func (s *DataTypes) Fetch(ctx context.Context, r *ringdv1.FetchRequest) (*ringdv1.FetchResponse, error) {
	return answer[*ringdv1.FetchResponse](ctx, s.coreService, r)
}
