package admin

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Backend is the member that the services administer. Its errors are *replica.Error.
type Backend interface {
	// State returns the cluster state as this member knows it. It is nil while the member starts or joins.
	State() *state.State
	// TimeOfDay returns lower and upper bounds on the current time.
	TimeOfDay() clock.Span
	// BucketType returns the bucket type with the given name. If this member does not know it, it
	// asks the other members.
	BucketType(ctx context.Context, name string) (replica.BucketType, error)
	// Inspect returns each owner's copy of a key, without merging the copies.
	Inspect(ctx context.Context, k replica.Key) ([]reports.Copy, error)
	// InspectEntries is like Inspect, for a set or a map. k is the prefix of the names of its parts.
	InspectEntries(ctx context.Context, k replica.Key) ([]reports.Copy, error)
	// HasLosers reports whether last-write-wins hides a sibling of any key of a bucket type. It needs all owners.
	HasLosers(ctx context.Context, bucketType string) (bool, error)

	// Self describes this member.
	Self() Self
	// Alive returns the members that gossip reports as up, including this member.
	Alive() map[ring.MemberID]bool
	// Roles returns the roles of members in the raft log: leader, voter or nonvoter.
	Roles() map[ring.MemberID]string
	// Behind returns the members whose raft log lags behind the leader's, and for how long it has lagged.
	Behind() map[ring.MemberID]time.Duration
	// RebuildSources returns the members from which the replicas of the lost member can be rebuilt:
	// see cluster.Config. The caller may modify the result.
	RebuildSources(ctx context.Context, lost ring.MemberID) map[ring.MemberID]bool
	// IncompleteOwners lists for each partition the owners that are not known to have all of its data.
	IncompleteOwners(ctx context.Context) map[ring.PartitionID][]ring.MemberID
	// Plan returns the current cluster state, and the placement of replica slots that committing the
	// staged changes would produce.
	Plan() (*state.State, ring.Placement, error)
	// Commit starts the rebalancing that Plan has shown. The ring epoch and the state revision
	// identify that plan, and Commit fails if they show it to be out of date. It reports whether
	// there was anything to change. AcceptDataLoss allows rebuilds that may miss acknowledged
	// writes.
	Commit(ctx context.Context, epoch ring.Epoch, revision uint64, acceptDataLoss bool) (bool, error)
	// Apply adds a command to the raft log and waits until it is applied.
	Apply(ctx context.Context, c state.Command) error
	// Change passes the leader's cluster state to the callback, and applies the command that the
	// callback returns. If another command is applied first, it calls the callback again. An empty
	// command changes nothing.
	Change(ctx context.Context, change func(*state.State) (state.Command, error)) error
	// Spread sends this member's cluster state to the members that are up, and waits until they have
	// it. It is called after a change of bucket types or settings.
	Spread()

	// Repair runs the anti-entropy sessions that this member is responsible for, and returns when all
	// have ended or ctx ends. Failed sessions are counted, but don't make Repair stop or return an
	// error.
	//
	// In this and the following methods, report() is called at the start, periodically while the work
	// continues, and with the final totals. It is called by one goroutine at a time, and may block.
	Repair(ctx context.Context, what reports.RepairScope, report func(reports.RepairProgress)) error
	// Transfers returns this member's running transfers, and its totals since it started.
	Transfers() reports.Transfers
	// AwaitHints waits briefly for hinted handoff, and returns how many hints the member still keeps.
	AwaitHints(ctx context.Context) (left int64, _ error)
	// Verify compares the replicas of all owners, key by key. If the parameter list is true, it reports
	// which keys differ. An unreachable owner is reported too, but Verify continues and returns no
	// error.
	Verify(ctx context.Context, what reports.RepairScope, list bool, report func(reports.VerifyProgress)) error
	// CheckTrees compares this member's Merkle trees with its data and corrects them. If p is not
	// nil, it checks only that partition.
	CheckTrees(ctx context.Context, p *ring.PartitionID, report func(reports.TreeProgress)) error
	// Disk describes the disk that holds this member's data.
	Disk() reports.Disk
	// Incomplete returns the partitions in which this member has lost data. The result may be slightly
	// stale.
	Incomplete() Incomplete
	// RepairIncomplete compares the partitions that lost data, or only p if it is not nil, with all
	// their other owners. If those owners don't have all of the data either, this member accepts the
	// loss and answers reads again. An owner that can't be asked is reported, but RepairIncomplete
	// continues and returns no error.
	RepairIncomplete(ctx context.Context, p *ring.PartitionID, report func(reports.IncompleteProgress)) error

	// Recover starts a new raft log at this member, after the cluster has lost its majority. See
	// cluster.Node.Recover.
	Recover(ctx context.Context, acceptDataLoss bool) (cluster.Recovered, error)
	// Salvage reads the data directory of a removed member, which must be on this host, and gives
	// everything in it to the present owners. What could not be merged is reported, but Salvage
	// continues and returns no error.
	Salvage(ctx context.Context, scope reports.SalvageScope, report func(reports.SalvageProgress)) error
}

// stateOf returns b's cluster state, or an error if it has none yet.
func stateOf(b Backend) (*state.State, error) { return checks.StateOf(stateSource{b}) }

// stateSource adapts a Backend to checks.StateSource.
type stateSource struct{ Backend }

// Waiting implements checks.StateSource.
func (s stateSource) Waiting() string { return s.Self().Waiting }

// Self is what a member reports about itself.
type Self struct {
	ID     ring.MemberID
	Uptime time.Duration
	// StartCommitted means that the member's latest process start has been committed to the raft
	// log, which counts the starts of each member.
	StartCommitted bool
	// LogLost means that the member lost its raft log and has not got all of it back yet.
	LogLost bool
	Serving bool
	// ClockWarning describes what is wrong with the members' clocks; empty if nothing is.
	ClockWarning string
	// Waiting says what the member waits for while it forms or joins a cluster; empty otherwise.
	Waiting string
	// PodWarning says how the members differ from the pods of their StatefulSet; empty if they don't.
	PodWarning string
	// AddressWarning says why other hosts can't reach the member, or whose address it has refused; empty if neither.
	AddressWarning string
	Memory         Memory
	IO             IO
}
