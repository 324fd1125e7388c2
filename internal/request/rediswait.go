package request

import (
	"context"

	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/store"
)

// A RedisWaiter tells a connection when to try a blocking command again. It takes nothing: each try is a call of its own.
type RedisWaiter = store.Waiter

// AwaitRedis returns a waiter for the blocking command of a call, if the caller has the grants for that call. The waiter holds no
// place in admission. The arguments are those of store.Store.NewWaiter.
func (s Session) AwaitRedis(ctx context.Context, r *RedisCall, wants []command.Want, rouse func()) (*RedisWaiter, error) {
	c := spareCalls.Get().(*call)
	defer c.recycle()
	s.setUp(ctx, c, redisOperationOf(r), r)
	if err := c.permit(); err != nil {
		return nil, err
	}
	keys, err := s.core.redis()
	if err != nil {
		return nil, err
	}
	return keys.NewWaiter(wants, rouse), nil
}
