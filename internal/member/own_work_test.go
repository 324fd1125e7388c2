package member

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

// The tries that find a partition not ready are no requests that have failed. A query that finds it so is one.
func TestIndexProgressIsNoFailure(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	m, other := c.members[0], c.members[1]
	must(t, errOf(m.Client().Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "t", Indexes: []string{"city"}}})))
	share(t, c.members...)
	refuse[replica.Ranges](t, c.filters[other], replica.KindUnavailable, always)
	indexes := ringdv1.NewIndexesClient(plainConn(t, m))

	progress, err := indexes.IndexProgress(t.Context(), &ringdv1.IndexProgressRequest{BucketType: "t", Index: "city"})
	must(t, err)
	equal(t, "ready partitions", progress.Ready, 0)
	equal(t, "failures after a look at the progress", m.metrics.CountRequests().Failed, 0)

	refuse[replica.MemberScan](t, c.filters[other], replica.KindUnavailable, always)
	_, _ = indexes.Query(t.Context(), &ringdv1.QueryRequest{BucketType: "t", Bucket: []byte("b"), Index: "city"})
	equal(t, "failures after a query", m.metrics.CountRequests().Failed, 1)
}
