package site

import (
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

const (
	// lingerFor is how long a member keeps replicating a cell (a subset of the keys) after another
	// member has become responsible for it, so that replication has no gap.
	lingerFor = 3 * tickEvery
	// minAgeDuringMoves is the minimum lifetime of a connection during rebalancing, when the
	// member's set of cells (subsets of the keys) changes constantly.
	minAgeDuringMoves = 15 * time.Second
)

// typeOwners implements pass.Cluster for one bucket type.
type typeOwners struct {
	Cluster
	bucketType string
}

func (o typeOwners) Owners(p ring.PartitionID) []ring.MemberID {
	clusterState := o.State()
	all := clusterState.Ring.Owners(p)
	return all[:min(len(all), clusterState.BucketTypes[o.bucketType].N)]
}

// isFirst reports whether this member comes first among the reachable owners of partition p.
func (o typeOwners) isFirst(p ring.PartitionID) bool {
	all := o.Owners(p)
	i := slices.IndexFunc(all, o.Up)
	return i >= 0 && all[i] == o.Self()
}

// cellClaim decides which cells (subsets of the keys) this member replicates. Only the site that
// opens the connections uses it.
type cellClaim struct {
	owners typeOwners
	// until[i] is the time at which this member stops replicating cell i.
	until []time.Time
}

// cells returns, in ascending order, the cells (subsets of the keys) that this member must
// currently replicate.
func (c *cellClaim) cells(now time.Time) (cells []int) {
	clusterState := c.owners.State()
	for i := range c.until {
		if c.owners.isFirst(ring.PartitionID(i % clusterState.Ring.Partitions())) {
			c.until[i] = now.Add(lingerFor + minConnectionAge(clusterState))
		}
		if now.Before(c.until[i]) {
			cells = append(cells, i)
		}
	}
	return cells
}

// isOutdated reports whether a connection for the given cells (subsets of the keys) must be
// replaced, because this member is now responsible for different ones.
func (c *cellClaim) isOutdated(now, opened time.Time, cells []int) bool {
	return !slices.Equal(c.cells(now), cells) && now.Sub(opened) >= minConnectionAge(c.owners.State())
}

func minConnectionAge(clusterState *state.State) time.Duration {
	if len(clusterState.Moves) > 0 {
		return minAgeDuringMoves
	}
	return 0
}
