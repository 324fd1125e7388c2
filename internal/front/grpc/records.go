package grpc

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Records serves ringd.v1.Records.
type Records struct {
	ringdv1.UnimplementedRecordsServer
	coreService
}

// Scan implements ringdv1.RecordsServer.
func (s *Records) Scan(ctx context.Context, r *ringdv1.ScanRequest) (*ringdv1.ScanResponse, error) {
	return answer[*ringdv1.ScanResponse](ctx, s.coreService, r)
}

// Restore implements ringdv1.RecordsServer.
func (s *Records) Restore(ctx context.Context, r *ringdv1.RestoreRequest) (*ringdv1.RestoreResponse, error) {
	return answer[*ringdv1.RestoreResponse](ctx, s.coreService, r)
}
