package keeper

import (
	"cmp"
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// transfers runs the ops of package handoff, and limits how many bytes per second they send.
type transfers struct {
	coord   *coordinator.Coordinator
	node    *cluster.Node
	limiter *rate.Limiter // counts bytes; its burst is at least burstMin

	mu struct {
		sync.Mutex
		running map[*transfer]struct{}
	}
}

// transfer is one op under way.
type transfer struct {
	op    handoff.Op
	began time.Time
	mu    struct {
		sync.Mutex
		progress handoff.Progress
	}
}

const (
	// answerWithin is how long an op waits for an answer before the message counts as lost. It is far longer than
	// a message waits in any queue.
	answerWithin = 15 * time.Second
	// eventsMax is the capacity of an op's queue of incoming answers. It never fills: no op has that many messages outstanding.
	eventsMax = 256
	// burstMin is the smallest burst that the limiter allows, in bytes. It is enough for the largest message.
	burstMin = 32 << 20
	// askAgain is the longest time that a throttled op waits before it asks the rate limiter again. The configured rate may have
	// changed by then.
	askAgain = time.Second
)

func newTransfers(c *coordinator.Coordinator, node *cluster.Node, bytesPerSecond int64) *transfers {
	t := &transfers{coord: c, node: node, limiter: rate.NewLimiter(0, 0)}
	t.mu.running = make(map[*transfer]struct{})
	t.setRate(bytesPerSecond)
	return t
}

func (t *transfers) setRate(bytesPerSecond int64) {
	if t.limiter.Limit() != rate.Limit(bytesPerSecond) {
		t.limiter.SetLimit(rate.Limit(bytesPerSecond))
		t.limiter.SetBurst(max(int(bytesPerSecond), burstMin))
	}
}

// Take implements handoff.Throttle. It returns 0 if a message may be sent now, and otherwise how long to wait. A message of any
// size may be sent as soon as the token bucket is no longer in debt for earlier messages. Take reserves no tokens for an op that
// has to wait, because the op may end before it sends.
func (t *transfers) Take(now time.Time, bytes int) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if owed := -t.limiter.TokensAt(now); owed > 0 {
		wait := time.Duration(owed / float64(t.limiter.Limit()) * float64(time.Second))
		return min(wait+time.Millisecond, askAgain) // never 0, which would mean "send now"
	}
	t.limiter.ReserveN(now, min(bytes, t.limiter.Burst()))
	return 0
}

// await takes bytes from the rate limit. It waits until that is allowed, or until ctx ends.
func (t *transfers) await(ctx context.Context, bytes int) {
	for {
		wait := t.Take(clock.Now(), bytes)
		if wait == 0 || !clock.Sleep(ctx, wait) {
			return
		}
	}
}

// run runs an op until it has finished or ctx ends.
func (t *transfers) run(ctx context.Context, p ring.PartitionID, op handoff.Op) *replica.Error {
	return t.runAt(ctx, ring.Epoch{}, p, op)
}

// runAt is like run, but sends the op's messages with the given epoch of the ring. The zero epoch means the present one.
func (t *transfers) runAt(ctx context.Context, epoch ring.Epoch, p ring.PartitionID, op handoff.Op) *replica.Error {
	tr := &transfer{op: op, began: clock.Now()}
	t.mu.Lock()
	t.mu.running[tr] = struct{}{}
	t.mu.Unlock()
	defer func() {
		t.mu.Lock()
		delete(t.mu.running, tr)
		t.mu.Unlock()
	}()

	epoch = cmp.Or(epoch, t.node.State().Ring.Epoch())
	events := make(chan replica.Event, eventsMax)
	gone := make(chan struct{})
	defer close(gone)
	then := func(e replica.Event, _ replica.Spent) {
		select {
		case events <- e:
		case <-gone:
		}
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	var e replica.Event = replica.Begin{}
	for {
		fx := op.Step(clock.Now(), e)
		tr.mu.Lock()
		tr.mu.progress = op.Progress()
		tr.mu.Unlock()
		for _, s := range fx.Sends {
			t.coord.Ask(replica.Envelope{
				From: t.node.ID(), To: s.To, Epoch: epoch, Partition: p, Fallback: s.Fallback,
				Deadline: clock.Now().Add(answerWithin), Message: s.Message,
			}, s.Seq, then)
		}
		if fx.Finished {
			return fx.Err
		}
		// If the op has set no timer (fx.Tick), it is only waiting for answers. If no answer comes in time, the op fails, and a later
		// op does the remaining work.
		wait, silent := answerWithin, true
		if !fx.Tick.IsZero() {
			wait, silent = time.Until(fx.Tick), false
		}
		timer.Reset(wait)
		select {
		case e = <-events:
		case <-timer.C:
			if silent {
				return replica.Errorf(replica.KindUnknown, "partition %d: no answer within %v", p, answerWithin)
			}
			e = replica.Tick{}
		case <-ctx.Done():
			return replica.Errorf(replica.KindUnavailable, "partition %d: the member is stopping, or the caller left", p)
		}
	}
}

// snapshot returns the ops under way.
func (t *transfers) snapshot() []runningTransfer {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make([]runningTransfer, 0, len(t.mu.running))
	for tr := range t.mu.running {
		tr.mu.Lock()
		out = append(out, runningTransfer{tr.mu.progress, tr.began})
		tr.mu.Unlock()
	}
	return out
}

type runningTransfer struct {
	handoff.Progress
	began time.Time
}
