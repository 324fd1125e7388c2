package coordinator

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/internal/base/waves"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/internal/feature/txn/turns"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/monitor/tracing"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/executor"
)

// Config holds the dependencies of a Coordinator.
type Config struct {
	Node  *cluster.Node
	Peers *peer.Transport
	// Vnodes runs the member's own vnodes. It is nil at a gateway.
	Vnodes *executor.Pool
	Time   *TimeOfDay
	// CatchUp starts fetching the cluster state from the given member, whose state is newer. It must not block.
	CatchUp func(ring.MemberID)
	Metrics *metrics.Set
	Tracer  *tracing.Tracer
	Logger  *slog.Logger
}

// Coordinator carries out requests of clients, and writes that other members forward: it asks the owners of
// the key, and puts their answers together.
type Coordinator struct {
	// These come from the configuration.
	self    ring.MemberID
	node    *cluster.Node
	peers   *peer.Transport
	pool    *executor.Pool // nil at a gateway
	time    *TimeOfDay
	catchUp func(ring.MemberID)
	metrics *metrics.Set
	tracer  *tracing.Tracer
	log     *slog.Logger

	latest     func() *state.State // node.State, bound once so that no request allocates it
	latency    *latencyTracker
	silence    silenceTracker
	pings      lockedFailureDetector
	hedges     *hedgeBudget
	largeReads *largeReadLimiter
	schedule   schedule.Schedule
	readWaves  *waves.Batcher[*strictRead]
	jointWaves *waves.Batcher[*jointRequest]
	// lockQueues orders the requests that wait for locks, and snapshotQueues the transactions that only read.
	lockQueues, snapshotQueues turns.Queues[replica.Key, *strict.Queued]
	// newer holds the newest cluster state that another member has sent with a refusal, until AdoptStates takes it.
	newer chan newerState // buffered, with capacity 1

	// wantsJoints asks RunJoints to allow joint writes in the cluster state. It is buffered, with capacity 1.
	wantsJoints chan struct{}
	// hasStopped ends the joint writes that are still being recovered.
	hasStopped atomic.Bool
	noRoomAt   atomic.Value // a time.Time; see quorum.JointPeers

	fallbackCache atomic.Pointer[fallbackLists] // caches the lists of fallbacks for the current cluster state
	probeCount    atomic.Uint32                 // counts the calls of ProbeQueues, each of which asks the next partition
}

// New returns a coordinator. The caller has to run AdoptStates and RunJoints.
func New(c Config) *Coordinator {
	made := &Coordinator{
		self:        c.Node.ID(),
		node:        c.Node,
		peers:       c.Peers,
		pool:        c.Vnodes,
		time:        c.Time,
		catchUp:     c.CatchUp,
		metrics:     c.Metrics,
		tracer:      c.Tracer,
		log:         c.Logger,
		latency:     newLatencyTracker(),
		hedges:      newHedgeBudget(),
		largeReads:  newLargeReadLimiter(),
		newer:       make(chan newerState, 1),
		wantsJoints: make(chan struct{}, 1),
		latest:      c.Node.State,
	}
	made.readWaves = waves.New(waves.CheapInFlightMin, made.beginWave)
	made.jointWaves = waves.New(jointsInFlightMin, made.beginJointWave)
	return made
}

// hedgeShare is the highest share of reads that may be hedged. A hedged read asks one more owner than it needs.
const hedgeShare = 0.05

// hedgeBurst is how many reads in a row may be hedged (ask an extra owner) after a period without hedging.
// It has to cover the reads that are in flight to a member when it stalls.
const hedgeBurst = 100

// BeginGet starts reading an object, and calls done with the outcome. If the key turns out to be
// large, the read queues behind other large reads, and is then repeated. Under load, the read of a
// strict key waits briefly, so that it can be batched with others.
func (c *Coordinator) BeginGet(ctx context.Context, g replica.Get, done func(quorum.Result, error)) {
	if r, ok := newStrictRead(ctx, c.node.State(), &g, done); ok {
		c.readWaves.Add(r)
		return
	}
	c.beginUnbatchedGet(ctx, g, done)
}

// beginUnbatchedGet is like BeginGet, but never batches the read.
func (c *Coordinator) beginUnbatchedGet(ctx context.Context, g replica.Get, done func(quorum.Result, error)) {
	v, err := c.view(ctx, g.Key, g.Options)
	if err != nil {
		done(quorum.Result{}, err)
		return
	}
	v.AnswerBytesMax = g.BytesMax
	v.ReadBytesMax = largeReadBytes
	if v.Quorums.Linearizable {
		done = c.withIntentResolution(ctx, g.Key, v.Deadline, done)
	}
	c.hedges.earn(1)
	c.latency.avoidStalled(clock.Now(), &v)
	ws := workspaces.Get().(*quorum.Workspace)
	c.launchIn(ws, ws.NewRead(v, g.Key), v, waiter{ctx, metrics.Get, g.Key, done})
}

// Get is like BeginGet, but waits for the outcome.
func (c *Coordinator) Get(ctx context.Context, g replica.Get) (quorum.Result, error) {
	return Await(func(done func(quorum.Result, error)) { c.BeginGet(ctx, g, done) })
}

