package coordinator

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// Transact carries out a transaction over strict keys. The argument forwarded says that another member has
// sent it, because this one coordinates the joint writes of its keys.
func (c *Coordinator) Transact(ctx context.Context, r *strict.Request, forwarded bool) (strict.Result, error) {
	return c.transact(ctx, r, func(m *transactionHost) (strict.Result, error) { return strict.TransactInQueue(m, r, forwarded) })
}

// TransactWithLocks is like Transact, but never uses a joint write.
func (c *Coordinator) TransactWithLocks(ctx context.Context, r *strict.Request) (strict.Result, error) {
	return c.transact(ctx, r, func(m *transactionHost) (strict.Result, error) { return strict.Transact(m, r) })
}

func (c *Coordinator) transact(
	ctx context.Context, r *strict.Request, run func(*transactionHost) (strict.Result, error),
) (strict.Result, error) {
	primary := r.Keys()[0]
	v, err := c.view(ctx, primary, replica.Options{Timeout: r.Timeout})
	if err != nil {
		return strict.Result{}, err
	}
	m, cancel := c.strictMember(ctx, v.Deadline, r.Slack())
	defer cancel()
	m.primary = primary
	return run(m)
}

// withIntentResolution wraps the callback of a strict read. If a transaction has locked the key,
// the wrapper looks up the transaction's outcome at its primary key before it calls done.
func (c *Coordinator) withIntentResolution(
	ctx context.Context, k replica.Key, deadline time.Time, done func(quorum.Result, error),
) func(quorum.Result, error) {
	return func(r quorum.Result, err error) {
		if err != nil || !r.Object.IsUnsettled() {
			done(r, err)
			return
		}
		go func() { // the request counts as in progress until done is called
			m, cancel := c.StrictMember(ctx, deadline)
			defer cancel()
			done(c.time.checked(strict.Resolve(m, k, r, 0)))
		}()
	}
}

// withLockRetry wraps the callback of a non-transactional write to a strict key. The wrapper retries
// the write if a transaction's lock has blocked it.
func (c *Coordinator) withLockRetry(
	ctx context.Context, w replica.Write, deadline time.Time, done func(quorum.Result, error),
) func(quorum.Result, error) {
	return func(r quorum.Result, err error) {
		if replica.ReasonOf(err) != replica.ReasonKeyLocked || txn.MayBeApplied(err) {
			done(r, err)
			return
		}
		go func() { // the request counts as in progress until done is called
			m, cancel := c.StrictMember(ctx, deadline)
			defer cancel()
			done(strict.WriteBehindLock(m, w))
		}()
	}
}

// StrictMember returns the strict.Member for one request. Once ctx ends, the request stops waiting
// for locks. Its reads and writes continue until the deadline, so that it leaves no locks behind.
// The caller must call cancel.
func (c *Coordinator) StrictMember(ctx context.Context, deadline time.Time) (_ strict.Member, cancel func()) {
	return c.strictMember(ctx, deadline, 0)
}

func (c *Coordinator) strictMember(
	ctx context.Context, deadline time.Time, slack time.Duration,
) (_ *transactionHost, cancel func()) {
	steps, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	return &transactionHost{c: c, caller: ctx, steps: steps, deadline: deadline, slack: slack}, cancel
}

type transactionHost struct {
	c             *Coordinator
	caller, steps context.Context
	deadline      time.Time
	// slack is added to the time after which an owner counts as slow (the read_after setting). It
	// allows for large values in the request, which delay the liveness pings on the same network
	// link.
	slack time.Duration
	// primary is the transaction's primary key, which names it in traces.
	primary replica.Key
}

func (m *transactionHost) Now() time.Time { return clock.Now() }

func (m *transactionHost) TimeReached() time.Time { return m.c.time.Now().Earliest }

func (m *transactionHost) Random() uint64 { return rand.Uint64() }

func (m *transactionHost) Pause(d time.Duration) bool {
	return time.Until(m.deadline) > d && m.caller.Err() == nil && (d == 0 || clock.Sleep(m.caller, d))
}

