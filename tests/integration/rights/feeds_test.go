package rights_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// joinGroup joins a group of a bucket of the default type, and waits for the first response.
func joinGroup(ctx context.Context, conn *grpc.ClientConn, bucket, group string) (ringdv1.Feeds_GroupChangesClient, error) {
	stream, err := ringdv1.NewFeedsClient(conn).GroupChanges(ctx)
	if err == nil {
		_ = stream.Send(&ringdv1.GroupChangesRequest{Join: &ringdv1.GroupChangesRequest_Join{Bucket: []byte(bucket), Group: group}}) // if it fails, Recv says why
		_, err = stream.Recv()
	}
	return stream, err
}

func TestFeedsUnderGrants(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(s.Admin).UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{
		BucketType: &ringdv1.BucketType{Name: "default", FeedRetention: durationpb.New(time.Hour)},
	})))
	ann, bob := s.NewUser(t, "ann", membertest.OneBucket("a"), membertest.ToList, membertest.ToRead), s.NewUser(t, "bob", membertest.OneBucket("b"), membertest.ToList, membertest.ToRead)
	// begins begins a group, or returns why it is refused.
	begins := func(conn *grpc.ClientConn, bucket, group string) (err error) {
		wait.Until(t, "the group begins or is refused", func() bool {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			_, err = joinGroup(ctx, conn, bucket, group)
			return err == nil || status.Code(err) == codes.FailedPrecondition
		})
		return err
	}
	assign := func(conn *grpc.ClientConn, group, user string) error {
		return expect.ErrOf(ringdv1.NewGroupOwnersClient(conn).AssignGroup(t.Context(),
			&ringdv1.AssignGroupRequest{Bucket: []byte("a"), Group: group, User: user}))
	}

	t.Run("a user sees only the groups of its buckets", func(t *testing.T) {
		expect.NoError(t, begins(ann, "a", "g"))
		expect.NoError(t, begins(bob, "b", "g"))
		expect.NoError(t, begins(s.Admin, "", "g"))
		lister, reader := s.NewUser(t, "lister", membertest.OneBucket("a"), membertest.ToList), s.NewUser(t, "reader", membertest.OneBucket("a"), membertest.ToRead)
		for conn, want := range map[*grpc.ClientConn]string{ann: "[a]", bob: "[b]", s.Admin: "[ a b]", lister: "[]", reader: "[]"} {
			var buckets []string
			wait.Until(t, "the groups are listed", func() bool {
				list, err := ringdv1.NewGroupsClient(conn).ListGroups(t.Context(), new(ringdv1.ListGroupsRequest))
				for _, g := range list.GetGroups() {
					buckets = append(buckets, string(g.Bucket))
				}
				return err == nil
			})
			expect.Equal(t, "the buckets of the groups", fmt.Sprint(buckets), want)
		}
	})
	t.Run("no user takes part in another's group", func(t *testing.T) {
		ctx, bucket := t.Context(), []byte("a")
		eve := s.NewUser(t, "eve", membertest.OneBucket("a"), membertest.ToList, membertest.ToRead)
		polls := ringdv1.NewPollsClient(eve)
		for _, err := range []error{
			expect.ErrOf(joinGroup(ctx, eve, "a", "g")),
			expect.ErrOf(polls.PollGroup(ctx, &ringdv1.PollGroupRequest{Bucket: bucket, Group: "g", Reader: "r"})),
			expect.ErrOf(polls.RenewReader(ctx, &ringdv1.RenewReaderRequest{Bucket: bucket, Group: "g", Reader: "r"})),
			expect.ErrOf(polls.LeaveGroup(ctx, &ringdv1.LeaveGroupRequest{Bucket: bucket, Group: "g", Reader: "r"})),
			expect.ErrOf(ringdv1.NewFeedsClient(eve).DeleteGroup(ctx, &ringdv1.DeleteGroupRequest{Bucket: bucket, Group: "g"})),
		} {
			expect.RefusedWith(t, err, codes.PermissionDenied, `group "g" belongs to user "ann"`)
		}
		expect.RefusedWith(t, assign(eve, "g", "eve"), codes.PermissionDenied, "no grant")
		owner := s.NewUser(t, "owner", membertest.OneBucket("a"), membertest.ToAdminister)
		expect.NoError(t, begins(owner, "a", "g"))
		expect.RefusedWith(t, assign(owner, "g", "nobody"), codes.NotFound, "no user")
		expect.NoError(t, assign(owner, "g", "eve"))
		expect.NoError(t, begins(eve, "a", "g"))
	})
	t.Run("a user's groups are bounded, and an administrator's are not", func(t *testing.T) {
		// These entries stand for groups, which would take long to begin.
		entries := `{"name":"g","stage":"restored"}`
		for i := range 64 {
			entries += fmt.Sprintf(`,{"name":"a%d","stage":"restored","user":"ann"},{"name":"b%[1]d","stage":"restored","user":"admin"}`, i)
		}
		expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(s.Admin).Put(t.Context(), &ringdv1.PutRequest{
			Key:   &ringdv1.Key{BucketType: "feed-groups", Bucket: []byte("groups"), Key: []byte("default")},
			Value: []byte(`{"version":1,"groups":[` + entries + `]}`),
		})))
		expect.RefusedWith(t, begins(ann, "a", "h"), codes.FailedPrecondition, `user "ann" has created 64 groups`)
		expect.NoError(t, begins(bob, "b", "h"))
		expect.NoError(t, begins(s.Admin, "a", "h"))
		expect.NoError(t, assign(s.Admin, "h", "ann"))
		expect.NoError(t, begins(ann, "a", "h"))
	})
	expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(s.Admin).CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{
		BucketType: &ringdv1.BucketType{Name: "history", Separator: "/", FeedRetention: durationpb.New(time.Hour)},
	})))
	for user, bucket := range map[string]string{"ann": "a", "bob": "b"} {
		on := membertest.OneBucket(bucket)
		on.BucketType = "history"
		expect.NoError(t, expect.ErrOf(s.Accounts.Grant(t.Context(), &ringdv1.GrantRequest{User: user, Actions: []ringdv1.Action{membertest.ToList, membertest.ToRead}, Range: on})))
	}
	ofCollection := func(bucket string) *ringdv1.ChangesRequest {
		return &ringdv1.ChangesRequest{BucketType: "history", Bucket: []byte(bucket), Collection: []byte("a"), FromNow: true}
	}
	t.Run("a collection needs the grants of its bucket", func(t *testing.T) {
		stream, err := ringdv1.NewFeedsClient(ann).Changes(t.Context(), ofCollection("b"))
		expect.NoError(t, err)
		expect.RefusedWith(t, expect.ErrOf(stream.Recv()), codes.PermissionDenied, "no grant")
	})
	t.Run("a user can't take all streams", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		wait.Until(t, "earlier readers have left", func() bool { return s.Core.FeedReaders() == 0 })
		limit := int(min(2048, s.Self().Memory.LimitBytes>>19)) // two for each MiB
		takeAll := func(user, bucket string) (n int, err error) {
			var conn *grpc.ClientConn
			for ; n <= limit; n++ {
				if n%membertest.StreamsMax == 0 {
					conn = s.As(t, user)
				}
				stream, err := ringdv1.NewFeedsClient(conn).Changes(ctx, ofCollection(bucket))
				expect.NoError(t, err)
				if _, err := stream.Recv(); err != nil {
					return n, err
				}
			}
			return n, nil
		}
		n, err := takeAll("ann", "a")
		if n == limit/2 { // on a very busy machine, a stream may fail earlier
			expect.RefusedWith(t, err, codes.ResourceExhausted, "kept for other users")
		}
		if others, _ := takeAll("bob", "b"); s.Core.FeedReaders() > limit/4*3+1 || others == 0 {
			t.Errorf("one user has got %d streams, and another one %d", n, others)
		}
	})
	t.Run("a reader of a group ends with its grant", func(t *testing.T) {
		var stream ringdv1.Feeds_GroupChangesClient
		wait.Until(t, "the reader joins", func() bool {
			var err error
			stream, err = joinGroup(t.Context(), bob, "b", "h")
			return err == nil
		})
		expect.NoError(t, expect.ErrOf(s.Accounts.Revoke(t.Context(), &ringdv1.RevokeRequest{User: "bob", Actions: []ringdv1.Action{membertest.ToRead}, Range: membertest.OneBucket("b")})))
		expect.NoError(t, stream.Send(new(ringdv1.GroupChangesRequest)))
		_, err := stream.Recv()
		expect.RefusedWith(t, err, codes.PermissionDenied, "no grant to read")
	})
}
