package cluster

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// nodeBase is what all parts of a Node share: the member's configuration, the cluster state that it
// serves (served.go), the calls to other members (calls.go), and the goroutines. It does not depend
// on any of those parts.
type nodeBase struct {
	config    Config
	id        ring.MemberID
	log       *slog.Logger
	transport Transport
	// process is a random number, not 0, that tells this process from others with the same id.
	process uint64

	progress  *datadir.ProgressTracker
	positions positionTracker
	// stateLost says why the member had no usable cluster state when the Node was created, although it
	// belongs to a cluster.
	stateLost error
	// unchecked is the state that was loaded from the disk, if its file had no checksum.
	unchecked *state.State

	served atomic.Pointer[state.State] // the newest known state, which State returns
	// savedBytes is the size of the state in the data directory.
	savedBytes atomic.Int64
	// serving is held by the method serve while it saves and publishes a newer cluster state.
	serving  sync.Mutex
	otherLog chan struct{} // capacity 1; signals that a disaster recovery has replaced the raft log
	wake     chan struct{} // capacity 1; signaled by the method notify
	watchers struct {
		sync.Mutex
		all []func() // the callbacks registered with OnChange
	}

	// rejoinAddr is the address of the last member that has answered that this one was removed, or
	// that has contradicted this gateway's directory.
	rejoinAddr atomic.Pointer[string]

	// voidState is the last state that was refused because of its recovery; see void_recovery.go.
	voidState atomic.Pointer[state.State]

	// These fields serve the comparison of states; see state_doubt.go.
	history     stateHistory
	lastHashed  atomic.Pointer[hashedState] // caches the result of hashedServed
	confirmed   atomic.Pointer[state.State] // the last served state that a majority has confirmed
	doubts      atomic.Uint64               // counts the doubts that stateComparer has yet to settle
	isDiscarded atomic.Bool                 // the state is known to be wrong, and the member is about to end
	forkedLog   atomic.Pointer[string]      // the name of a log that is known to have forked
	doubted     chan struct{}               // capacity 1; signaled by the method doubt

	ctx     context.Context // canceled by Node.Close
	cancel  context.CancelFunc
	running sync.WaitGroup // counts the Node's background goroutines
	failed  chan error     // capacity 1; holds the fatal error for Failed
}

func newNodeBase(config Config, transport Transport) *nodeBase {
	b := &nodeBase{
		config: config, id: config.Dir.ID(), log: config.Logger, transport: transport, progress: datadir.LoadProgress(config.Dir),
		failed: make(chan error, 1), wake: make(chan struct{}, 1), otherLog: make(chan struct{}, 1),
		doubted: make(chan struct{}, 1), process: rand.Uint64() | 1,
	}
	b.positions.init(b.progress.Get().Missed)
	b.ctx, b.cancel = context.WithCancel(context.Background())
	return b
}

// ID returns the id of this member.
func (b *nodeBase) ID() ring.MemberID { return b.id }

// member returns the description with which this member joins or creates a cluster.
func (b *nodeBase) member() state.Member {
	return state.Member{
		ID: b.id, Name: b.config.Name, GRPC: b.config.GRPC, HTTP: b.config.HTTP,
		Zone: b.config.Zone, Weight: b.config.Weight, Role: b.config.Role,
		WireVersion: b.config.WireVersion, Capabilities: b.config.Capabilities,
		JoinedAt: clock.Now().UTC().Truncate(time.Second),
	}
}

// OnChange registers f, which is called whenever the state or the set of live members changes.
// Several changes may lead to one call. All calls come from one goroutine.
func (b *nodeBase) OnChange(f func()) {
	b.watchers.Lock()
	b.watchers.all = append(b.watchers.all, f)
	b.watchers.Unlock()
	b.notify()
}

// notify wakes watchChanges, which calls the functions registered with OnChange.
func (b *nodeBase) notify() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// watchChanges runs until the node stops. Each time b.notify wakes it, it calls the OnChange
// callbacks and finally the given function.
func (b *nodeBase) watchChanges(then func()) {
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-b.wake:
		}
		b.watchers.Lock()
		changed := b.watchers.all
		b.watchers.Unlock()
		for _, f := range changed {
			f()
		}
		then()
	}
}

// fail reports a fatal error through Failed. If an error is waiting there already, err is dropped.
func (b *nodeBase) fail(err error) {
	select {
	case b.failed <- err:
	default:
	}
}

// Failed returns a channel that delivers the reason why the member must shut down, for example
// ErrLeft or ErrRemoved.
func (b *nodeBase) Failed() <-chan error { return b.failed }
