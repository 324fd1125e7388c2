package member

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// formerClusterWait is how long a member waits for the calls of a former cluster. Members usually dial one
// that is down at least every two seconds.
const formerClusterWait = 3 * time.Second

// checkNoFormerCluster keeps the first member of a cluster from creating a second one after it has lost
// its disk. Without --join it can ask nobody, so it listens for members that expect another at its address.
//
// A member at a loopback address does not wait: practice clusters have to start quickly, and reuse ports.
func (m *Member) checkNoFormerCluster(ctx context.Context) error {
	c := &m.config
	own := m.endpoints.GRPC
	host, _, _ := net.SplitHostPort(own)
	hasSeeds := slices.ContainsFunc(c.Join, func(addr string) bool { return addr != own })
	isExempt := loopback(host) && c.formerClusterWait == 0
	if m.dir.ClusterID() != "" || !c.mayCreateCluster() || hasSeeds || isExempt {
		return nil
	}
	wait := cmp.Or(c.formerClusterWait, min(formerClusterWait, c.BootstrapWait))
	for end := clock.Now().Add(wait); clock.Now().Before(end); {
		if !clock.Sleep(ctx, formerClusterWait/30) {
			return ctx.Err()
		}
		if former := m.peers.ExpectingCluster(); former != "" {
			return replica.Errorf(replica.KindPrecondition,
				"this member won't create a cluster, because cluster %s has a member at %s, and this data directory is empty: if that member's disk is only not mounted, mount it; if its data is lost, replace --bootstrap or --bootstrap-expect with --join (docs/members.md#replacing-a-disk); to create another cluster here, give --bootstrap-wait 0",
				former, own)
		}
	}
	return nil
}
