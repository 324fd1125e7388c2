package member

import (
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
)

func TestTopicsFollowGrants(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	granted := &ringdv1.Range{BucketType: account.TopicsType, Bucket: []byte("open."), Prefix: true}
	ann := ringdv1.NewTopicsClient(s.newUser(t, "ann", granted, toRead))
	subscribe := func(pattern, queue string) (ringdv1.Topics_SubscribeClient, error) {
		stream, err := ann.Subscribe(t.Context(), &ringdv1.SubscribeRequest{Pattern: []byte(pattern), Queue: queue})
		must(t, err)
		return stream, errOf(stream.Recv())
	}
	refusedWith(t, errOf(subscribe("secret.*", "")), codes.PermissionDenied, `the topics that begin with "secret."`)
	refusedWith(t, errOf(subscribe("*", "q")), codes.PermissionDenied, "all topics, which a request with a queue needs")
	must(t, errOf(subscribe("open.*.b", "q")))
	all, err := subscribe("*", "")
	must(t, err)
	firstOf := func(topics ...string) (string, error) {
		for _, name := range topics {
			must(t, errOf(s.Client().Publish(t.Context(), name, nil)))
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
	must(t, err)
	equal(t, "the first topic", got, "open.a")

	must(t, errOf(s.accounts.Revoke(t.Context(), &ringdv1.RevokeRequest{User: "ann", Actions: []ringdv1.Action{toRead}, Range: granted})))
	refusedWith(t, errOf(firstOf("open.a")), codes.PermissionDenied, "no grant")
}

func TestASubscriptionToRedisEventsIsRefused(t *testing.T) {
	t.Parallel()
	topics := ringdv1.NewTopicsClient(startCluster(t, 1).members[0].Client().Conn())
	stream, err := topics.Subscribe(t.Context(), &ringdv1.SubscribeRequest{Pattern: []byte("__keyspace@0__:*")})
	must(t, err)
	refusedWith(t, errOf(stream.Recv()), codes.InvalidArgument, "change feed")
}
