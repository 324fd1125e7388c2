package member

import (
	"context"

	"github.com/ringd/ringd/api"
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// scrubs serves ringd.v1.Scrubs.
type scrubs struct {
	ringdv1.UnimplementedScrubsServer
	member *Member
}

// StartScrub implements ringdv1.ScrubsServer.
func (s scrubs) StartScrub(ctx context.Context, _ *ringdv1.StartScrubRequest) (*ringdv1.StartScrubResponse, error) {
	var completed int
	err := s.member.withKeeper(ctx, func(ctx context.Context) (err error) {
		completed, err = s.member.keeper.StartScrub(ctx)
		return err
	})
	if err != nil {
		return nil, api.StatusOf(err)
	}
	return &ringdv1.StartScrubResponse{Completed: uint64(completed)}, nil
}

// DescribeScrub implements ringdv1.ScrubsServer.
func (s scrubs) DescribeScrub(context.Context, *ringdv1.DescribeScrubRequest) (*ringdv1.DescribeScrubResponse, error) {
	_, leave, err := s.member.enter()
	if err != nil {
		return nil, api.StatusOf(err)
	}
	defer leave()
	scrub := s.member.keeper.Status().Scrub
	return &ringdv1.DescribeScrubResponse{
		Completed: uint64(scrub.Completed), AgeSeconds: scrub.Age.Seconds(), LastFindings: uint64(scrub.LastFindings),
		Running: scrub.IsRunning, Progress: scrub.Progress, BytesRead: uint64(scrub.Tables.BytesRead + scrub.RecordBytes),
		Findings: uint64(scrub.Findings), WaitsBecause: scrub.Obstacle,
	}, nil
}
