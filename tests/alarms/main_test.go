package alarms

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestMain(m *testing.M) { proctest.Main(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// within returns a context for one call.
func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), proctest.Within)
	t.Cleanup(cancel)
	return ctx
}

// createType creates a bucket type, and waits until all members know it.
func createType(t *testing.T, c *proctest.Cluster, bucketType *ringdv1.BucketType) {
	t.Helper()
	first := proctest.Admin(t, c.Members[0])
	proctest.MustChange(t, codes.FailedPrecondition, func(ctx context.Context) (any, error) {
		return first.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: bucketType})
	})
	for _, m := range c.Members {
		admin := proctest.Admin(t, m)
		wait.For(t, m.Name+" to know the bucket type", func(ctx context.Context) error {
			_, err := admin.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: bucketType.Name})
			return err
		})
	}
}

// join starts one more member, and stages its join. The member owns nothing until the next commit.
func join(t *testing.T, c *proctest.Cluster, options ...proctest.Option) *proctest.Process {
	t.Helper()
	m := proctest.New(t, fmt.Sprint("m", len(c.Members)), t.TempDir(), options...)
	m.Start("--join", c.Members[0].At.GRPC)
	c.Members = append(c.Members, m)
	c.WaitServing()
	change := &ringdv1.MemberChange{Member: m.Name, Action: ringdv1.MemberChange_JOIN}
	admin := proctest.Admin(t, c.Members[0])
	wait.For(t, "the join to be staged", func(ctx context.Context) error {
		_, err := admin.StageChange(ctx, &ringdv1.StageChangeRequest{Changes: []*ringdv1.MemberChange{change}})
		return err
	})
	return m
}

// slowly returns the limits of a wait that may take up to bound, and that puts little load on the members.
func slowly(bound time.Duration) wait.Limits {
	return wait.Limits{Within: bound, Every: 250 * time.Millisecond, Attempt: 10 * time.Second}
}

// noise returns a value that can't be compressed.
func noise(size int) []byte {
	value := make([]byte, size)
	_, _ = rand.Read(value)
	return value
}
