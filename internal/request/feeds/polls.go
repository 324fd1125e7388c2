package feeds

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/replica"
)

const (
	// pollWaitMax stays below the usual proxy timeout of one minute.
	pollWaitDefault, pollWaitMax = 10 * time.Second, 30 * time.Second
	pollLeaseDefault             = time.Minute
	readerNameBytesMax           = 64
)

// PollGroup returns the next changes for a reader of a group that polls instead of streaming.
func (s *Service) PollGroup(
	ctx context.Context, r *ringdv1.PollGroupRequest,
) (out *ringdv1.PollGroupResponse, _ error) {
	poll, err := pollFrom(r)
	if err != nil {
		return nil, err
	}
	err = s.serve(ctx, func(ctx context.Context, _ context.CancelCauseFunc) error {
		sink, err := s.newSink(ctx,
			&ringdv1.ChangesRequest{BucketType: r.BucketType, Bucket: r.Bucket, FromNow: r.FromNow}, nil)
		if err != nil {
			return err
		}
		poll.Source = sink.source
		poll.User = groupUser(ctx, sink.source.Type, sink.source.Bucket)
		var changes []*ringdv1.KeyChange
		poll.Prepare = func(ctx context.Context, batch []replica.Change) error {
			changes = sink.changesTo(batch)
			return payFor(ctx, changes)
		}
		got, err := s.groups.Poll(ctx, poll, sink.Check)
		if err != nil {
			return err
		}
		out = &ringdv1.PollGroupResponse{
			Changes:  changes,
			Receipt:  got.Receipt,
			CaughtUp: got.CaughtUp,
			Lapsed:   got.HasLapsed,
		}
		return sink.Check()
	})
	return out, err
}

// pollFrom checks and translates a request, except for its bucket type and bucket.
func pollFrom(r *ringdv1.PollGroupRequest) (feed.PollRequest, error) {
	p := feed.PollRequest{
		Join:    feed.Join{Group: r.Group},
		Reader:  r.Reader,
		Receipt: r.Receipt,
		Wait:    pollWaitDefault,
	}
	if r.Wait != nil {
		p.Wait = r.Wait.AsDuration()
	}
	if p.Wait < 0 || p.Wait > pollWaitMax {
		return p, replica.Invalid("wait", "is %v: use 0s to %v", p.Wait, pollWaitMax)
	}
	var err error
	p.Lease, err = leaseFrom(r.Ttl)
	return p, cmp.Or(err, checkReader(r.Group, r.Reader))
}

func leaseFrom(ttl *durationpb.Duration) (time.Duration, error) {
	if ttl == nil {
		return pollLeaseDefault, nil
	}
	lease := ttl.AsDuration()
	if lease < feed.LeaseMin || lease > feed.LeaseMax {
		return 0, replica.Invalid("ttl", "is %v: use %v to %v", lease, feed.LeaseMin, feed.LeaseMax)
	}
	return lease, nil
}

// RenewReader extends the lease of a polling reader.
func (s *Service) RenewReader(ctx context.Context, r *ringdv1.RenewReaderRequest) (*ringdv1.RenewReaderResponse, error) {
	lease, err := leaseFrom(r.Ttl)
	if err := cmp.Or(err, checkReader(r.Group, r.Reader)); err != nil {
		return nil, err
	}
	id, err := s.groupFrom(ctx, r, r.Group)
	if err != nil {
		return nil, err
	}
	isRenewed, err := s.groups.Renew(ctx, id, groupUser(ctx, id.Type, id.Bucket), r.Reader, r.Receipt, lease)
	return &ringdv1.RenewReaderResponse{Renewed: isRenewed}, err
}

// LeaveGroup removes a polling reader from its group.
func (s *Service) LeaveGroup(ctx context.Context, r *ringdv1.LeaveGroupRequest) (*ringdv1.LeaveGroupResponse, error) {
	if err := checkReader(r.Group, r.Reader); err != nil {
		return nil, err
	}
	id, err := s.groupFrom(ctx, r, r.Group)
	if err != nil {
		return nil, err
	}
	found, err := s.groups.Leave(ctx, id, groupUser(ctx, id.Type, id.Bucket), r.Reader, r.Receipt)
	return &ringdv1.LeaveGroupResponse{Found: found}, err
}

func checkReader(group, reader string) error {
	if reader == "" || len(reader) > readerNameBytesMax {
		return replica.Invalid("reader", "has %d bytes: give each reader of the group a unique name of 1 to %d bytes",
			len(reader), readerNameBytesMax)
	}
	return checkGroup(group)
}
