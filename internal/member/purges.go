package member

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
)

// purgeServer serves ringd.v1.Purges.
type purgeServer struct {
	ringdv1.UnimplementedPurgesServer
	member *Member
}

// withStore calls do() as an in-flight request, if the member has a store. It returns a gRPC status.
func (s purgeServer) withStore(do func() error) error {
	_, leave, err := s.member.enter()
	if err != nil {
		return grpcfront.StatusOf(err)
	}
	defer leave()
	if s.member.isGateway() {
		err = replica.Errorf(replica.KindPrecondition, "can't purge: the member is a gateway, and stores nothing")
	} else {
		err = do()
	}
	return grpcfront.StatusOf(err)
}

// StartPurge implements ringdv1.PurgesServer.
func (s purgeServer) StartPurge(context.Context, *ringdv1.StartPurgeRequest) (*ringdv1.StartPurgeResponse, error) {
	response := new(ringdv1.StartPurgeResponse)
	return response, s.withStore(func() (err error) {
		response.Number, err = s.member.data.StartPurge()
		return err
	})
}

// DescribePurge implements ringdv1.PurgesServer.
func (s purgeServer) DescribePurge(
	context.Context, *ringdv1.DescribePurgeRequest,
) (*ringdv1.DescribePurgeResponse, error) {
	response := new(ringdv1.DescribePurgeResponse)
	return response, s.withStore(func() error {
		purge := s.member.data.Disk().Purge
		response.Completed = purge.Completed
		response.PurgedUpToUnixMs = purge.UpToMillis
		response.Pending = purge.IsPending
		response.Progress = purge.Progress
		response.WaitsBecause = purge.Obstacle
		return nil
	})
}
