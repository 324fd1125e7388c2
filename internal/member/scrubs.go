package member

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
)

// scrubServer serves ringd.v1.Scrubs.
type scrubServer struct {
	ringdv1.UnimplementedScrubsServer
	member *Member
}

// StartScrub implements ringdv1.ScrubsServer.
func (s scrubServer) StartScrub(
	ctx context.Context, _ *ringdv1.StartScrubRequest,
) (*ringdv1.StartScrubResponse, error) {
	var completed int
	err := s.member.withMaintenance(ctx, func(ctx context.Context) (err error) {
		completed, err = s.member.maintenance.StartScrub(ctx)
		return err
	})
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	return &ringdv1.StartScrubResponse{Completed: uint64(completed)}, nil
}

// DescribeScrub implements ringdv1.ScrubsServer.
func (s scrubServer) DescribeScrub(
	context.Context, *ringdv1.DescribeScrubRequest,
) (*ringdv1.DescribeScrubResponse, error) {
	_, leave, err := s.member.enter()
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	defer leave()
	scrub := s.member.maintenance.Status().Scrub
	return &ringdv1.DescribeScrubResponse{
		Completed:    uint64(scrub.Completed),
		AgeSeconds:   scrub.Age.Seconds(),
		LastFindings: uint64(scrub.LastFindings),
		Running:      scrub.IsRunning,
		Progress:     scrub.Progress,
		BytesRead:    uint64(scrub.Tables.BytesRead + scrub.RecordBytes),
		Findings:     uint64(scrub.Findings),
		WaitsBecause: scrub.Obstacle,
	}, nil
}
