package store

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/internal/liveness"
	"github.com/ringd/ringd/replica"
)

// firstTryMin is the least time for the first try to write a page or a script.
const firstTryMin = callWithin / 8

// firstTry returns the context for the first try to write a key. It ends when the failure detector gives up on one of the key's
// owners. If they are only slow, a second try would add to their load. The caller has to call end.
func (s *Store) firstTry(ctx context.Context, k replica.Key, deadline time.Time) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancel(ctx)
	began := clock.Now()
	stop := schedule.Repeat(liveness.CheckEvery(firstTryMin), func(done func()) {
		agreed := s.member.State()
		owners := agreed.Ring.FirstOwners(agreed.Partition(k), agreed.BucketTypes[k.Type].N)
		for _, owner := range owners {
			w := liveness.Wait{For: owner, Owners: owners, Since: began, Deadline: deadline, ReadAfter: firstTryMin}
			if !s.member.KeepsWaiting(clock.Now(), w) {
				cancel()
				return
			}
		}
		done()
	})
	return ctx, func() {
		stop()
		cancel()
	}
}
