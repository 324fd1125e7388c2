package redis

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/request"
)

const (
	// A blocking command that fails without effect is retried every retryEvery, for at most retryFor.
	// That outlasts the failover of a member. After that, the client should use another member.
	retryEvery = 250 * time.Millisecond
	retryFor   = 10 * time.Second
	// timeoutStep is the granularity to which long blocking timeouts are rounded up, as in an idle
	// Redis. Nearby timeouts then expire together, which saves CPU time: waking an idle process costs
	// more than answering a client.
	timeoutStep = 100 * time.Millisecond
	// firstTryFor is how long a command's first attempt continues after its client has half-closed the
	// connection, as "nc" does.
	firstTryFor = 100 * time.Millisecond
	// waitConditionBytes is the approximate memory cost of each key on which a client is blocked.
	waitConditionBytes = 400
)

// unblockedError is the error with which CLIENT UNBLOCK ends a wait. It holds the reply to the blocking command.
type unblockedError struct{ resp.Reply }

func (unblockedError) Error() string { return "the client was unblocked" }

// blockState is the state of a blocked connection that other goroutines may access.
type blockState struct {
	isBlocked, isWoken atomic.Bool
	// The connection holds mu during a blocking command, except while it sleeps. So the command
	// can't take an element after CLIENT UNBLOCK has succeeded.
	mu struct {
		sync.Mutex
		verdict error // nil, or an unblockedError
	}
}

// blockedCommand is a blocking command that is in progress.
type blockedCommand struct {
	*conn
	args    []string
	touched keyAccess
	// deadline is zero if there is none.
	deadline time.Time
	waiter   *request.RedisWaiter
}

// block executes a blocking command, such as BLPOP. Later commands on the connection wait until it
// finishes.
func (c *conn) block(wait command.BlockingRequest, args []string, touched keyAccess) {
	c.flushBatch()
	if c.batch.isBroken() {
		c.reply(c.batch.refusal)
		return
	}
	b := blockedCommand{conn: c, args: args, touched: touched, deadline: c.server.deadlineAfter(wait.Timeout)}
	reply, err := b.carryOut(wait)
	switch verdict, isUnblocked := errors.AsType[unblockedError](err); {
	case err == nil:
		c.reply(reply)
	case isUnblocked:
		c.reply(verdict.Reply)
	case errors.Is(err, errHungUp): // nothing was popped, so the client can safely resend the command to another member
		c.end()
	default:
		c.reply(c.failure(err))
	}
}

// deadlineAfter returns when a wait that begins now ends, or zero for a timeout of 0.
func (s *Server) deadlineAfter(timeout time.Duration) time.Time {
	if timeout == 0 {
		return time.Time{}
	}
	end := clock.Now().Sub(s.began) + timeout
	if timeout >= 5*timeoutStep {
		end = end.Truncate(timeoutStep) + timeoutStep
	}
	return s.began.Add(end)
}

func (b *blockedCommand) carryOut(wait command.BlockingRequest) (_ resp.Reply, err error) {
	b.blockState.mu.Lock()
	defer b.finish()
	if err = b.in.reserve(len(wait.Wants) * waitConditionBytes); err == nil && len(wait.Questions) > 0 {
		wait, err = b.pin(wait)
	}
	if err != nil {
		return resp.Reply{}, err
	}
	asked := request.RedisCall{DB: b.profile.db, Commands: [][]string{b.args}}
	b.waiter, err = b.session.AwaitRedis(b.server.ctx, &asked, wait.Wants, b.wake)
	if err != nil {
		return resp.Reply{}, err
	}
	for mustTry := !b.waiter.MaySleepAtOnce(); ; mustTry = true {
		if mustTry {
			replies, err := b.runWithRetries(b.args)
			if err != nil {
				return resp.Reply{}, err
			}
			if reply := replies[0]; reply.Kind != resp.KindNull && reply.Kind != resp.KindNullArray {
				return reply, nil
			}
		}
		b.blockState.isWoken.Store(false)
		b.waiter.Sleep(mustTry)
		if err := b.sleep(b.deadline); err != nil {
			return resp.Reply{}, err
		}
		if b.endsBy(clock.Now()) && b.waiter.Leave() {
			return resp.NullArray(), nil
		}
	}
}

// pin replaces each "$" (only new entries) in a blocking stream read by the stream's current last
// id, so that all later attempts wait for entries after that same id.
func (b *blockedCommand) pin(wait command.BlockingRequest) (command.BlockingRequest, error) {
	replies, err := b.runWithRetries(wait.Questions...)
	if err != nil {
		return wait, err
	}
	b.args = wait.Pin(b.args, replies)
	pinned, _ := command.Named(b.args[0]).Wait(b.profile.db, b.args)
	return pinned, nil
}

