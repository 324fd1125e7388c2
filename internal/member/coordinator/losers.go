package coordinator

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// losersPageKeys is how many keys or buckets HasLosers asks for at once. A vnode reads them in one step,
// during which clients' requests wait.
const losersPageKeys = 256

// allOwners makes a read merge the copies of all owners, since the loser may be at only one of them.
var allOwners = replica.Options{R: replica.All, Sloppy: replica.Off}

// HasLosers reports whether last-write-wins hides a sibling of any key of a bucket type. It reads the
// keys, without their values, from all owners.
func (c *Coordinator) HasLosers(ctx context.Context, bucketType string) (bool, error) {
	_, clusterState, err := c.BucketType(ctx, bucketType)
	if err != nil || !clusterState.Ring.HasOwners() {
		return false, err
	}
	for p := range ring.PartitionID(clusterState.Ring.Partitions()) {
		found, err := c.hasLosersIn(ctx, p, bucketType)
		if err != nil {
			return false, fmt.Errorf("partition %d: %w", p, err)
		}
		if found {
			return true, nil
		}
	}
	return false, nil
}

func (c *Coordinator) hasLosersIn(ctx context.Context, p ring.PartitionID, bucketType string) (bool, error) {
	for after := ""; ; {
		buckets, err := c.storedBuckets(ctx, p, bucketType, after)
		if err != nil || len(buckets) == 0 {
			return false, err
		}
		for _, bucket := range buckets {
			ask := replica.Parts{Key: replica.Key{Type: bucketType, Bucket: bucket}, Limit: losersPageKeys, Heads: true}
			for isDone := false; !isDone; {
				page, err := c.Scan(ctx, p, ask, allOwners)
				if err != nil {
					return false, err
				}
				if slices.ContainsFunc(page.Parts, hasLosers) {
					return true, nil
				}
				ask.After = page.Through
				isDone = page.Done
			}
			after = bucket
		}
	}
}

func hasLosers(key quorum.Part) bool {
	return len(key.Object.Siblings) > 1 && len(key.Object.Losers(key.Object.Winner())) > 0
}

// storedBuckets returns the next buckets of which any owner of p has records, in order. Unlike List, it
// includes the buckets whose keys all read as deleted.
func (c *Coordinator) storedBuckets(ctx context.Context, p ring.PartitionID, bucketType, after string) ([]string, error) {
	v, err := c.viewOf(ctx, bucketType, func(*state.State) ring.PartitionID { return p }, allOwners)
	if err != nil {
		return nil, err
	}
	list := replica.List{Type: bucketType, Buckets: true, After: after, Started: after != "", Limit: losersPageKeys}
	var names []string
	pageMax := losersPageKeys
	for _, o := range v.Owners {
		page, err := answerTo[replica.ListAnswer](c.askerOf(ctx, v, o.ID), list)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			names = append(names, e.Name)
		}
		if !page.Done {
			pageMax = min(pageMax, len(page.Entries)) // so many names end no later than this owner's page
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), pageMax)], nil
}
