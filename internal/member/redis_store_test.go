package member_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A runner that was frozen must not create a keyset whose receipts may be gone by now.
func TestRunnersProposeNothingAfterTheirDeadline(t *testing.T) {
	t.Parallel()
	m := membertest.StartCluster(t, 1).Members[0]
	membertest.AwaitRedisType(t, m)
	w := replica.Write{Key: replica.Key{Type: state.RedisType, Bucket: "0", Key: "k"}, IfAbsent: true, Request: causal.RequestID{1}}
	lead := func(deadline time.Time) error {
		return expect.ErrOf(coordinator.Await(func(done func(quorum.Result, error)) { m.BeginRedisLead(w, deadline, done) }))
	}
	expect.FailsWith(t, "a late write", lead(time.Now().Add(-time.Second)), replica.KindUnknown)
	w.Request = causal.RequestID{2}
	expect.NoError(t, lead(time.Now().Add(time.Minute)))
}
