package member

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/internal/peer"
)

// sharedState holds a member's identity, its connections to the cluster, and the progress of its
// start or stop. Member and the handler of peer messages share it.
type sharedState struct {
	config Config
	began  time.Time
	memory memory.Budget
	limits memory.Limits

	// These are set during the start, in this order.
	metrics   *metrics.Set
	dir       *datadir.Dir
	tracer    *tracing.Tracer
	endpoints Endpoints
	peers     *peer.Transport
	node      *cluster.Node
	// coordinating is the member's coordinator, for goroutines that may run before the disk is
	// open. Until then it is nil.
	coordinating atomic.Pointer[coordinator.Coordinator]

	ctx      context.Context // ends with Member.Close
	cancel   context.CancelFunc
	running  *gate.Gate // the goroutines of all parts, for which Member.Close waits
	inFlight *gate.Gate // the clients' requests and forwarded writes in flight
	leave    func()     // inFlight.Leave, stored so that requests need not allocate a method value
	failed   chan error // buffered, with capacity 1

	// fetching is the set of members from which catchUp is currently fetching the cluster state.
	fetching sync.Map

	// dirChecked is set once the member has checked with the reachable members that its data
	// directory is not an outdated copy.
	dirChecked atomic.Bool
	// serving is set while the member takes requests.
	serving atomic.Bool
	// stopping is set once the member has begun to drain its client connections.
	stopping atomic.Bool
	// broken is set if the member has failed in such a way that it must not serve any longer.
	broken atomic.Bool
}

func (f *sharedState) isGateway() bool { return f.config.Role == state.RoleGateway }

// State implements admin.Backend. It returns nil until the member has checked that its data directory
// is not an outdated copy, because the state in such a copy may be wrong.
func (f *sharedState) State() *state.State {
	if !f.dirChecked.Load() {
		return nil
	}
	return f.node.State()
}

// enter registers a client request as in flight. The caller must call the returned function when
// the request ends. enter fails if the member is not serving.
func (f *sharedState) enter() (*coordinator.Coordinator, func(), error) {
	c := f.coordinating.Load()
	if c == nil || !f.serving.Load() || !f.inFlight.Enter() {
		return nil, nil, errNotServing
	}
	return c, f.leave, nil
}

// stopWithin is how long a clean stop waits for requests in flight.
const stopWithin = 2 * time.Second

// stopServing refuses new requests of clients, and waits up to stopWithin for those that are in flight.
// It reports whether all of them have ended.
func (f *sharedState) stopServing() bool {
	select {
	case <-f.inFlight.Close():
		return true
	case <-time.After(stopWithin):
		return false
	}
}

// watchNode ends the member if its cluster node fails.
func (f *sharedState) watchNode() {
	select {
	case err := <-f.node.Failed():
		if !f.isGateway() || !f.stopping.Load() {
			// A stopping gateway ignores the error: it removes itself, and expects the cluster to refuse it
			// afterwards.
			f.fail(err)
		}
	case <-f.ctx.Done():
	}
}

// fail reports a fatal error on the channel of Failed. Only the first error is kept.
func (f *sharedState) fail(err error) {
	if !errors.Is(err, cluster.ErrLeft) {
		f.broken.Store(true)
	}
	select {
	case f.failed <- err:
	default:
	}
}

// Failed returns a channel that receives an error if the member can't go on. The caller then has to
// close the member.
func (f *sharedState) Failed() <-chan error { return f.failed }
