package requests_test

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/replica"
)

// The tries that find a partition not ready are no requests that have failed. A query that finds it so is one.
func TestIndexProgressIsNoFailure(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	m, other := c.Members[0], c.Members[1]
	expect.NoError(t, expect.ErrOf(m.Client().Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "t", Indexes: []string{"city"}}})))
	membertest.Share(t, c.Members...)
	membertest.Refuse[replica.Ranges](t, c.Filters[other], replica.KindUnavailable, membertest.Always)
	indexes := ringdv1.NewIndexesClient(membertest.Dial(t, m, ""))

	progress, err := indexes.IndexProgress(t.Context(), &ringdv1.IndexProgressRequest{BucketType: "t", Index: "city"})
	expect.NoError(t, err)
	expect.Equal(t, "ready partitions", progress.Ready, 0)
	expect.Equal(t, "failures after a look at the progress", m.Metrics.CountRequests().Failed, 0)

	membertest.Refuse[replica.MemberScan](t, c.Filters[other], replica.KindUnavailable, membertest.Always)
	_, _ = indexes.Query(t.Context(), &ringdv1.QueryRequest{BucketType: "t", Bucket: []byte("b"), Index: "city"})
	expect.Equal(t, "failures after a query", m.Metrics.CountRequests().Failed, 1)
}
