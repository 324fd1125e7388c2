package limits_test

import (
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/redistest"
)

func TestRedisExpiriesChangeBeyondAQuota(t *testing.T) {
	t.Parallel()
	m := membertest.StartAlone(t, func(c *member.Config) { c.Redis = "127.0.0.1:0" })
	membertest.AwaitRedisType(t, m)
	redis := redistest.Dial(t, m.Endpoints().Redis)
	redis.Talk("MSET a 1 b 2 => OK \n HSET hash f v => 1")
	for range 10 { // enough for pages
		redis.Do("RPUSH large " + strings.Repeat("x", 10_000))
	}
	redis.Send(redistest.Command("SET", "text", strings.Repeat("x", 500_000)))
	redis.Expect("OK")
	limit := &ringdv1.BucketType{Name: "redis", BytesMax: new(uint64(1))}
	admin := ringdv1.NewAdminClient(membertest.Dial(t, m, ""))
	expect.NoError(t, expect.ErrOf(admin.UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: limit})))
	awaitUsage(t, m, "redis", 1, 1<<30)
	redis.Talk(`
		EXPIRE a 1000 => 1
		PERSIST a => 1
		GETEX b EX 1000 => 2
		EXPIRE hash 1000 => 1
		EXPIRE large 1000 => 1
		MULTI => OK
		EXPIRE a 2000 => QUEUED
		EXPIRE hash 2000 => QUEUED
		EXPIRE large 2000 => QUEUED
		EXEC => [1 1 1]
		SET a 2 KEEPTTL => -OOM...
		SET a 2 EX 3000 => -OOM...
		SET a longer EX 3000 => -OOM...
		SET new "" EX 3000 => -OOM...
		EXPIRE text 1000 => 1`)
	redis.Send(redistest.Command("SET", "text", strings.Repeat("y", 500_000), "EX", "3000"))
	redis.Expect("-OOM...")
	redis.Talk(`
		MULTI => OK
		LSET large 5 ` + strings.Repeat("y", 10_000) + ` => QUEUED
		EXPIRE large 4000 => QUEUED
		EXEC => -OOM...`)
}
