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
	// busyFor is how long a call is repeated while the member has too much load. It is well below the timeouts of clients.
	busyFor = 2 * time.Second
	// busyPauseMin is the shortest pause between two attempts. The pauses grow with the wait.
	busyPauseMin = 20 * time.Millisecond
)

// call has commands that go to the session as one atomic request. Its replies hold a part of the connection's share until they
// are taken.
type call struct {
	request.RedisCall
	conn   *conn
	groups []string
	writes bool
	// isRetry says that the connection has made all the room that it can, so the replies may exceed its fair share.
	isRetry bool
	err     error
}

func (c *conn) newCall(f footprint) *call {
	return &call{RedisCall: request.RedisCall{DB: c.profile.db, Connection: c}, conn: c, groups: f.groups, writes: f.writes}
}

// Ready implements request.Receiver.
func (*call) Ready() error { return nil }

// Done implements request.Receiver. It drops replies for which there is no room, if they can be read again.
func (one *call) Done(o request.Outcome) {
	defer one.conn.wave.running.Done()
	switch one.err = o.Err; {
	case one.err != nil:
	case one.writes, one.isRetry && one.conn.share.hasTurn(sizeOf(one.Replies)):
		one.conn.share.force(sizeOf(one.Replies))
	case !one.conn.share.take(sizeOf(one.Replies)):
		one.Replies, one.err = nil, errNoRoom
	}
}

// take returns so many of the replies, from an index on.
func (one *call) take(first, count int) []resp.Reply {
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

// run carries out calls side by side, and waits for them all. It repeats those that the member is too busy for, because Redis'
// clients expect to be slowed down, and would pass a refusal on to their program.
func (c *conn) run(calls ...*call) {
	began := clock.Now()
	for left, waited := c.try(calls), time.Duration(0); len(left) > 0 && waited < busyFor && !c.isEnding.Load(); left = c.try(left) {
		clock.Sleep(c.server.ctx, busyPause(waited))
		waited = time.Since(began)
	}
	for _, one := range calls {
		if one.err != nil {
			c.noteFailure(one)
		}
	}
}

func busyPause(waited time.Duration) time.Duration {
	return busyPauseMin + rand.N(busyPauseMin+waited/4)
}

// try makes one attempt at each call, and returns those that are worth another.
func (c *conn) try(calls []*call) (refused []*call) {
	c.wave.running.Add(len(calls))
	for _, one := range calls {
		if err := c.group.BeginRedis(&one.RedisCall, request.Arrival{}, one); err != nil {
			one.Done(request.Outcome{Err: err})
		}
	}
	c.group.Flush()
	c.wave.running.Wait()
	for _, one := range calls {
		if isBusy(one.err) && !one.Flushes() { // each attempt to flush is a line of the audit log
			refused = append(refused, one)
		}
	}
	return refused
}

// isBusy reports whether err refuses a call only because of the present load.
func isBusy(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	return ok && e.Kind == replica.KindOverloaded && e.RetryAfter > 0 && !e.MaybeApplied && replica.ReasonOf(e) != replica.ReasonDiskFull
}

func (c *conn) noteFailure(one *call) {
	if request.Detail(one.err).MaybeApplied {
		if c.wave.doubted == nil {
			c.wave.doubted = make(map[string]bool)
		}
		for _, group := range one.groups {
			c.wave.doubted[group] = true
		}
		if len(c.wave.doubted) > doubtedMax {
			c.end()
		}
	}
	// A client asks Sentinel for another member only after it has lost its connection.
	if config := &c.server.config; config.Sentinels != nil && config.Ready() != nil {
		c.end()
	}
}

// replyTo returns the reply of a slot whose wave has run.
func (c *conn) replyTo(s slot) resp.Reply {
	if s.call == nil {
		return s.reply
	}
	if s.maySucceedAlone() {
		touched := footprint{groups: s.call.groups, writes: s.call.writes}
		if c.wave.doubts(touched) {
			return afterDoubt
		}
		if !touched.writes || !c.share.take(0) {
			c.out.drain()
		}
		s.call, s.first = c.newCall(touched), 0
		s.call.Commands, s.call.isRetry = s.commands, true
		c.run(s.call)
	}
	switch {
	case s.call.err != nil:
		return request.RedisFailure(s.call.err)
	case s.isExec:
		return resp.Array(s.call.take(s.first, len(s.commands))...)
	}
	return s.call.take(s.first, 1)[0]
}

// maySucceedAlone reports whether the slot's call has failed without effect, and perhaps only because of other commands.
func (s slot) maySucceedAlone() bool {
	err := s.call.err
	if err == nil || errors.Is(err, errNoRoom) {
		return err != nil
	}
	detail := request.Detail(err)
	return len(s.commands) < len(s.call.Commands) && !detail.MaybeApplied &&
		(detail.Lasting || detail.TooLarge || replica.KindOf(err) == replica.KindInvalid)
}
