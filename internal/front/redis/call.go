package redis

import (
	"errors"
	"math/rand/v2"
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
)

// A sessionCall holds commands that go to the session as one atomic request. Its replies count
// toward the connection's memory share until they are taken.
type sessionCall struct {
	request.RedisCall
	conn    *conn
	keysets []string
	writes  bool
	// isRetry is set if the call is being repeated after the connection freed all the memory it could.
	// Its replies may then exceed the connection's fair share of memory.
	isRetry bool
	err     error
}

func (c *conn) newCall(f keyAccess) *sessionCall {
	return &sessionCall{
		RedisCall: request.RedisCall{DB: c.profile.db, Connection: c, HasHungUp: c.hasHungUp},
		conn:      c,
		keysets:   f.keysets,
		writes:    f.writes,
	}
}

// Ready implements request.Receiver.
func (*sessionCall) Ready() error { return nil }

// Done implements request.Receiver. It drops the replies of a read that don't fit into memory,
// because the read can be repeated.
func (one *sessionCall) Done(o request.Outcome) {
	defer one.conn.batch.running.Done()
	one.err = o.Err
	switch {
	case one.err != nil:
	case one.writes, one.isRetry && one.conn.share.mayOverdraw(sizeOf(one.Replies)):
		one.conn.share.force(sizeOf(one.Replies))
	case !one.conn.share.take(sizeOf(one.Replies)):
		one.Replies, one.err = nil, errBuffersFull
	}
}

// take returns count replies starting at index first, and releases their memory.
func (one *sessionCall) take(first, count int) []resp.Reply {
	replies := one.Replies[first : first+count]
	one.conn.share.release(sizeOf(replies))
	return replies
}

func sizeOf(replies []resp.Reply) (bytes int) {
	for _, r := range replies {
		bytes += r.Size()
	}
	return bytes
}

// run executes calls concurrently, and waits for them all.
func (c *conn) run(calls ...*sessionCall) {
	left, began := calls, clock.Now()
	c.retryWhileBusy(func(waited time.Duration) bool {
		for _, one := range left {
			one.Queued = waited
		}
		left = c.try(left)
		return len(left) > 0
	})
	for _, one := range calls {
		if one.err != nil {
			c.batch.hasStalled = c.batch.hasStalled || one.hasTimedOut(time.Since(began))
			c.recordFailure(one)
		}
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

// try makes one attempt at each call, and returns the calls that should be retried.
func (c *conn) try(calls []*sessionCall) (refused []*sessionCall) {
	c.batch.running.Add(len(calls))
	for _, one := range calls {
		if err := c.pipeline.BeginRedis(&one.RedisCall, request.Arrival{}, one); err != nil {
			one.Done(request.Outcome{Err: err})
		}
	}
	c.pipeline.Flush()
	c.batch.running.Wait()
	for _, one := range calls {
		if isBusy(one.err) && !one.Flushes() { // don't retry flushes: each attempt adds a record to the audit log
			refused = append(refused, one)
		}
	}
	return refused
}

// isBusy reports whether err refuses a call only because of the current load.
func isBusy(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	if !ok || e.Kind != replica.KindOverloaded {
		return false
	}
	return e.RetryAfter > 0 && !e.MaybeApplied && replica.ReasonOf(e) != replica.ReasonDiskFull
}

// hasTimedOut reports whether the call, which has failed after the given time, has waited for others in vain.
func (one *sessionCall) hasTimedOut(took time.Duration) bool {
	isOutage := request.Detail(one.err).MaybeApplied || request.IsRedisUnavailable(one.err) && !isBusy(one.err)
	return isOutage && took+one.Delayed >= stalledAfter
}

func (c *conn) recordFailure(one *sessionCall) {
	if request.Detail(one.err).MaybeApplied {
		if c.batch.doubted == nil {
			c.batch.doubted = make(map[string]bool)
		}
		for _, keyset := range one.keysets {
			c.batch.doubted[keyset] = true
		}
		if len(c.batch.doubted) > doubtedMax {
			c.end()
		}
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

// replyTo returns the reply for s once its pipeline batch, which began at the given time, has run. If s
// may have failed only because of other commands in the batch, replyTo first retries it alone.
func (c *conn) replyTo(s replySlot, began time.Time) resp.Reply {
	if s.call == nil {
		return s.reply
	}
	for s.maySucceedAlone() && !s.call.isRetry {
		if refusal, ok := c.batch.refusalFor(keyAccess{keysets: s.call.keysets}); ok {
			return refusal
		}
		s.call = c.runAlone(s, began)
		s.first = 0
	}
	switch {
	case s.call.err != nil:
		return c.failure(s.call.err)
	case s.isExec:
		return resp.Array(s.call.take(s.first, len(s.commands))...)
	}
	return s.call.take(s.first, 1)[0]
}

// runAlone repeats the commands of s in a call of their own, and returns that call.
func (c *conn) runAlone(s replySlot, began time.Time) *sessionCall {
	one := c.newCall(keyAccess{keysets: s.call.keysets, writes: s.call.writes})
	one.Commands = s.commands
	one.isRetry = errors.Is(s.call.err, errBuffersFull)
	c.out.flush() // a rate may make the call wait, so the client gets the earlier replies now
	if one.isRetry || !c.share.take(0) {
		c.out.drain()
	}
	if s.call.IsJoined && s.first == 0 { // the client has been waiting for this reply all along
		one.Delayed = time.Since(began)
	}
	c.run(one)
	return one
}

// maySucceedAlone reports whether the commands of s are worth retrying by themselves: their call
// failed without effect, possibly because of other commands in the pipeline.
func (s replySlot) maySucceedAlone() bool {
	err := s.call.err
	if err == nil || errors.Is(err, errBuffersFull) {
		return err != nil
	}
	detail := request.Detail(err)
	isDiskFull := replica.ReasonOf(err) == replica.ReasonDiskFull // deletions are still allowed
	mayBeOthersFault := detail.Lasting || detail.TooLarge || replica.KindOf(err) == replica.KindInvalid || isDiskFull
	if s.call.IsJoined { // a key that s does not need may be locked, or lack a majority
		mayBeOthersFault = true
	}
	return len(s.commands) < len(s.call.Commands) && !detail.MaybeApplied && mayBeOthersFault
}
