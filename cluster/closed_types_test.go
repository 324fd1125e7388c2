package cluster

import (
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

func TestClosedTypeReopensAndItsSlowDeletionIsRefused(t *testing.T) {
	t.Parallel()
	const closedMax = 200 * time.Millisecond
	h := newCluster(t, newFakeNet(), 1, func(c *Config) {
		c.Capabilities = state.ReleaseCapabilities
		c.WireVersion = 11
		c.reopenTypeAfter = closedMax
	})[0]
	mustAgree(t, h, state.Command{CreateBucketType: newBucketType("t", 1)})
	closeType := state.Command{CloseBucketType: &state.CloseBucketType{Name: "t"}}
	for range 2 { // each closing gets the whole time
		closedIn := must(h.node.State().Apply(closeType)).ClosedTypes["t"]
		began := time.Now()
		mustAgree(t, h, closeType)
		h.await("the type is open", func() bool { return len(h.node.State().ClosedTypes) == 0 })
		wantEqual(t, "has stayed closed for its time", time.Since(began) >= closedMax, true)
		deletion := state.Command{DeleteBucketType: &state.DeleteBucketType{Name: "t", EmptySince: closedIn}}
		wantEqual(t, "the deletion", replica.KindOf(h.node.Apply(within(t), deletion)), replica.KindAborted)
	}
}
