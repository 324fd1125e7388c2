package redis

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

const (
	// busyFor is how long a call is retried while the member is overloaded. It is well below the timeouts of clients.
	busyFor = 2 * time.Second
	// busyPauseMin is the minimum backoff before a call is retried on an overloaded member. The backoff
	// grows with the time already waited.
	busyPauseMin = 20 * time.Millisecond
	// stalledAfter is how long a failed call must have taken to end its pipeline. A second wait of that
	// length would reach the timeout of go-redis, which then sends the whole pipeline again.
	stalledAfter = 1500 * time.Millisecond
	// retryDelayMax is the most time that commands lose to a joined call which has failed.
	retryDelayMax = time.Second
)

// A sessionCall holds commands that go to the session as one atomic request. Its replies count
// toward the connection's memory share until they are taken.
type sessionCall struct {
	request.RedisCall
	conn   *conn
	writes bool
	// isRetry is set if the call is being repeated after the connection freed all the memory it could.
	// Its replies may then exceed the connection's fair share of memory.
	isRetry bool
	running sync.WaitGroup
	// err and took describe the call after it has run.
	err  error
	took time.Duration
}

func (c *conn) newCall(writes bool) *sessionCall {
	return &sessionCall{
		RedisCall: request.RedisCall{DB: c.profile.db, HasHungUp: c.hasHungUp},
		conn:      c,
		writes:    writes,
	}
}

// Ready implements request.Receiver.
func (*sessionCall) Ready() error { return nil }

// Done implements request.Receiver. It drops the replies of a read that don't fit into memory,
// because the read can be repeated.
func (one *sessionCall) Done(o request.Outcome) {
	defer one.running.Done()
	one.err = o.Err
	switch {
	case one.err != nil:
	case one.writes, one.isRetry && one.conn.share.mayOverdraw(sizeOf(one.Replies)):
		one.conn.share.force(sizeOf(one.Replies))
	case !one.conn.share.take(sizeOf(one.Replies)):
		one.Replies, one.err = nil, errBuffersFull
	}
}

// take removes the next count replies from the call, and releases their memory.
func (one *sessionCall) take(count int) []resp.Reply {
	replies := one.Replies[:count]
	one.Replies = one.Replies[count:]
	one.conn.share.release(sizeOf(replies))
	return replies
}

func sizeOf(replies []resp.Reply) (bytes int) {
	for _, r := range replies {
		bytes += r.Size()
	}
	return bytes
}

// run executes a call, and waits for it.
func (c *conn) run(one *sessionCall) {
	began := clock.Now()
	c.retryWhileBusy(func(waited time.Duration) bool {
		one.Queued = waited
		c.try(one)
		return isBusy(one.err) && !one.Flushes() // don't retry flushes: each attempt adds a record to the audit log
	})
	if one.err == nil {
		return
	}
	one.took = time.Since(began)
	c.recordFailure(one)
	if one.hasTimedOut() {
		c.breakPipeline(afterStall)
	}
}

// retryWhileBusy repeats an attempt that is refused for overload, because Redis clients expect
// backpressure, and would pass a refusal on to their program.
func (c *conn) retryWhileBusy(attempt func(waited time.Duration) (isRefused bool)) {
	began := clock.Now()
	var waited time.Duration
	for attempt(waited) && waited < busyFor && !c.isEnding.Load() {
		c.out.flush() // the earlier replies need not wait
		clock.Sleep(c.server.ctx, min(busyPause(waited), busyFor-waited))
		waited = time.Since(began)
	}
}

func busyPause(waited time.Duration) time.Duration {
	return busyPauseMin + rand.N(busyPauseMin+waited/4)
}

// try makes one attempt at a call.
func (c *conn) try(one *sessionCall) {
	one.running.Add(1)
	if err := c.pipeline.BeginRedis(&one.RedisCall, request.Arrival{}, one); err != nil {
		one.Done(request.Outcome{Err: err})
	}
	c.pipeline.Flush()
	one.running.Wait()
}

// isBusy reports whether err refuses a call only because of the current load.
func isBusy(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	if !ok || e.Kind != replica.KindOverloaded {
		return false
	}
	return e.RetryAfter > 0 && !e.MaybeApplied && replica.ReasonOf(e) != replica.ReasonDiskFull
}

// hasTimedOut reports whether the call, which has failed, has waited for others in vain.
func (one *sessionCall) hasTimedOut() bool {
	isOutage := request.Detail(one.err).MaybeApplied || request.IsRedisUnavailable(one.err) && !isBusy(one.err)
	return isOutage && one.took+one.Delayed >= stalledAfter
}

func (c *conn) recordFailure(one *sessionCall) {
	if request.Detail(one.err).MaybeApplied {
		c.breakPipeline(afterDoubt)
	}
	// If this member is not ready, close the connection: Sentinel clients look for another member only
	// after a disconnect.
	if config := &c.server.config; config.Sentinels != nil && config.Ready() != nil {
		c.end()
	}
}

// failure returns the reply to a command whose last attempt has failed, and counts it if it is a refusal.
func (c *conn) failure(err error) resp.Reply {
	c.session.CountRedisFailure(err)
	return request.RedisFailure(err)
}

// delayOfRetries returns the Delayed of the calls that repeat the requests of this one. The client has been
// waiting for their replies all along.
func (one *sessionCall) delayOfRetries() time.Duration {
	return min(one.Delayed+one.took, retryDelayMax)
}

// maySucceedAlone reports whether the requests of a call are worth repeating by themselves: the call has
// had no effect, possibly because of other commands in the pipeline.
func (one *sessionCall) maySucceedAlone() bool {
	err := one.err
	if err == nil {
		return one.IsAborted
	}
	if errors.Is(err, errBuffersFull) {
		return !one.isRetry
	}
	detail := request.Detail(err)
	isDiskFull := replica.ReasonOf(err) == replica.ReasonDiskFull // deletions are still allowed
	mayBeOthersFault := detail.Lasting || detail.TooLarge || replica.KindOf(err) == replica.KindInvalid || isDiskFull
	if one.IsJoined { // a key that only some requests need may be locked, or lack a majority
		mayBeOthersFault = true
	}
	return one.IsDivisible && !detail.MaybeApplied && mayBeOthersFault
}
