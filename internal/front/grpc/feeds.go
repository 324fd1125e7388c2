package grpc

import (
	"context"
	"errors"
	"io"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Feeds serves ringd.v1.Feeds.
type Feeds struct {
	ringdv1.UnimplementedFeedsServer
	coreService
}

// Changes implements ringdv1.FeedsServer.
func (s *Feeds) Changes(r *ringdv1.ChangesRequest, stream ringdv1.Feeds_ChangesServer) error {
	ctx := stream.Context()
	return StatusOf(s.open(ctx).Changes(ctx, r, sendTo(stream)))
}

// GroupChanges implements ringdv1.FeedsServer.
func (s *Feeds) GroupChanges(stream ringdv1.Feeds_GroupChangesServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	handled := make(chan struct{})
	go func() { cancel(receiveAcks(ctx, stream, handled)) }() // Recv unblocks when this method returns
	err = s.open(ctx).GroupChanges(ctx, first.GetJoin(), func(ctx context.Context, out *ringdv1.ChangesResponse) error {
		if err := stream.Send(out); err != nil {
			return err
		}
		select {
		case <-handled:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
	if errors.Is(err, io.EOF) {
		return nil // the reader closed its side to leave the group
	}
	return StatusOf(err)
}

// receiveAcks sends on the given channel for each acknowledgement on the stream. It returns the error that
// ended the stream.
func receiveAcks(ctx context.Context, stream ringdv1.Feeds_GroupChangesServer, handled chan<- struct{}) error {
	for {
		if _, err := stream.Recv(); err != nil {
			return err
		}
		select {
		case handled <- struct{}{}:
		case <-ctx.Done():
			return nil
		}
	}
}

// DeleteGroup implements ringdv1.FeedsServer.
func (s *Feeds) DeleteGroup(ctx context.Context, r *ringdv1.DeleteGroupRequest) (*ringdv1.DeleteGroupResponse, error) {
	return answer[*ringdv1.DeleteGroupResponse](ctx, s.coreService, r)
}
