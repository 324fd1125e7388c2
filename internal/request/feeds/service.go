package feeds

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/replica"
)

// groupNameBytesMax bounds the name of a group.
const groupNameBytesMax = 64

var (
	errReaderSlow = replica.Errorf(replica.KindUnavailable,
		"the reader has taken more than %v for one response, and has left its group", feed.HandleWithin)
	errFeedsStopping = replica.Errorf(replica.KindUnavailable, "the member is stopping")
)

// Member is what a Service needs of the member that it runs in.
type Member interface {
	checks.Member
	feed.Cluster
	keyio.StateChanger
}

// Service serves the change feeds of one member. It is safe for concurrent use.
type Service struct {
	member  Member
	check   *checks.Checker
	needs   func(message any) guard.Request
	backend feed.Backend
	groups  feed.GroupManager
	bases   feed.PositionBaseStore
	readers readerLimiter
	running *gate.Gate
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	// surveying is a semaphore that runs ListGroups calls one at a time. Each call reads the positions
	// of all reader groups, and any user may make it.
	surveying chan struct{}
}

// New returns a Service for the change feeds of b. The callback returns the permission that a
// ChangesRequest requires, which streams recheck while they run. The caller has to call Close.
func New(m Member, b feed.Backend, needs func(message any) guard.Request) *Service {
	s := &Service{
		member: m, check: checks.New(m), needs: needs, backend: b,
		groups: feed.GroupManager{Backend: b, Cluster: m}, bases: feed.PositionBaseStore{Backend: b, Cluster: m},
		running: gate.New(), surveying: make(chan struct{}, 1),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close ends all streams of changes. It waits a short time for readers of groups to store their
// positions, so call it while the member still serves.
func (s *Service) Close() {
	s.cancel()
	select {
	case <-s.running.Close():
	case <-time.After(feed.LeaveWithin): // give up; a stuck stream ends when its connection is closed
	}
}

// Readers returns the number of streams of changes.
func (s *Service) Readers() int { return s.readers.count() }

// serve runs follow() as one change stream, within the limit on readers. The callback's context is
// cancelled when ctx ends, when the Service is closed, or when the callback calls cancel().
func (s *Service) serve(
	ctx context.Context, follow func(ctx context.Context, cancel context.CancelCauseFunc) error,
) error {
	user := checks.UserOf(ctx)
	if err := s.readers.enter(user); err != nil {
		return err
	}
	defer s.readers.leave(user)
	if !s.running.Enter() {
		return errFeedsStopping
	}
	defer s.running.Leave()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.ctx, func() { cancel(errFeedsStopping) })()
	return follow(ctx, cancel)
}

// Changes follows a change feed until an error occurs or ctx ends. The PositionShortener may be nil.
// Changes clears r.Positions, so that the stream does not keep their memory.
func (s *Service) Changes(
	ctx context.Context,
	r *ringdv1.ChangesRequest,
	short *PositionShortener,
	send func(context.Context, *ringdv1.ChangesResponse) error,
) error {
	return s.serve(ctx, func(ctx context.Context, _ context.CancelCauseFunc) error {
		sink, err := s.newSink(ctx, r, send)
		if err != nil {
			return err
		}
		bookmark := s.bases.NewBookmark(sink.source)
		from, err := sink.resume(ctx, bookmark, r.Positions)
		if err != nil {
			return err
		}
		source := sink.source
		if short != nil {
			source, err = s.prepareShortener(short, source, bookmark, r.Positions, from)
			if err != nil {
				return err
			}
		}
		r.Positions = nil
		return feed.Follow(ctx, s.backend, source, from, sink)
	})
}

// GroupChanges follows a change feed as a reader in a consumer group. A page of changes counts as
// processed once handle() returns nil.
func (s *Service) GroupChanges(
	ctx context.Context,
	join *ringdv1.GroupChangesRequest_Join,
	handle func(context.Context, *ringdv1.ChangesResponse) error,
) error {
	if err := checkGroup(join.GetGroup()); err != nil {
		return err
	}
	return s.serve(ctx, func(ctx context.Context, cancel context.CancelCauseFunc) error {
		r := &ringdv1.ChangesRequest{BucketType: join.BucketType, Bucket: join.Bucket, FromNow: join.FromNow}
		sink, err := s.newSink(ctx, r, func(ctx context.Context, out *ringdv1.ChangesResponse) error {
			defer time.AfterFunc(feed.HandleWithin, func() { cancel(errReaderSlow) }).Stop()
			out.Positions = nil
			return handle(ctx, out)
		})
		if err != nil {
			return err
		}
		return s.groups.Follow(ctx,
			feed.Join{
				Source:  sink.source,
				Group:   join.Group,
				User:    groupUser(ctx, sink.source.Type, sink.source.Bucket),
				Resumes: join.Resumes,
			}, sink)
	})
}

// DeleteGroup deletes a reader group and its positions.
func (s *Service) DeleteGroup(
	ctx context.Context, r *ringdv1.DeleteGroupRequest,
) (*ringdv1.DeleteGroupResponse, error) {
	if err := checkGroup(r.Group); err != nil {
		return nil, err
	}
	id, err := s.groupFrom(ctx, r, r.Group)
	if err != nil {
		return nil, err
	}
	found, err := s.groups.Delete(ctx, id, groupUser(ctx, id.Type, id.Bucket))
	return &ringdv1.DeleteGroupResponse{Found: found}, err
}

// groupFrom checks the bucket that r names and returns the id of the group. The feed may be
// disabled.
func (s *Service) groupFrom(ctx context.Context, r checks.BucketRequest, group string) (feed.GroupID, error) {
	name, err := s.typeWithFeed(ctx, r.GetBucketType())
	if err == nil && len(r.GetBucket()) > 0 {
		_, err = checks.BucketFrom(name, r.GetBucket(), s.member.State().Settings)
	}
	return feed.GroupID{Type: name, Bucket: string(r.GetBucket()), Name: group}, err
}

// groupUser returns the caller's identity and permissions for a request about a reader group of a
// bucket, or of the whole type if bucket is empty.
func groupUser(ctx context.Context, bucketType, bucket string) feed.User {
	return feed.User{
		Name:              checks.UserOf(ctx),
		AdministersBucket: checks.May(ctx, account.Administer, bucketType, bucket),
		AdministersType:   checks.May(ctx, account.Administer, bucketType, ""),
	}
}

// mayFollow reports whether the caller may read the feed of a bucket, or of the whole type if bucket is empty.
func mayFollow(ctx context.Context, bucketType, bucket string) bool {
	return checks.May(ctx, account.List, bucketType, bucket) && checks.May(ctx, account.Read, bucketType, bucket)
}

func checkGroup(name string) error {
	if name == "" || len(name) > groupNameBytesMax {
		return replica.Invalid("group", "has %d bytes: use 1 to %d", len(name), groupNameBytesMax)
	}
	return nil
}
