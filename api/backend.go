package api

import (
	"context"
	"maps"
	"time"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Backend is the member that carries out the requests. Its errors are *replica.Error. A Backend may
// also have a method Spread(), which is called after a change of bucket types or settings, and
// returns once the other members that are up have the change.
type Backend interface {
	// State returns the cluster state as this member knows it. It is nil while the member starts or joins.
	State() *state.State
	// ContextKey returns the cryptographic key that seals the causal contexts given to clients.
	ContextKey() causal.ContextKey

	// BucketType returns the bucket type with the given name. If this member does not know it, it
	// asks the other members.
	BucketType(ctx context.Context, name string) (replica.BucketType, error)

	// Get reads a key.
	Get(ctx context.Context, g replica.Get) (quorum.Result, error)
	// Write carries out a write and waits for its outcome.
	Write(ctx context.Context, w replica.Write) (quorum.Result, error)
	// BeginGet and BeginWrite are the asynchronous forms of Get and Write. They call done() exactly
	// once with the outcome, from any goroutine, possibly before they return. The callback must not
	// block. The methods block only if the cluster state lacks the bucket type or the partitions'
	// owners.
	BeginGet(ctx context.Context, g replica.Get, done func(quorum.Result, error))
	BeginWrite(ctx context.Context, w replica.Write, done func(quorum.Result, error))
	// Send begins a write and does not wait for its outcome. The write continues when ctx ends.
	Send(ctx context.Context, w replica.Write) error
	// Parts reads one page of a CRDT's stored parts, such as the elements of a set.
	Parts(ctx context.Context, ask replica.Parts, o replica.Options) (quorum.Parts, error)
	// Scan reads a page of a bucket's objects in one partition. The field ask.Key.Key is empty.
	Scan(ctx context.Context, p ring.PartitionID, ask replica.Parts, o replica.Options) (quorum.Parts, error)
	// List reads one page of the key or bucket names in partition p.
	List(ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options) (quorum.List, error)
	// Inspect returns each owner's copy of a key, without merging the copies.
	Inspect(ctx context.Context, k replica.Key) ([]Copy, error)
	// Call forwards a call to a member that runs the service. The context has a deadline.
	Call(ctx context.Context, call replica.Call) (replica.CallAnswer, error)

	// Self describes this member.
	Self() Self
	// Alive returns the members that gossip reports as up, including this member.
	Alive() map[ring.MemberID]bool
	// Roles returns the roles of members in the raft log: leader, voter or nonvoter.
	Roles() map[ring.MemberID]string
	// Behind returns the members whose raft log lags behind the leader's, and for how long it has lagged.
	Behind() map[ring.MemberID]time.Duration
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

	// Repair runs the anti-entropy sessions that this member is responsible for, and returns when all
	// have ended or ctx ends. Failed sessions are counted, but don't make Repair stop or return an
	// error.
	//
	// In this and the following methods, report() is called at the start, periodically while the work
	// continues, and with the final totals. It is called by one goroutine at a time, and may block.
	Repair(ctx context.Context, what RepairScope, report func(RepairProgress)) error
	// Transfers returns this member's running transfers, and its totals since it started.
	Transfers() Transfers
	// Verify compares the replicas of all owners, key by key. If the parameter list is true, it reports
	// which keys differ. An unreachable owner is reported too, but Verify continues and returns no
	// error.
	Verify(ctx context.Context, what RepairScope, list bool, report func(VerifyProgress)) error
	// CheckTrees compares this member's Merkle trees with its data and corrects them. If p is not
	// nil, it checks only that partition.
	CheckTrees(ctx context.Context, p *ring.PartitionID, report func(TreeProgress)) error
	// Disk describes the disk that holds this member's data.
	Disk() Disk
	// Incomplete returns the partitions in which this member has lost data. The result may be slightly
	// stale.
	Incomplete() Incomplete
	// RepairIncomplete compares the partitions that lost data, or only p if it is not nil, with all
	// their other owners. If those owners don't have all of the data either, this member accepts the
	// loss and answers reads again. An owner that can't be asked is reported, but RepairIncomplete
	// continues and returns no error.
	RepairIncomplete(ctx context.Context, p *ring.PartitionID, report func(IncompleteProgress)) error

	// Recover starts a new raft log at this member, after the cluster has lost its majority. See
	// cluster.Node.Recover.
	Recover(ctx context.Context, acceptDataLoss bool) (cluster.Recovered, error)
	// Salvage reads the data directory of a removed member, which must be on this host, and gives
	// everything in it to the present owners. What could not be merged is reported, but Salvage
	// continues and returns no error. It writes no keys of strict (linearizable) bucket types: it
	// only counts those that have a value in the directory but none in the cluster.
	Salvage(ctx context.Context, directory string, report func(SalvageProgress)) error
	// SalvageWithStrictKeys is Salvage, but also writes the strict keys that the cluster has no value for.
	SalvageWithStrictKeys(ctx context.Context, directory string, report func(SalvageProgress)) error
}

// backendAsMember adapts a Backend to request.Member.
type backendAsMember struct{ Backend }

// Waiting implements request.Member.
func (b backendAsMember) Waiting() string { return b.Self().Waiting }

// TimeOfDay implements request.Member. It calls the Backend's optional TimeOfDay method. Without
// one, it returns this machine's time with no margin of error.
func (b backendAsMember) TimeOfDay() clock.Span {
	if keeper, ok := b.Backend.(interface{ TimeOfDay() clock.Span }); ok {
		return keeper.TimeOfDay()
	}
	return clock.Exactly(clock.Now())
}

// SendThen implements request.Member. It calls the Backend's optional SendThen method. Without one,
// it calls Send and, if that succeeds, calls ended() without waiting for the write's outcome.
func (b backendAsMember) SendThen(ctx context.Context, w replica.Write, ended func()) error {
	if sender, ok := b.Backend.(interface {
		SendThen(context.Context, replica.Write, func()) error
	}); ok {
		return sender.SendThen(ctx, w, ended)
	}
	err := b.Send(ctx, w)
	if err == nil {
		ended()
	}
	return err
}

// rebuildSources calls the optional method RebuildSources of b, which is described at
// cluster.Config. Without one, all members that are up count. The caller may modify the result.
func rebuildSources(ctx context.Context, b Backend, lost ring.MemberID) map[ring.MemberID]bool {
	if checker, ok := b.(interface {
		RebuildSources(context.Context, ring.MemberID) map[ring.MemberID]bool
	}); ok {
		return checker.RebuildSources(ctx, lost)
	}
	sources := make(map[ring.MemberID]bool)
	maps.Copy(sources, b.Alive())
	return sources
}

// incompleteOwners calls the optional method IncompleteOwners of b. That lists for each partition the
// owners that are not known to have all of its data.
func incompleteOwners(ctx context.Context, b Backend) map[ring.PartitionID][]ring.MemberID {
	if checker, ok := b.(interface {
		IncompleteOwners(context.Context) map[ring.PartitionID][]ring.MemberID
	}); ok {
		return checker.IncompleteOwners(ctx)
	}
	return nil
}

func stateOf(b Backend) (*state.State, error) { return checks.StateOf(backendAsMember{b}) }

// WaitingError returns the error for requests to a member that has no cluster yet. The argument is Self.Waiting.
func WaitingError(waiting string) error { return checks.WaitingError(waiting) }

// Copy is one owner's copy of a key. If Err is set, the owner could not be asked.
type Copy struct {
	Owner  ring.MemberID
	Object causal.Object
	Bytes  int // encoded size of Object
	Err    error
}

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
