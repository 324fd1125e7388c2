package backingup

import (
	"context"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// groupsWithin is the timeout for listing the consumer groups of change feeds.
const groupsWithin = time.Minute

// readGroups lists the consumer groups of the given bucket types' change feeds, for Header.Groups.
// A restore into another cluster refuses these groups, because their feed positions are not
// restored. If listing fails, the backup can safely go on: such a restore then refuses all groups.
func readGroups(ctx context.Context, c *client.Client, types []*ringdv1.BucketType) map[string][]backupfile.ConsumerGroup {
	if !slices.ContainsFunc(types, records.IsFeedGroups) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, groupsWithin)
	defer cancel()
	list, err := ringdv1.NewGroupsClient(c.Conn()).ListGroups(ctx, new(ringdv1.ListGroupsRequest))
	if err != nil {
		return nil
	}
	groups, unknown := make(map[string][]backupfile.ConsumerGroup), list.RefusingNew
	for _, t := range types {
		if records.HasFeed(t) {
			groups[t.Name] = []backupfile.ConsumerGroup{}
		}
	}
	for _, g := range list.Groups {
		groups[g.BucketType] = append(groups[g.BucketType], backupfile.ConsumerGroup{Name: g.Name, Bucket: g.Bucket})
		if g.BucketUnknown {
			unknown = append(unknown, g.BucketType)
		}
	}
	for _, name := range unknown {
		groups[name] = nil
	}
	return groups
}
