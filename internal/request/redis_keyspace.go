package request

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/feature/redis/store"
)

// RedisTallies returns the key counts of the Redis databases. They are zero for databases that the
// caller may not read and list.
func (s Session) RedisTallies(ctx context.Context, timeout time.Duration) (allowed store.KeyCounts) {
	var listable []int
	for db := range allowed {
		mayDo := func(action account.Action) bool {
			return s.caller.May(account.Need{Action: action, Range: databaseRange(db)})
		}
		if mayDo(account.Read) && mayDo(account.List) {
			listable = append(listable, db)
		}
	}
	keys, err := s.core.redis()
	if err != nil || len(listable) == 0 {
		return allowed
	}
	all := keys.KeyCounts(OwnWork(ctx), timeout)
	for _, db := range listable {
		allowed[db] = all[db]
	}
	return allowed
}
