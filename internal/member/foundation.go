package member

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/gate"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/internal/peer"
)

// foundation is what all parts of a member share: who the member is, how it reaches its cluster, and how far it has
// started or stopped. A part embeds it, and so can't reach the other parts, except those that it was given.
type foundation struct {
	config Config
	began  time.Time
	memory memory.Budget
	limits memory.Limits

	// These are set during the start, in this order.
	metrics   *metrics.Set
	dir       *cluster.Dir
	tracer    *tracing.Tracer
	endpoints Endpoints
	peers     *peer.Transport
	node      *cluster.Node
	// coordinating is the member's coordinator, for goroutines that may run before the disk is open. Until then it is nil.
	coordinating atomic.Pointer[coordinator.Coordinator]

	ctx      context.Context // ends with Member.Close
	cancel   context.CancelFunc
	running  *gate.Gate // the goroutines of all parts, for which Member.Close waits
	inFlight *gate.Gate // the clients' requests and forwarded writes under way
	leave    func()     // inFlight.Leave, bound once for all requests
	failed   chan error // of capacity 1

	// fetching has the ids of the members that catchUp is asking.
	fetching sync.Map

	// dirChecked is set once the member has checked with the reachable members that its data directory is no old
	// copy.
	dirChecked atomic.Bool
	// serving is set while the member takes requests.
	serving atomic.Bool
	// stopping is set once the member has begun to send its clients away.
	stopping atomic.Bool
	// broken is set if the member has failed in such a way that it must not serve any longer.
	broken atomic.Bool
}

func (f *foundation) isGateway() bool { return f.config.Role == state.RoleGateway }

// State implements api.Backend. It returns nil until the member has checked that its data directory is no old
// copy, because the state in such a copy may be wrong.
func (f *foundation) State() *state.State {
	if !f.dirChecked.Load() {
		return nil
	}
	return f.node.State()
}

// enter begins a client's request. The caller has to call the returned function at the end of it. An error
// says that the member does not serve.
func (f *foundation) enter() (*coordinator.Coordinator, func(), error) {
	c := f.coordinating.Load()
	if c == nil || !f.serving.Load() || !f.inFlight.Enter() {
		return nil, nil, errNotServing
	}
	return c, f.leave, nil
}

// stopWithin bounds waiting for requests that are under way at a clean stop.
const stopWithin = 2 * time.Second

// stopServing refuses new requests of clients, and waits up to stopWithin for those that are under way.
func (f *foundation) stopServing() {
	select {
	case <-f.inFlight.Close():
	case <-time.After(stopWithin):
	}
}

// watchNode ends the member if its cluster node fails.
func (f *foundation) watchNode() {
	select {
	case err := <-f.node.Failed():
		if !f.isGateway() || !f.stopping.Load() { // A gateway that takes itself out is refused from then on.
			f.fail(err)
		}
	case <-f.ctx.Done():
	}
}

// fail notes the error that ends the member. Only the first one counts.
func (f *foundation) fail(err error) {
	if !errors.Is(err, cluster.ErrLeft) {
		f.broken.Store(true)
	}
	select {
	case f.failed <- err:
	default:
	}
}

// Failed returns a channel that receives an error if the member can't go on. The caller then has to close the
// member.
func (f *foundation) Failed() <-chan error { return f.failed }
