package maintenance

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/request/records"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
	"github.com/ringd/ringd/vnode"
)

// Config holds the dependencies of a Runner.
type Config struct {
	Node        *cluster.Node
	Coordinator *coordinator.Coordinator
	// Storage is the member's own store. It is nil at a gateway.
	Storage Storage
	// Scrubber checks the store's table files for corruption. If it is nil, the member never scrubs.
	Scrubber *pebblestore.Scrubber
	// Look returns a snapshot of the cluster, the member's load and the time, from which the Runner
	// decides what work is due.
	Look func() upkeep.Look
	// QueueDelay returns the recent queueing delay of the member's requests, or 0 if there were none.
	QueueDelay func() time.Duration
	// SweepEvery is the average pause between two searches for expired keys.
	SweepEvery time.Duration
	// Redis resolves the unfinished transactions on Redis keys, and salvages such keys.
	Redis *store.Store
	// Entities has the rules for bringing back the entities of services.
	Entities records.RestoreRules
	Metrics  *metrics.Set
	Logger   *slog.Logger
}

// Runner runs the state machine of package upkeep for this member: it passes events to the machine, and
// carries out the machine's actions.
type Runner struct {
	config    upkeep.Config
	self      ring.MemberID
	node      *cluster.Node
	newInput  func() upkeep.Look
	coord     *coordinator.Coordinator
	transfers *transferRunner
	throttle  *throttle
	store     Storage // nil at a gateway
	scrubber  *pebblestore.Scrubber
	metrics   *metrics.Set
	log       *slog.Logger
	running   sync.WaitGroup
	redis     *store.Store
	entities  records.RestoreRules
	waiter    txn.Waiter // for resolving unfinished transactions; never used concurrently
	// wake wakes the goroutine of Run when there are new events, or a new cluster state.
	wake chan struct{} // buffered, with capacity 1

	// machine is the upkeep state machine. It is locked because other goroutines read its status while
	// Run drives it.
	machine struct {
		sync.Mutex
		*upkeep.Machine
	}
	mu struct {
		sync.Mutex
		events []upkeep.Event
		// lastFailure has the error of the last transfer of each kind, if that transfer has failed.
		lastFailure map[handoff.Kind]string
	}
}

// Storage is the part of this member's store that a maintenance runner uses.
type Storage interface {
	storage.Reader
	// Snapshot returns a view of the present state, which later writes don't change.
	Snapshot() (storage.Snapshot, error)
	// Reclaim frees the disk space of a range that was deleted.
	Reclaim(ctx context.Context, lower, upper []byte) error
	// EstimateBytes returns about how much disk space a range takes.
	EstimateBytes(lower, upper []byte) (int64, error)
}

const (
	// busyCheckEvery is how soon the Runner checks for due work again while it is busy: after handling
	// an event, or while replicas are moving to or from this member. It is short, because each phase of
	// a move may have to wait for the next check, however little data there is.
	busyCheckEvery = 50 * time.Millisecond
	// idleCheckEvery is the time between two checks for due work while the maintenance runner is
	// idle. All work that has become due in that time begins together, which saves network frames
	// and wake-ups.
	idleCheckEvery = time.Second
	// proposeWithin is the timeout for one attempt to change the cluster state.
	proposeWithin = 5 * time.Second
)

// New returns a maintenance runner that begins no work by itself until Run is called.
func New(c Config) *Runner {
	mr := &Runner{
		config: upkeep.DefaultConfig(), self: c.Node.ID(), node: c.Node, newInput: c.Look, coord: c.Coordinator,
		transfers: newTransferRunner(c.Coordinator, c.Node), store: c.Storage,
		throttle: newThrottle(c.Node.State().Settings.TransferRate, c.QueueDelay),
		metrics:  c.Metrics, log: c.Logger, redis: c.Redis, entities: c.Entities, wake: make(chan struct{}, 1),
	}
	mr.config.Self = mr.self
	mr.config.Random = rand.Float64
	mr.config.Sending = handoff.Sending{Throttle: mr.throttle}
	mr.config.Pace.Sweep = c.SweepEvery
	mr.config.OnCheckAbandoned = func(p ring.PartitionID, err error) {
		event.LossCheckAbandoned.Report(mr.log, "partition", p, "error", err)
	}
	if c.Scrubber != nil {
		mr.scrubber = c.Scrubber
		mr.config.Scrub = new(loadScrub(c.Scrubber))
	}
	mr.machine.Machine = upkeep.New(mr.config)
	mr.mu.lastFailure = make(map[handoff.Kind]string)
	return mr
}

