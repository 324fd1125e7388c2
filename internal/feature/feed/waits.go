package feed

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/feed/wake"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Peers is the transport through which ChangeWaiter reaches all members, including the local one.
type Peers interface {
	wake.Cluster
	// Send sends r without blocking. It calls done with the answer, or with nil if none will come,
	// possibly before it returns.
	Send(r wake.Request, done func(replica.Message))
}

// ChangeWaiter lets a member's feed readers wait for changes. It drives the member's wake.Hub and
// wake.Board, and enforces the limits that the readers share. It is safe for concurrent use, and
// its methods don't block.
type ChangeWaiter struct {
	peers Peers
	hub   machineDriver[*wake.Hub]
	board machineDriver[*wake.Board]
	// wide is a semaphore for the readers that may use the higher limits in wideRound. The field pages
	// limits the concurrent page reads.
	wide  chan struct{}
	pages *pageLimiter
	// vectors lets the readers share the memory of their positions.
	vectors *vectorPool
	// parked tracks, for each polling reader, which partitions change between its polls. It is guarded
	// by w.hub's lock.
	parked map[leaseID]*parkedFollower
	// rosters lets the readers of a group share their heartbeats.
	rosters rosterQueues
}

// WaitingBackend is a Backend whose readers wait for changes. The readers of other backends poll.
type WaitingBackend interface{ FeedWaits() *ChangeWaiter }

// machineDriver is a state machine with its lock and its timer.
type machineDriver[Machine any] struct {
	sync.Mutex
	machine Machine
	timer   *time.Timer
	firesAt time.Time // zero unless the timer runs
}

// callAtLocked schedules a call of step for the given deadline, next, unless the timer already
// fires earlier. It does nothing if the deadline is zero.
func (d *machineDriver[Machine]) callAtLocked(now, next time.Time, step func()) {
	firesInTime := !d.firesAt.IsZero() && !next.Before(d.firesAt)
	if next.IsZero() || firesInTime {
		return
	}
	d.firesAt = next
	if d.timer != nil {
		d.timer.Reset(next.Sub(now))
		return
	}
	d.timer = time.AfterFunc(next.Sub(now), func() {
		d.Lock()
		d.firesAt = time.Time{}
		d.Unlock()
		step()
	})
}

// NewChangeWaiter returns the ChangeWaiter of a member, whose readers' positions count toward the given
// limit. It needs no closing: its timers stop by themselves once there are no readers and no requests.
func NewChangeWaiter(p Peers, positions *memory.Limit) *ChangeWaiter {
	w := &ChangeWaiter{
		peers: p,
		wide:  make(chan struct{}, wideRoundsMax),
		pages: &pageLimiter{all: make(chan struct{}, pagesMax)},
	}
	w.vectors = newVectorPool(positions)
	w.parked = make(map[leaseID]*parkedFollower)
	w.hub.machine = wake.NewHub(p)
	w.board.machine = wake.NewBoard(rand.Uint64())
	return w
}

// Await holds the long-poll request m until there are changes to report. The request may come from
// any member, including this one. The reply callback must not block.
func (w *ChangeWaiter) Await(from ring.MemberID, m replica.AwaitChanges, reply func(replica.Message)) {
	w.atBoard(func(now time.Time) { w.board.machine.Await(now, from, m, reply) })
}

// Note records the changes that the member's vnodes report.
func (w *ChangeWaiter) Note(touched []replica.Touched) {
	w.atBoard(func(time.Time) {
		for _, t := range touched {
			w.board.machine.Note(t)
		}
	})
}

// atBoard runs the given function with w.board locked, and then sends any answers that are due.
func (w *ChangeWaiter) atBoard(do func(now time.Time)) {
	w.board.Lock()
	now := clock.Now()
	do(now)
	answers, next := w.board.machine.Step(now)
	w.board.callAtLocked(now, next, func() { w.atBoard(func(time.Time) {}) })
	w.board.Unlock()
	for _, a := range answers {
		a.Reply(a.Message)
	}
}

// atHub runs the given function with w.hub locked, and then sends any requests that are due.
func (w *ChangeWaiter) atHub(do func()) {
	w.hub.Lock()
	do()
	now := clock.Now()
	requests, next := w.hub.machine.Step(now)
	w.hub.callAtLocked(now, next, func() { w.atHub(func() {}) })
	w.hub.Unlock()
	for _, r := range requests {
		w.peers.Send(r, func(answer replica.Message) {
			w.atHub(func() { w.hub.machine.Ended(clock.Now(), r, answer) })
		})
	}
}

// waitsOf returns the ChangeWaiter for a reader of b.
func waitsOf(b Backend) *ChangeWaiter {
	if w, ok := b.(WaitingBackend); ok {
		return w.FeedWaits()
	}
	return NewChangeWaiter(pollingPeers{}, memory.Unpooled(math.MaxInt64)[memory.FeedPositions])
}

// pollingPeers implements Peers for a Backend that is not a WaitingBackend. Every wait fails
// immediately, so the readers poll.
type pollingPeers struct{}

func (pollingPeers) Owners(ring.PartitionID) ([]ring.MemberID, ring.Epoch) { return nil, ring.Epoch{} }
func (pollingPeers) Up(ring.MemberID) bool                                 { return true }
func (pollingPeers) Send(_ wake.Request, done func(replica.Message))       { done(nil) }
