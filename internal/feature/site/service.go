package site

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Cluster is the Service's view of the local cluster. Until the member has started, only the method
// Serves is called.
type Cluster interface {
	// Serves returns an error while the member starts or stops.
	Serves() error
	Self() ring.MemberID
	// Up reports whether a member can be reached. It is true for the local member.
	Up(ring.MemberID) bool
	// Ask sends a request to a vnode, and calls the callback with the answer or a replica.Failure.
	// Neither Ask nor the callback may block.
	Ask(env replica.Envelope, then func(replica.Message))
	// Go runs f in a goroutine. At shutdown, the member closes its connections and then waits for f to
	// return.
	Go(f func())

	// These methods are as in cluster.Node. Query must deliver its query to [Service.Answer] at the
	// other member.
	State() *state.State
	Change(context.Context, func(*state.State) (state.Command, error)) error
	Spread()
	Query(ctx context.Context, to ring.MemberID, query []byte) ([]byte, error)
}

// Config holds the dependencies of a Service.
type Config struct {
	Cluster Cluster
	Member  mirror.Member
	Waits   *feed.ChangeWaiter
	// Imports limits the memory for pages of keys that were received from other sites and not yet
	// stored. At the limit, the connections stop reading.
	Imports *memory.Limit
	// StatusOf translates an error to a gRPC status.
	StatusOf func(error) error
}

// Service serves ringd.v1.Sites, SiteLines and Standbys, and dials the member's connections. It is
// safe for concurrent use.
type Service struct {
	ringdv1.UnimplementedSitesServer
	ringdv1.UnimplementedSiteLinesServer
	ringdv1.UnimplementedSiteHistoriesServer
	ringdv1.UnimplementedStandbysServer
	config Config

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	changed wakeSignal // signalled by Follow

	// s.editing serialises read-modify-write updates of links. s.connections limits the number of
	// accepted connections.
	editing, connections *semaphore.Weighted
	statuses             *statusTable
	mirrorWindow         mirror.Window
	// latest is the last collected status, or nil unless this member is a status collector.
	latest atomic.Pointer[collectedStatus]
}

// connectionsMax bounds the connections that a member accepts. A busy connection uses about 2 MB of
// memory for compression.
const connectionsMax = 1024

// New returns the service of a member.
func New(config Config) *Service {
	s := &Service{
		config: config, changed: newWakeSignal(), statuses: newStatusTable(),
		editing: semaphore.NewWeighted(1), connections: semaphore.NewWeighted(connectionsMax),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close ends Run and all connections. It does not wait.
func (s *Service) Close() { s.cancel() }

// change builds a command from the newest cluster state, commits it, and notifies all members. It
// validates the command first, to keep rejected commands out of the raft log: a member running an
// older release exits if it can't decode one.
func (s *Service) change(ctx context.Context, command func(*state.State) (state.Command, error)) error {
	cluster := s.config.Cluster
	if err := cluster.Serves(); err != nil {
		return err
	}
	err := cluster.Change(ctx, func(clusterState *state.State) (state.Command, error) {
		c, err := command(clusterState)
		if err == nil {
			_, err = clusterState.Apply(c)
		}
		return c, err
	})
	if err == nil {
		cluster.Spread()
	}
	return err
}

// newest returns the raft leader's current cluster state.
func (s *Service) newest(ctx context.Context) (clusterState *state.State, err error) {
	if err := s.config.Cluster.Serves(); err != nil {
		return nil, err
	}
	err = s.config.Cluster.Change(ctx, func(newest *state.State) (state.Command, error) {
		clusterState = newest
		return state.Command{}, newest.CheckOwners()
	})
	return clusterState, err
}

// wakeSignal wakes a goroutine. Several signals may be coalesced into one wakeup.
type wakeSignal chan struct{}

func newWakeSignal() wakeSignal { return make(wakeSignal, 1) }

func (s wakeSignal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}