// endGet answers a get that has succeeded. If the key was too large to be read in the first
// attempt, endGet reads it again first.
func (c *Coordinator) endGet(w waiter, v *quorum.View, r *quorum.Result) {
	if bytes := r.Unread; bytes > 0 && v.ReadBytesMax == largeReadBytes {
		// The values exceeded the default size limit, so read the key again as a large read. This is
		// not done if the caller set its own limit, since that caller wants no larger values. The
		// request stays in flight until w.done is called.
		go func() { w.done(c.getLarge(w.ctx, *v, w.key, bytes)) }()
		return
	}
	w.done(c.time.checked(*r, nil))
}

// BeginWrite begins a put or a delete, and calls done with the outcome. If this member does not own
// the key, it forwards the write to an owner. The argument forwarded says that the write has come
// from another member in that way.
func (c *Coordinator) BeginWrite(
	ctx context.Context, w replica.Write, forwarded bool, done func(quorum.Result, error),
) {
	v, err := c.view(ctx, w.Key, w.Options)
	if err != nil {
		done(quorum.Result{}, err)
		return
	}
	if !forwarded && v.Quorums.Linearizable {
		done = c.withLockRetry(ctx, w, v.Deadline, done)
	}
	c.launchWrite(ctx, v, w, forwarded, done)
}

// launchWrite starts the write w. Unlike BeginWrite, it does not retry if a transaction has locked
// the key.
func (c *Coordinator) launchWrite(
	ctx context.Context, v quorum.View, w replica.Write, forwarded bool, done func(quorum.Result, error),
) {
	ws := workspaces.Get().(*quorum.Workspace)
	c.launchIn(ws, ws.NewWrite(v, w, forwarded), v, waiter{ctx, OpOf(&w), w.Key, done})
}

// Write is like BeginWrite, but waits for the outcome.
func (c *Coordinator) Write(ctx context.Context, w replica.Write, forwarded bool) (quorum.Result, error) {
	return Await(func(done func(quorum.Result, error)) { c.BeginWrite(ctx, w, forwarded, done) })
}

// BeginLead begins a write of a key that this member owns, and never forwards it. It takes an
// absolute deadline, not a timeout, so that the write gets no extra time if the process is paused
// just before the call. It does not block.
func (c *Coordinator) BeginLead(
	ctx context.Context, w replica.Write, deadline time.Time, done func(quorum.Result, error),
) {
	v, err := c.currentView(w.Key, w.Options)
	if err != nil {
		done(quorum.Result{}, err)
		return
	}
	v.Deadline = deadline
	w.AtMostOnce = true
	ws := workspaces.Get().(*quorum.Workspace)
	c.launchIn(ws, ws.NewWrite(v, w, true), v, waiter{ctx, metrics.Put, w.Key, done})
}

// Lead is like BeginLead, but waits for the outcome.
func (c *Coordinator) Lead(ctx context.Context, w replica.Write, deadline time.Time) (quorum.Result, error) {
	return Await(func(done func(quorum.Result, error)) { c.BeginLead(ctx, w, deadline, done) })
}

// OpOf returns the kind of operation under which metrics and traces count a write.
func OpOf(w *replica.Write) metrics.Op {
	switch {
	case w.AtMostOnce:
		return metrics.Send
	case w.Delete:
		return metrics.Delete
	}
	return metrics.Put
}

// read runs an op that changes nothing, and returns its result.
func (c *Coordinator) read(
	ctx context.Context, op quorum.Op, v quorum.View, kind metrics.Op, k replica.Key,
) (quorum.Result, error) {
	return Await(func(done func(quorum.Result, error)) { c.launch(op, v, waiter{ctx, kind, k, done}) })
}

// Await makes an asynchronous call synchronous. It calls begin(done), waits until the callback is
// invoked, and returns the callback's arguments.
func Await(begin func(done func(quorum.Result, error))) (result quorum.Result, err error) {
	var ended sync.WaitGroup
	ended.Add(1)
	begin(func(r quorum.Result, e error) {
		result, err = r, e
		ended.Done()
	})
	ended.Wait()
	return result, err
}

// view returns the view for a request for key k: the key's owners, the members that are up, and the quorums.
func (c *Coordinator) view(ctx context.Context, k replica.Key, o replica.Options) (quorum.View, error) {
	return c.viewOf(ctx, k.Type,
		func(clusterState *state.State) ring.PartitionID { return clusterState.Partition(k) }, o)
}

// viewOf returns the quorum.View (owners, members that are up, quorums) for a request that covers
// several keys of one bucket type. The callback partition has to return the partition of these
// keys.
func (c *Coordinator) viewOf(
	ctx context.Context, typeName string, partition func(*state.State) ring.PartitionID, o replica.Options,
) (quorum.View, error) {
	config, err := c.viewConfig(ctx, typeName)
	if err != nil {
		return quorum.View{}, err
	}
	return c.viewIn(config, partition(config.Agreed), o)
}

