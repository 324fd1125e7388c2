package request

import (
	"context"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/redis/command"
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

// checkRedisGrants checks all permissions that r's commands need, apart from read access. They are
// checked up front, so that a MULTI is refused as a whole. A script's commands are checked as they
// execute.
func checkRedisGrants(ctx context.Context, caller Caller, r *RedisCall) error {
	for _, need := range r.FurtherNeeds() {
		if err := checkRedisRights(ctx, caller, need.DB, need.Rights, need.Channel); err != nil {
			return err
		}
	}
	return checkRedisRights(ctx, caller, r.DB, r.Needs()&^(command.ReadRight|command.PublishRight), "")
}

func checkRedisRights(ctx context.Context, caller Caller, db int, rights command.Rights, channel string) error {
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
		if rights&grant.right == 0 {
			continue
		}
		if err := caller.Check(ctx, guard.Request{Action: "Redis.Execute", Need: grant.need}); err != nil {
			return err
		}
	}
	return nil
}

// redisCaller implements store.Caller for the request that ctx belongs to.
type redisCaller struct {
	core *Core
	ctx  context.Context
}

func (c redisCaller) User() string { return checks.UserOf(c.ctx) }

func (c redisCaller) Allowed(db int, need command.Rights, channel string) bool {
	return checkRedisRights(c.ctx, CallerOf(c.ctx), db, need, channel) == nil
}

// Publish implements store.Caller. The call's writes are already committed, so a refused message is
// reported as having no receivers instead of as an error.
func (c redisCaller) Publish(m command.Message) int {
	receivers, _ := c.core.Open(CallerOf(c.ctx)).publishPaid(c.ctx, m.Channel, m.Payload, m.Sharded)
	return receivers
}
