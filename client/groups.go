package client

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Group is the status of a consumer group of a change feed. See [InGroup].
type Group struct {
	// BucketType and Bucket say what the group reads. Bucket is empty if it reads the whole type.
	BucketType, Bucket string
	Name               string
	// BucketUnknown is true if the group has only been served by an earlier release, which did not
	// store the bucket's name.
	BucketUnknown bool
	// Readers is the number of readers in the group. A reader whose member crashed is counted until
	// another reader takes over.
	Readers int
	// Lag is the time since the group was last caught up. Up to about a minute is normal.
	Lag time.Duration
	// ExpiresIn is the time left until the group's positions expire if it makes no progress. After
	// that, its reads are refused.
	ExpiresIn time.Duration
	// Refused is the reason why the group can no longer read, or empty if it can. [Client.DeleteGroup]
	// resets such a group.
	Refused string
	// User is the user to whom the group belongs. If it is empty, the group goes to the next user who
	// reads in it.
	User string
}

// Groups lists the groups whose buckets the client's user may list and read, sorted by bucket type,
// name and bucket. Each call makes the cluster read the positions of all groups, so call it once a minute
// rather than once a second.
func (c *Client) Groups(ctx context.Context) ([]Group, error) {
	r, err := ringdv1.NewGroupsClient(c.Conn()).ListGroups(ctx, new(ringdv1.ListGroupsRequest))
	var groups []Group
	for _, g := range r.GetGroups() {
		groups = append(groups, Group{
			BucketType: g.BucketType, Bucket: string(g.Bucket), Name: g.Name, BucketUnknown: g.BucketUnknown,
			Readers: int(g.Readers), Lag: g.Lag.AsDuration(), ExpiresIn: g.ExpiresIn.AsDuration(), Refused: g.Refused,
			User: g.User,
		})
	}
	return groups, err
}
