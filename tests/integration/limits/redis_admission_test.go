package limits_test

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestRedisClientsWaitForAdmission(t *testing.T) {
	t.Parallel()
	m := membertest.StartWith(t, "a", func(c *member.Config) { c.Replicas, c.Redis = 1, "127.0.0.1:0" })
	membertest.CommitAll(t, m, nil)
	membertest.AwaitRedisType(t, m)
	limited := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: state.RedisType, RequestRate: new(uint32(2))}}
	if _, err := ringdv1.NewAdminClient(membertest.Dial(t, m, "")).UpdateBucketType(t.Context(), limited); err != nil {
		t.Fatal(err)
	}
	conn := redistest.Dial(t, m.Endpoints().Redis)
	wait.Until(t, "admission refuses a command", func() bool {
		conn.Talk("EXISTS k => 0")
		return m.Admitter.Read().Verdicts[admission.Read][admission.RefusedRate] > 0
	})
}