// Run drives the upkeep state machine until ctx ends. It returns once all the actions that it
// started have finished.
func (mr *Runner) Run(ctx context.Context) {
	defer mr.running.Wait()
	mr.checkDueWork(ctx) // the state machine must see the cluster state before any other event
	timer, isSoon := time.NewTimer(busyCheckEvery), true
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			mr.checkDueWork(ctx)
			isSoon = mr.hasMoves()
			if isSoon {
				timer.Reset(busyCheckEvery)
			} else {
				timer.Reset(clock.UntilTick(idleCheckEvery))
			}
		case <-mr.wake:
			if !isSoon {
				isSoon = true
				timer.Reset(busyCheckEvery)
			}
			mr.mu.Lock()
			events := mr.mu.events
			mr.mu.events = nil
			mr.mu.Unlock()
			for _, e := range events {
				mr.step(ctx, e)
			}
		}
	}
}

// hasMoves reports whether a replica slot is moving to this member, or any slot of a partition that
// this member owns is moving.
func (mr *Runner) hasMoves() bool {
	clusterState, self := mr.node.State(), mr.self
	return slices.ContainsFunc(clusterState.Moves, func(m replica.Move) bool {
		return m.To == self || slices.Contains(clusterState.Ring.Owners(m.Partition), self)
	})
}

// checkDueWork makes the upkeep state machine search for background work that is due.
func (mr *Runner) checkDueWork(ctx context.Context) {
	input := mr.newInput()
	mr.throttle.setRate(upkeep.Share(input.Overloaded, input.State.Settings.TransferRate))
	mr.step(ctx, input)
}

func (mr *Runner) step(ctx context.Context, e upkeep.Event) {
	mr.machine.Lock()
	actions := mr.machine.Step(clock.Now(), e)
	mr.countTotals(mr.machine.Totals())
	mr.machine.Unlock()
	for _, a := range actions {
		mr.Do(ctx, a, func(done upkeep.Done) { mr.enqueue(done) })
	}
}

// enqueue queues an event for the goroutine that runs the upkeep state machine. It does not block.
func (mr *Runner) enqueue(e upkeep.Event) {
	mr.mu.Lock()
	mr.mu.events = append(mr.mu.events, e)
	mr.mu.Unlock()
	mr.Wake()
}

// Wake wakes the maintenance runner, which then handles its waiting events, and looks for work
// within busyCheckEvery. It does not block.
func (mr *Runner) Wake() {
	select {
	case mr.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// Notice records the vnode event n in the metrics and, where relevant, passes it to the upkeep
// state machine.
func (mr *Runner) Notice(n vnode.Notice) {
	switch n.Kind {
	case vnode.NoticeHintStored:
		mr.metrics.HintsStored.Inc()
	case vnode.NoticeHintRefused:
		mr.metrics.HintsRefused.Inc()
		return
	case vnode.NoticeHintDropped:
		mr.metrics.HintsDropped.Inc()
		return
	case vnode.NoticeRebuildSource:
		mr.throttle.serveRebuild(clock.Now())
		return
	}
	mr.enqueue(upkeep.Noticed{Notice: n})
}

// Status returns the status of the upkeep state machine, which plans the background work.
func (mr *Runner) Status() upkeep.Status {
	mr.machine.Lock()
	defer mr.machine.Unlock()
	return mr.machine.Status(clock.Now())
}

// antiEntropyResult is the result of comparing two replicas of a partition at an operator's request.
type antiEntropyResult struct {
	progress handoff.Progress
	busy     bool
	err      error
}

// compare compares a partition with another owner, and waits for the result.
func (mr *Runner) compare(ctx context.Context, pair handoff.Pair, bucketType string) antiEntropyResult {
	done := make(chan antiEntropyResult, 1)
	mr.enqueue(upkeep.Compare{
		Pair:       pair,
		BucketType: bucketType,
		Then: func(progress handoff.Progress, busy bool, err error) {
			done <- antiEntropyResult{progress, busy, err}
		},
	})
	select {
	case c := <-done:
		return c
	case <-ctx.Done():
		return antiEntropyResult{err: cancellationError(ctx)}
	}
}

// checkTree checks the Merkle trees of this member's vnode of p, and waits for the result.
func (mr *Runner) checkTree(ctx context.Context, p ring.PartitionID) (upkeep.TreeReport, error) {
	type outcome struct {
		report upkeep.TreeReport
		err    error
	}
	done := make(chan outcome, 1)
	mr.enqueue(upkeep.CheckTree{
		Partition: p,
		Then:      func(report upkeep.TreeReport, err error) { done <- outcome{report, err} },
	})
	select {
	case o := <-done:
		return o.report, o.err
	case <-ctx.Done():
		return upkeep.TreeReport{}, cancellationError(ctx)
	}
}
