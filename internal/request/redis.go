package request

import (
	"context"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/replica"
)

type (
	// A RedisCall holds commands that take effect atomically. After the call has run, it also holds
	// their replies. Concurrent calls take effect in any order.
	RedisCall = store.Call
	// A RedisWatch is the state of a key at the time of WATCH.
	RedisWatch = keyset.WatchedKey
)

// RedisKeysetOf returns the name of the keyset of the given Redis key. Two keys in a database
// are stored together if and only if their keyset names are equal.
func RedisKeysetOf(key command.Key) string { return keyset.TagOf(key) }

// WithRedis returns a copy of c that executes Redis commands on the store that open() returns.
// While open() fails, the commands fail with its error.
func (c Core) WithRedis(open func() (*store.Store, error)) *Core {
	c.redis = open
	c.records = c.records.WithRedis(open)
	return &c
}

func noRedis() (*store.Store, error) {
	return nil, replica.Errorf(replica.KindUnavailable, "Redis commands are not enabled on this member")
}

// DoRedis is Do for Redis commands.
func (s Session) DoRedis(ctx context.Context, r *RedisCall) error {
	_, err := s.newCall(ctx, redisOperationOf(r), r).do()
	return err
}

// BeginRedis is Begin for Redis commands. The outcome has no answer: the replies are in r.
// A refusal is not counted: see Session.CountRedisFailure.
func (p *Pipeline) BeginRedis(r *RedisCall, a Arrival, to Receiver) error {
	return p.begin(redisOperationOf(r), r, a, to)
}

// Redis commands map to several operations, because admission control treats reads, writes and
// listings differently. A flush is also written to the audit log.
var (
	redisRead         = redisOperation(reads)
	redisWrite        = redisOperation(writes)
	redisListing      = scanning(redisOperation(paged))
	redisListingWrite = scanning(redisOperation(writes))
	redisFlush        = audited("Redis.Flush", redisOperation(paged))
)

func redisOperationOf(r *RedisCall) *operation {
	switch needs := r.Needs(); {
	case r.Flushes():
		return redisFlush
	case needs&command.WriteRight != 0 && needs&command.ListRight != 0:
		return redisListingWrite
	case needs&command.WriteRight != 0:
		return redisWrite
	case needs&command.ListRight != 0:
		return redisListing
	}
	return redisRead
}

func redisOperation(admittedAs admissionClass) *operation {
	return operationSpec[*RedisCall, proto.Message]{
		ruledBy:       ringdv1.Redis_Execute_FullMethodName,
		on:            redisRangeOf,
		class:         admittedAs,
		accesses:      redisAccesses,
		reservesBytes: admittedAs != reads,
		run:           (*Core).runRedis,
		begin:         (*Core).beginRedis,
	}.operation()
}

// scanning makes op pay for the keys that it goes through, and returns op.
func scanning(op *operation) *operation {
	op.scan = pacing.Whole
	return op
}

// audited makes op appear in the audit log under the given name, and returns op.
func audited(name string, op *operation) *operation {
	op.Name = name
	op.Rule.Rule = &ringdv1.Rule{Action: op.Action, On: op.On, Audit: true}
	return op
}

func (c *Core) beginRedis(in *call, r *RedisCall) bool {
	s, err := c.redis()
	if err != nil {
		return false
	}
	caller := &redisCaller{core: c, ctx: in.ctx}
	s.Begin(in.ctx, r, caller, func(err error) {
		if caller.published.IsEmpty() {
			in.endRedis(err)
			return
		}
		c.workers.Do(workpool.JobFunc(func() {
			in.releasePermit() // the wait is no load
			caller.published.Wait()
			in.endRedis(err)
		}))
	})
	return true
}

func (c *call) endRedis(err error) {
	c.end(nil, err)
	c.recycle()
}

func (c *Core) runRedis(ctx context.Context, r *RedisCall) (proto.Message, error) {
	s, err := c.redis()
	if err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	caller := &redisCaller{core: c, ctx: ctx}
	s.Begin(ctx, r, caller, func(err error) { ended <- err })
	err = <-ended
	caller.published.Wait()
	return nil, err
}

// RedisFailure returns the reply to a command whose call has failed. It avoids error prefixes such
// as TRYAGAIN or LOADING, on which client libraries retry, because some of them resend their whole
// pipeline.
func RedisFailure(err error) resp.Reply {
	d := Detail(err)
	switch {
	case d.MaybeApplied:
		return resp.Error("UNKNOWN the command may have been applied: " + d.Message)
	case lacksSpace(err):
		return resp.Error("OOM " + d.Message)
	case d.Code == CodeDenied:
		return resp.Error("NOPERM " + d.Message)
	case d.Code == CodeUnauthenticated:
		return resp.Error("NOAUTH Authentication required.")
	case IsRedisUnavailable(err):
		return resp.Error("UNAVAILABLE the command was not applied: " + d.Message)
	}
	return resp.Error("ERR " + d.Message)
}

// IsRedisUnavailable reports whether a command that failed with err was not applied, and may
// succeed when members are back or less busy.
func IsRedisUnavailable(err error) bool {
	d := Detail(err)
	isOutage := d.Code == CodeUnavailable || d.Code == CodeOverloaded || d.Code == CodeUnknownOutcome
	return isOutage && !d.MaybeApplied && !lacksSpace(err)
}

func lacksSpace(err error) bool {
	reason := replica.ReasonOf(err)
	return reason == replica.ReasonDiskFull || reason == replica.ReasonQuota
}
