package feed

import (
	"context"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// GroupManager serves and manages the consumer groups of change feeds. It is stateless: the groups are
// stored in the bucket type state.FeedGroupsType.
type GroupManager struct {
	Backend Backend
	Cluster Cluster
}

// Cluster is what GroupManager and PositionBaseStore need of their member besides a Backend.
type Cluster interface {
	// State returns the cluster state as the member knows it.
	State() *state.State
	// Change is described at admin.Backend.
	Change(ctx context.Context, change func(*state.State) (state.Command, error)) error
	// TimeOfDay returns lower and upper bounds on the current time.
	TimeOfDay() clock.Span
	// List reads a page of the names in partition p, and Scan reads a page of its objects.
	List(ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options) (quorum.List, error)
	Scan(ctx context.Context, p ring.PartitionID, ask replica.Parts, o replica.Options) (quorum.Parts, error)
}

// GroupID identifies a group.
type GroupID struct {
	// Type and Bucket name the bucket that the group reads. Bucket is empty if it reads the whole
	// bucket type.
	Type, Bucket, Name string
}

// User is the sender of a request about a group.
type User struct {
	// Name is empty while accounts are off.
	Name string
	// AdministersBucket is true if the user administers all that the group reads. Such a user may use
	// the groups of other users.
	AdministersBucket bool
	// AdministersType is true if the user administers the group's bucket type. Such a user may own any
	// number of its groups.
	AdministersType bool
}

// Assign makes a user the owner of a group, and reports whether the group exists.
func (g GroupManager) Assign(ctx context.Context, id GroupID, user string) (found bool, err error) {
	err = g.changeRegistry(ctx, id.Type, func(r *groupRegistry) error {
		e := r.find(id)
		if found = e.exists(); !found {
			return errUnchanged
		}
		e.User = user
		return nil
	})
	return found, err
}
