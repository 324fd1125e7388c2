package limits_test

import (
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// TestRequestRate: the rate of a bucket type limits requests for its keys and no others, from when it is set
// until it is removed.
func TestRequestRate(t *testing.T) {
	t.Parallel()
	m := membertest.StartWith(t, "a", func(c *member.Config) { c.Partitions, c.Replicas = 8, 1 })
	membertest.CommitAll(t, m, nil)
	cc, err := grpc.NewClient(m.Endpoints().GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer cc.Close()
	kv, admin := ringdv1.NewKVClient(cc), ringdv1.NewAdminClient(cc)
	// refused is how many of a hundred reads are.
	refused := func(bucketType string) int {
		n := 0
		for range 100 {
			_, err := kv.Get(t.Context(), &ringdv1.GetRequest{Key: &ringdv1.Key{BucketType: bucketType, Bucket: []byte("b"), Key: []byte("k")}})
			if err == nil {
				continue
			}
			s := status.Convert(err)
			if s.Code() != codes.ResourceExhausted || len(s.Details()) != 1 || s.Details()[0].(*ringdv1.ErrorDetail).GetRetryAfter().AsDuration() < 100*time.Millisecond {
				t.Fatal(err, s.Details())
			}
			n++
		}
		return n
	}
	rate := func(perSecond uint32) *ringdv1.BucketType {
		return &ringdv1.BucketType{Name: "slow", RequestRate: &perSecond}
	}
	if _, err := admin.CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: rate(1)}); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the rate binds", func() bool { return refused("slow") > 0 })
	if n := refused(""); n > 0 {
		t.Errorf("%d of another type are refused", n)
	}
	for _, name := range []string{"", "default"} { // by either name
		one := uint32(1)
		if _, err := admin.UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "default", RequestRate: &one}}); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "the default type's rate binds", func() bool { return refused(name) > 0 })
	}
	if _, err := admin.UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: rate(0)}); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the rate is gone", func() bool { return refused("slow") == 0 })
}
