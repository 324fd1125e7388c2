package coord

import (
	"context"
	"errors"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/lockrecord"
)

// Detach ends the renewals of a lease, and leaves the lock taken. It returns the token, with which
// any process can call [Lock.Renew] and [Lock.Release]. The lease's context ends with
// [ErrReleased], and [Lease.Until] says for how long the holder may still rely on the lock. If the
// lease had ended before, the error is that of [Lease.Err].
func (l *Lease) Detach() (token uint64, err error) {
	if err := l.Err(); err != nil {
		return 0, err
	}
	l.cancel(ErrReleased)
	<-l.renewed
	if err := l.Err(); errors.Is(err, ErrLost) {
		return 0, err
	}
	return l.token, nil
}

// Renew resets the lock to expire one TTL from now, even if that is sooner than before. The holder
// may rely on the lock for four fifths of the TTL, counted from the call. If the given token does
// not hold the lock, the error is [ErrLost]. Renew is for holders that have called [Lease.Detach]:
// a [Lease] renews itself.
func (l *Lock) Renew(ctx context.Context, token uint64) error {
	return retryBounded(ctx, func(ctx context.Context) error {
		s, err := l.heldWith(ctx, token)
		if err == nil {
			_, err = l.key.replace(ctx, s, s.value, leaseOf(s).Metadata(), client.WithTTL(l.ttl))
		}
		return err
	})
}

// Release frees the lock if the given token holds it. Otherwise it changes nothing, and the error is [ErrLost].
func (l *Lock) Release(ctx context.Context, token uint64) error {
	mayBeReleased := false
	return retryBounded(ctx, func(ctx context.Context) error {
		s, err := l.heldWith(ctx, token)
		if errors.Is(err, ErrLost) && mayBeReleased {
			return nil
		}
		if err == nil {
			err = l.key.remove(ctx, s)
			mayBeReleased = mayBeReleased || mayBeApplied(err)
		}
		return err
	})
}

// heldWith reads the lock, and returns [ErrLost] unless the given token holds it.
func (l *Lock) heldWith(ctx context.Context, token uint64) (keyState, error) {
	s, err := l.key.read(ctx, asHolder)
	if err != nil {
		return keyState{}, err
	}
	return s, lockOf(s).CheckHeldBy(lockrecord.Lease{ID: leaseOf(s).ID, Token: token})
}
