package request

import (
	"context"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/store"
)

// A RedisWaiter notifies a connection when to retry a blocking command. It does not pop anything
// itself: each retry is a separate call.
type RedisWaiter = store.Waiter

// AwaitRedis returns a waiter for the blocking command of a call, if the caller has the grants for
// that call. The waiter holds no admission permit. The arguments are those of
// store.Store.NewWaiter.
func (s Session) AwaitRedis(
	ctx context.Context, r *RedisCall, wants []command.WaitCondition, wake func(),
) (*RedisWaiter, error) {
	c := callPool.Get().(*call)
	defer c.recycle()
	s.setUp(ctx, c, redisOperationOf(r), r)
	if err := c.checkAllowed(); err != nil {
		return nil, err
	}
	keys, err := s.core.redis()
	if err != nil {
		return nil, err
	}
	return keys.NewWaiter(wants, wake), nil
}