func (m *transactionHost) AwaitKeys(keys []replica.Key) (end func(), isInTime bool) {
	end, isInTime = m.c.lockQueues.AwaitAlone(keys, strict.StartBy(m.Now(), m.deadline))
	return end, isInTime && !m.HasLeft()
}

func (m *transactionHost) Queues() (writers, readers strict.Queue) {
	return &m.c.lockQueues, &m.c.snapshotQueues
}

func (m *transactionHost) Deadline() time.Time { return m.deadline }

func (m *transactionHost) HasLeft() bool { return m.caller.Err() != nil }

func (m *transactionHost) Detached(deadline time.Time) (_ strict.Member, cancel func()) {
	return m.c.StrictMember(context.WithoutCancel(m.caller), deadline)
}

func (m *transactionHost) CountShared(transactions int) {
	m.c.metrics.SharedTransactionReads.Add(int64(transactions))
}

func (m *transactionHost) Write(writes []replica.Write) []quorum.Result {
	results := runConcurrently(len(writes), func(i int, done func(quorum.Result, error)) {
		w := writes[i]
		w.Options.Timeout = m.timeout()
		m.begin(m.steps, w, done)
	})
	for _, r := range results {
		isBlocked := r.Step != nil && r.Step.Outcome == replica.OutcomeBlocked
		isLocked := r.Err != nil && replica.ReasonOf(r.Err) == replica.ReasonKeyLocked
		if isBlocked || isLocked {
			m.c.metrics.LockWaits.Inc()
		}
	}
	return results
}

// postWithin is the timeout of a fire-and-forget write.
const postWithin = 5 * time.Second

func (m *transactionHost) Post(writes []replica.Write) {
	for _, w := range writes {
		m.post(w, func() {})
	}
}

func (m *transactionHost) Repeat(w replica.Write, pause time.Duration) (stop func()) {
	return schedule.Repeat(pause, func(done func()) { m.post(w, done) })
}

func (m *transactionHost) post(w replica.Write, done func()) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(m.caller), postWithin)
	m.begin(ctx, w, func(quorum.Result, error) {
		cancel()
		done()
	})
}

func (m *transactionHost) begin(ctx context.Context, w replica.Write, done func(quorum.Result, error)) {
	v, err := m.c.view(ctx, w.Key, w.Options)
	if err != nil {
		done(quorum.Result{}, err)
		return
	}
	v.ReadAfter += m.slack
	m.c.launchWrite(ctx, v, w, false, done)
}

func (m *transactionHost) Read(keys []replica.Key, bytesMax int) []quorum.Result {
	reads := make([]*strictRead, 0, len(keys))
	return runConcurrently(len(keys), func(i int, done func(quorum.Result, error)) {
		g := replica.Get{Key: keys[i], Options: replica.Options{Timeout: m.timeout()}}
		if r, ok := newStrictRead(m.steps, m.c.node.State(), &g, done); ok {
			r.readBytesMax = cmp.Or(bytesMax, largeReadBytes)
			r.showsLocks = true
			reads = append(reads, r)
		} else {
			m.c.beginUnbatchedGet(m.steps, g, done)
		}
		if i == len(keys)-1 {
			m.c.beginTogether(reads, nil)
		}
	})
}

// timeout returns the time until the deadline. It never returns 0, which would select the default
// timeout.
func (m *transactionHost) timeout() time.Duration {
	return max(time.Until(m.deadline), time.Nanosecond)
}

// runConcurrently runs n requests concurrently, and returns their results. Errors are returned in
// Result.Err.
func runConcurrently(n int, begin func(i int, done func(quorum.Result, error))) []quorum.Result {
	results := make([]quorum.Result, n)
	var running sync.WaitGroup
	running.Add(n)
	for i := range n {
		begin(i, func(r quorum.Result, err error) {
			results[i] = r
			if err != nil {
				results[i] = quorum.Result{Err: replica.AsError(err)}
			}
			running.Done()
		})
	}
	running.Wait()
	return results
}
