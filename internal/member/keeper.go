package member

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// keeper runs the step machine of package upkeep for this member: it passes events to the machine, and
// carries out the machine's actions.
type keeper struct {
	config    upkeep.Config
	coord     *coordinator
	transfers *transfers
	store     keeperStore // nil at a gateway
	metrics   *metrics.Set
	log       *slog.Logger
	running   sync.WaitGroup
	// wake tells the goroutine that steps the machine of new events, or of a new agreed state.
	wake chan struct{} // of capacity 1

	// One goroutine steps the machine, and others read its status.
	machine struct {
		sync.Mutex
		*upkeep.Machine
	}
	mu struct {
		sync.Mutex
		events []upkeep.Event
		// lastFailure says, for each kind of transfer whose last one has failed, why it has.
		lastFailure map[handoff.Kind]string
	}
}

// keeperStore is the part of this member's store that a keeper uses.
type keeperStore interface {
	storage.Reader
	// Reclaim frees the disk space of a range that was deleted.
	Reclaim(ctx context.Context, lower, upper []byte) error
}

const (
	// lookSoon is the time until the next upkeep.Look after any other event, and while slots of the member move. It is short,
	// because each step of a move may wait for a Look, even if there is little data to move.
	lookSoon = 50 * time.Millisecond
	// lookIdle is the time between two Looks otherwise. Work that fell due meanwhile begins together, and so shares
	// frames and wake-ups.
	lookIdle = time.Second
	// proposeWithin bounds one attempt to change the agreed state.
	proposeWithin = 5 * time.Second
)

func (m *Member) newKeeper(store keeperStore) *keeper {
	k := &keeper{
		coord: m.coord, transfers: newTransfers(m.coord, m.node.State().Settings.TransferRate), store: store,
		metrics: m.metrics, log: m.config.Logger, wake: make(chan struct{}, 1),
	}
	k.mu.lastFailure = make(map[handoff.Kind]string)
	c := upkeep.DefaultConfig()
	c.Self, c.Random, c.Sending = m.coord.self, rand.Float64, handoff.Sending{Throttle: k.transfers}
	c.Pace.Sweep = m.config.SweepEvery
	k.config, k.machine.Machine = c, upkeep.New(c)
	return k
}

// run steps the machine until ctx ends. It returns when all actions that it began have ended.
func (k *keeper) run(ctx context.Context) {
	defer k.running.Wait()
	k.look(ctx) // the machine needs the agreed state before any other event
	timer, isSoon := time.NewTimer(lookSoon), true
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			k.look(ctx)
			if isSoon = k.hasMoves(); isSoon {
				timer.Reset(lookSoon)
			} else {
				timer.Reset(clock.UntilTick(lookIdle))
			}
		case <-k.wake:
			if !isSoon {
				isSoon = true
				timer.Reset(lookSoon)
			}
			k.mu.Lock()
			events := k.mu.events
			k.mu.events = nil
			k.mu.Unlock()
			for _, e := range events {
				k.step(ctx, e)
			}
		}
	}
}

// hasMoves reports whether a slot moves in a partition that this member owns, or is to own.
func (k *keeper) hasMoves() bool {
	agreed, self := k.coord.node.State(), k.coord.self
	return slices.ContainsFunc(agreed.Moves, func(m replica.Move) bool {
		return m.To == self || slices.Contains(agreed.Ring.Owners(m.Partition), self)
	})
}

// look makes the machine search for work that is due.
func (k *keeper) look(ctx context.Context) {
	look := k.newLook()
	k.transfers.setRate(upkeep.Share(look.Overloaded, look.State.Settings.TransferRate))
	k.step(ctx, look)
}

// newLook returns what the member knows at present about the cluster, its own load and the time.
func (k *keeper) newLook() upkeep.Look {
	agreed := k.coord.node.State()
	return upkeep.Look{
		State: agreed, Up: k.coord.Up, Overloaded: k.coord.full(),
		ExpiredBy: func() (time.Time, bool) { now := k.coord.time.now(); return now.Earliest, now.Known() },
	}
}

func (k *keeper) step(ctx context.Context, e upkeep.Event) {
	k.machine.Lock()
	actions := k.machine.Step(clock.Now(), e)
	k.countTotals(k.machine.Totals())
	k.machine.Unlock()
	for _, a := range actions {
		k.do(ctx, a)
	}
}

// tell passes an event to the goroutine that steps the machine. It does not block.
func (k *keeper) tell(e upkeep.Event) {
	k.mu.Lock()
	k.mu.events = append(k.mu.events, e)
	k.mu.Unlock()
	k.rouse()
}

// rouse makes the keeper take its events, and look for work within lookSoon. It does not block.
func (k *keeper) rouse() {
	select {
	case k.wake <- struct{}{}:
	default: // it is awake already
	}
}

// notice counts a notice of a vnode, and passes it to the machine if the machine needs it.
func (k *keeper) notice(n vnode.Notice) {
	switch n.Kind {
	case vnode.NoticeHintStored:
		k.metrics.HintsStored.Inc()
	case vnode.NoticeHintRefused:
		k.metrics.HintsRefused.Inc()
		return
	case vnode.NoticeHintDropped:
		k.metrics.HintsDropped.Inc()
		return
	}
	k.tell(upkeep.Noticed{Notice: n})
}

// status returns the status of the machine.
func (k *keeper) status() upkeep.Status {
	k.machine.Lock()
	defer k.machine.Unlock()
	return k.machine.Status(clock.Now())
}

// comparison is the result of a comparison that a person asked for.
type comparison struct {
	progress handoff.Progress
	busy     bool
	err      error
}

// compare compares a partition with another owner, and waits for the result.
func (k *keeper) compare(ctx context.Context, pair handoff.Pair, bucketType string) comparison {
	done := make(chan comparison, 1)
	k.tell(upkeep.Compare{Pair: pair, BucketType: bucketType, Then: func(progress handoff.Progress, busy bool, err error) {
		done <- comparison{progress, busy, err}
	}})
	select {
	case c := <-done:
		return c
	case <-ctx.Done():
		return comparison{err: ended(ctx)}
	}
}

// checkTree checks the hash trees of this member's vnode of p, and waits for the result.
func (k *keeper) checkTree(ctx context.Context, p ring.PartitionID) (upkeep.TreeReport, error) {
	type outcome struct {
		report upkeep.TreeReport
		err    error
	}
	done := make(chan outcome, 1)
	k.tell(upkeep.CheckTree{Partition: p, Then: func(report upkeep.TreeReport, err error) { done <- outcome{report, err} }})
	select {
	case o := <-done:
		return o.report, o.err
	case <-ctx.Done():
		return upkeep.TreeReport{}, ended(ctx)
	}
}
