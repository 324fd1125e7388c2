package rights_test

import (
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestTopicsFollowGrants(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	granted := &ringdv1.Range{BucketType: account.TopicsType, Bucket: []byte("open."), Prefix: true}
	ann := ringdv1.NewTopicsClient(s.NewUser(t, "ann", granted, membertest.ToRead))
	subscribe := func(pattern, queue string) (ringdv1.Topics_SubscribeClient, error) {
		stream, err := ann.Subscribe(t.Context(), &ringdv1.SubscribeRequest{Pattern: []byte(pattern), Queue: queue})
		expect.NoError(t, err)
		return stream, expect.ErrOf(stream.Recv())
	}
	expect.RefusedWith(t, expect.ErrOf(subscribe("secret.*", "")), codes.PermissionDenied, `the topics that begin with "secret."`)
	expect.RefusedWith(t, expect.ErrOf(subscribe("*", "q")), codes.PermissionDenied, "all topics, which a request with a queue needs")
	expect.NoError(t, expect.ErrOf(subscribe("open.*.b", "q")))
	all, err := subscribe("*", "")
	expect.NoError(t, err)
	firstOf := func(topics ...string) (string, error) {
		for _, name := range topics {
			expect.NoError(t, expect.ErrOf(s.Client().Publish(t.Context(), name, nil)))
		}
		for {
			if r, err := all.Recv(); err != nil {
				return "", err
			} else if len(r.Topics) > 0 {
				return string(r.Topics[0].Topic), nil
			}
		}
	}
	got, err := firstOf("secret.a", "open.a")
	expect.NoError(t, err)
	expect.Equal(t, "the first topic", got, "open.a")

	expect.NoError(t, expect.ErrOf(s.Accounts.Revoke(t.Context(), &ringdv1.RevokeRequest{User: "ann", Actions: []ringdv1.Action{membertest.ToRead}, Range: granted})))
	expect.RefusedWith(t, expect.ErrOf(firstOf("open.a")), codes.PermissionDenied, "no grant")
}

func TestASubscriptionToRedisEventsIsRefused(t *testing.T) {
	t.Parallel()
	topics := ringdv1.NewTopicsClient(membertest.StartCluster(t, 1).Members[0].Client().Conn())
	stream, err := topics.Subscribe(t.Context(), &ringdv1.SubscribeRequest{Pattern: []byte("__keyspace@0__:*")})
	expect.NoError(t, err)
	expect.RefusedWith(t, expect.ErrOf(stream.Recv()), codes.InvalidArgument, "change feed")
}