func (b *blockedCommand) endsBy(t time.Time) bool {
	return !b.deadline.IsZero() && !t.Before(b.deadline)
}

// runWithRetries retries commands until they succeed, or fail with an error that the client should
// see. Unlike conn.run, it reads the connection during each backoff and after each lock wait, so
// that it never takes an element for a client that has hung up.
func (b *blockedCommand) runWithRetries(commands ...[]string) ([]resp.Reply, error) {
	for began, hasDrained := clock.Now(), false; ; {
		one := b.newCall(b.touched.writes)
		one.Commands = commands
		one.isRetry = hasDrained
		var ended error
		one.IsAbandoned = func() bool {
			// Reading b.in is safe here, because the connection's goroutine is blocked in b.try.
			if ended == nil && (b.blockState.isBlocked.Load() || time.Since(began) > firstTryFor) {
				ended = b.in.readAhead(clock.Now(), &b.blockState.isWoken)
			}
			return ended != nil // also give up if the buffer is full, because a hang-up would go unnoticed
		}
		b.try(one)
		if one.err == nil {
			return one.take(len(commands)), nil
		} else if ended != nil {
			return nil, ended
		}
		next := clock.Now()
		switch waited := next.Sub(began); {
		case errors.Is(one.err, errBuffersFull) && !hasDrained:
			b.out.drain()
			hasDrained = true
		case isBusy(one.err) && waited < busyFor:
			next = next.Add(busyPause(waited))
		default:
			b.recordFailure(one)
			next = next.Add(retryEvery)
			if !request.IsRedisUnavailable(one.err) || b.endsBy(next) || next.Sub(began) > retryFor {
				return nil, one.err
			}
		}
		b.leave() // leave the wait queues, so that a client blocked at another member can try
		b.blockState.isWoken.Store(false)
		if err := b.sleep(next); err != nil {
			return nil, err
		}
	}
}

// leave removes the command from the wait queues of its keys, if it has joined them.
func (b *blockedCommand) leave() {
	if b.waiter != nil {
		b.waiter.Leave()
	}
}

// sleep waits until the given time, or until the connection is woken. A zero time means no limit.
// After an error, the command must not be retried.
func (b *blockedCommand) sleep(until time.Time) error {
	if !b.blockState.isBlocked.Swap(true) {
		b.server.blocked.Add(1)
	}
	b.blockState.mu.Unlock()
	b.out.flush()
	err := b.in.readAhead(until, &b.blockState.isWoken)
	b.blockState.mu.Lock()
	if b.blockState.mu.verdict != nil {
		return b.blockState.mu.verdict
	}
	return err
}

// wake interrupts blockedCommand.sleep by expiring the socket's read deadline. That would make any
// other read fail, so it may be called only while a blocking command is in progress: by its waiter,
// or by CLIENT UNBLOCK.
func (c *conn) wake() {
	c.blockState.isWoken.Store(true)
	_ = c.raw.SetReadDeadline(clock.Now())
}

// finish cleans up after the blocking command, and unlocks blockState.mu. After it returns,
// conn.wake is no longer called.
func (b *blockedCommand) finish() {
	defer b.blockState.mu.Unlock()
	b.leave()
	b.blockState.mu.verdict = nil
	if b.blockState.isBlocked.Swap(false) {
		b.server.blocked.Add(-1)
	}
}

// unblock implements CLIENT UNBLOCK. Like CLIENT LIST, it sees only connections of the same user on
// the same port.
func (c *conn) unblock(args []string) resp.Reply {
	verdict := unblockedError{resp.NullArray()}
	if len(args) > 1 && strings.EqualFold(args[1], "error") {
		verdict.Reply = resp.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	} else if len(args) > 1 && !strings.EqualFold(args[1], "timeout") {
		return resp.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	}
	id, ok := resp.ParseInteger(args[0])
	if !ok {
		return command.ErrNotInteger.Reply()
	}
	c.server.mu.Lock()
	other := c.server.mu.conns[id]
	c.server.mu.Unlock()
	if other == nil || other.mode != c.mode {
		return resp.Integer(0)
	}
	other.blockState.mu.Lock()
	defer other.blockState.mu.Unlock()
	// Reading other.profile without its lock is safe, because a blocked connection never modifies it.
	if !other.blockState.isBlocked.Load() || other.blockState.mu.verdict != nil ||
		other.profile.user != c.profile.user {
		return resp.Integer(0)
	}
	other.blockState.mu.verdict = verdict
	other.wake()
	return resp.Integer(1)
}
