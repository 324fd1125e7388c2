package store

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/schedule"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
)

// firstTryMin is the minimum time allowed for the first attempt to write a page or a script.
const firstTryMin = callWithin / 8

// A writeFunc is Member.Write or Member.WriteUncounted.
type writeFunc func(context.Context, replica.Write) (quorum.Result, error)

// tryWrite makes one attempt to write a page or a script. An ordinary write can't bypass a hung
// owner, so it is canceled as soon as the failure detector gives up on any owner of the key. The
// caller can then retry with an exactly-once write (w.Once), which costs more but can bypass it.
func (s *Store) tryWrite(ctx context.Context, write writeFunc, w replica.Write, deadline time.Time) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := clock.Now()
	stop := schedule.Repeat(liveness.CheckEvery(firstTryMin), func(done func()) {
		givesUp := s.isOverdue(clock.Now(), w.Key, deadline)
		if !givesUp && !w.Once {
			givesUp = !s.waitsForAll(w.Key, began, deadline)
		}
		if givesUp {
			cancel()
			return
		}
		done()
	})
	defer stop()
	w.Request = newRequestID()
	w.Options.Timeout = until(deadline.Add(s.grace())).Timeout
	_, err := write(ctx, w)
	if err != nil && ctx.Err() != nil {
		return errSilent
	}
	return err
}

// waitsForAll reports whether the failure detector recommends waiting longer for every owner of k.
func (s *Store) waitsForAll(k replica.Key, since, deadline time.Time) bool {
	s.checkOwners(k)
	w := liveness.OwnerWait{
		Owners:    ownersOfKey(s.member.State(), k),
		Since:     since,
		Deadline:  s.extendedIfSlow(deadline),
		ReadAfter: firstTryMin,
	}
	for _, owner := range w.Owners {
		w.For = owner
		if !s.member.KeepsWaiting(clock.Now(), w) {
			return false
		}
	}
	return true
}
