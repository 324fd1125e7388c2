package alarms

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
)

func growingState(t *trial) {
	t.start(2)
	const types = 40
	var quotas []*ringdv1.BucketQuota
	for i := range 100 {
		quotas = append(quotas, &ringdv1.BucketQuota{Bucket: fmt.Appendf(nil, "%0256d", i), BytesMax: 1 << 30})
	}
	drops := ringdv1.NewDropsClient(proctest.Conn(t.T, t.Members[0]))
	t.show(problem{
		what: "forty bucket types get 100 quotas each, for buckets with long names",
		cause: func() {
			for i := range types {
				createType(t.T, t.Cluster, &ringdv1.BucketType{Name: fmt.Sprint("t", i), BucketQuotas: quotas})
			}
		},
		mend: func() {
			for i := range types / 4 {
				proctest.MustChange(t.T, codes.NotFound, func(ctx context.Context) (any, error) {
					return drops.DeleteBucketType(ctx, &ringdv1.DeleteBucketTypeRequest{BucketType: fmt.Sprint("t", i), WithKeys: true})
				})
			}
		},
		raises: []alarm{{"cluster_state_large", "", "the cluster state has "}},
	})
}
