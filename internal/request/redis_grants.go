package request

import (
	"context"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/request/checks"
)

func databaseRange(db int) account.Range {
	return checks.BucketRange(state.RedisType, redisdb.Bucket(db))
}

// redisRangeOf returns the buckets for which r needs read access. They also appear in the audit
// log.
func redisRangeOf(r *RedisCall) account.Range {
	if r.FlushesAll() {
		return account.Range{Type: state.RedisType}
	}
	return databaseRange(r.DB)
}

// redisAccesses lists what all of r's commands need, so that a MULTI is refused as a whole. A script's
// commands are checked as they execute. No access is listed as growing, because only a key's owner
// can tell whether a command adds data.
func redisAccesses(c *call, r *RedisCall) error {
	size := pacing.Size{Records: r.KeyCount(), Bytes: r.Bytes()}
	c.addAccess(bucketAccess{on: redisRangeOf(r), action: account.Read, size: size})
	add := func(need account.Need) { c.addAccess(bucketAccess{on: need.Range, action: need.Action}) }
	for _, further := range r.FurtherNeeds() {
		eachRedisNeed(further.DB, further.Rights, further.Channel, add)
	}
	eachRedisNeed(r.DB, r.Needs()&^(command.ReadRight|command.PublishRight), "", add)
	return nil
}

// eachRedisNeed calls visit() for each grant that the given rights stand for.
func eachRedisNeed(db int, rights command.Rights, channel string, visit func(account.Need)) {
	database := databaseRange(db)
	for _, grant := range [...]struct {
		right command.Rights
		need  account.Need
	}{
		{command.ReadRight, account.Need{Action: account.Read, Range: database}},
		{command.WriteRight, account.Need{Action: account.Write, Range: database}},
		{command.ListRight, account.Need{Action: account.List, Range: database}},
		{command.ScriptRight, account.Need{Action: account.Write, Range: account.Range{Type: account.ScriptsType}}},
		{
			command.PublishRight,
			account.Need{Action: account.Write, Range: checks.BucketRange(account.TopicsType, channel)},
		},
	} {
		if rights&grant.right != 0 {
			visit(grant.need)
		}
	}
}

// redisCaller implements store.Caller for the request that ctx belongs to.
type redisCaller struct {
	core *Core
	ctx  context.Context
	// published has the call's messages. The call ends only after its Wait.
	published PendingAcks
}

func (c *redisCaller) User() string { return checks.UserOf(c.ctx) }

func (c *redisCaller) IsAdministrator() bool {
	return CallerOf(c.ctx).May(account.Need{Action: account.Administer})
}

func (c *redisCaller) Allowed(db int, rights command.Rights, channel string) bool {
	var denial error
	eachRedisNeed(db, rights, channel, func(need account.Need) {
		if denial == nil {
			denial = CallerOf(c.ctx).Check(c.ctx, guard.Request{Action: "Redis.Execute", Need: need})
		}
	})
	return denial == nil
}

// Publish implements store.Caller. The call's writes are already committed, so a refused message is
// reported as having no receivers instead of as an error.
func (c *redisCaller) Publish(m command.Message) int {
	receivers, _ := c.core.Open(CallerOf(c.ctx)).publishPaid(c.ctx, m.Channel, m.Payload, m.Sharded, &c.published)
	return receivers
}