// viewIn returns the quorum.View (owners, fallbacks and quorums) for a request to partition p.
func (c *Coordinator) viewIn(config quorum.ViewConfig, p ring.PartitionID, o replica.Options) (quorum.View, error) {
	config.Partition = p
	config.Fallbacks = c.Fallbacks(config.Agreed, p, config.Type.N)
	return quorum.NewView(config, o)
}

// viewConfig returns the inputs of a quorum.View that are the same for all partitions of a bucket type.
func (c *Coordinator) viewConfig(ctx context.Context, typeName string) (quorum.ViewConfig, error) {
	t, clusterState, err := c.BucketType(ctx, typeName)
	if err != nil {
		return quorum.ViewConfig{}, err
	}
	if !clusterState.Ring.HasOwners() {
		if _, err = c.WithOwners(ctx, clusterState); err != nil {
			return quorum.ViewConfig{}, err
		}
		// Read the bucket type again, so that it comes from the same state as the ring.
		return c.viewConfig(ctx, typeName)
	}
	config := c.configOf(clusterState, t)
	config.Deadline, _ = ctx.Deadline()
	return config, nil
}

// configOf is like viewConfig, but sets no deadline. The partitions in the cluster state must have
// owners.
func (c *Coordinator) configOf(clusterState *state.State, t replica.BucketType) quorum.ViewConfig {
	now := clock.Now()
	span := c.time.estimate.Load().Advanced(now)
	return quorum.ViewConfig{
		Self: c.self, Agreed: clusterState, Type: t, Peers: c, Latest: c.latest,
		Now: now, ClockBehind: span.Earliest.Sub(now.Round(0)), TimeUnknown: !span.Known(),
	}
}

// WithOwners returns a cluster state in which the partitions have owners, or an error. If the given
// state has no owners, it fetches the leader's state, because this member may have missed the
// commit of the first ring.
func (c *Coordinator) WithOwners(ctx context.Context, clusterState *state.State) (*state.State, error) {
	if clusterState.Ring.HasOwners() {
		return clusterState, nil
	}
	if err := c.node.Refresh(ctx); err != nil {
		return nil, replica.Errorf(replica.KindUnavailable,
			"no partition has owners in this member's cluster state, and the leader could not be asked: %v", err)
	}
	clusterState = c.node.State()
	return clusterState, clusterState.CheckOwners()
}

// Up implements quorum.Peers. A member is up if the transport can reach it and it has not stopped
// answering (see silence.go).
func (c *Coordinator) Up(id ring.MemberID) bool {
	return c.peers.Reachable(id) && !c.silence.isSilent(id)
}

// Reaches reports whether id is this member, or another one that is up.
func (c *Coordinator) Reaches(id ring.MemberID) bool { return id == c.self || c.Up(id) }

// Latency implements quorum.Peers.
func (c *Coordinator) Latency(now time.Time, id ring.MemberID) (mean, p95 time.Duration) {
	l := c.latency.of(now, id)
	return l.mean, l.p95
}

// BucketType returns the bucket type with the given name, and the cluster state in which it was
// found. If this member does not know the type, it fetches a newer state from the leader.
func (c *Coordinator) BucketType(ctx context.Context, name string) (replica.BucketType, *state.State, error) {
	clusterState := c.node.State()
	if t, ok := clusterState.BucketType(name); ok {
		return t, clusterState, nil
	}
	if err := c.node.Refresh(ctx); err != nil {
		return replica.BucketType{}, nil, replica.Errorf(replica.KindUnavailable,
			"bucket type %q is unknown to this member, and the leader could not be asked: %v", name, err)
	}
	clusterState = c.node.State()
	if t, ok := clusterState.BucketType(name); ok {
		return t, clusterState, nil
	}
	return replica.BucketType{}, nil, replica.NoBucketType(name)
}

// newerState is a cluster state that another member has sent when it refused a request.
type newerState struct {
	from    ring.MemberID
	epoch   ring.Epoch
	encoded []byte
}

// Learn checks whether another member's refusal of a request reveals a newer ring. If the refusal
// carries a newer cluster state, Learn hands that state to AdoptStates. If it only names a newer
// ring epoch, Learn starts fetching the cluster state from that member. Learn does not block.
func (c *Coordinator) Learn(from ring.MemberID, epoch ring.Epoch, f replica.Failure) {
	switch {
	case f.Err.Kind == replica.KindStaleRing && len(f.State) > 0:
		for s := (newerState{from, epoch, f.State}); ; {
			select {
			case c.newer <- s:
				return
			case other := <-c.newer:
				if other.epoch.Compare(s.epoch) > 0 {
					s = other
				}
			}
		}
	case epoch.Compare(c.node.State().Ring.Epoch()) > 0:
		c.catchUp(from)
	}
}

// AdoptStates installs the cluster states that Learn has found, until ctx ends. It needs a
// goroutine of its own, because installing a state waits for the disk, and must not hold up the
// answers of other members.
func (c *Coordinator) AdoptStates(ctx context.Context) {
	for {
		select {
		case s := <-c.newer:
			if err := c.node.Adopt(s.encoded); err != nil {
				event.RingRefused.Report(c.log, "from", s.from, "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}
