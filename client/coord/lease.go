package coord

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/lockrecord"
)

var (
	// ErrLost means that a lease has ended before its holder released it. Another process may have the lock.
	ErrLost = lockrecord.ErrLost
	// ErrReleased means that a lease has ended because its holder released it.
	ErrReleased = errors.New("the lease was released")
)

// Lease is the right to hold a lock. A goroutine renews it every quarter of the TTL. The holder has to call
// [Lease.Unlock], and has to stop its work when [Lease.Done] is closed. Goroutines may share a Lease.
type Lease struct {
	lock      *Lock
	candidate *lockCandidate
	token     uint64

	ctx    context.Context
	cancel context.CancelCauseFunc
	// renewed is closed when the renewing goroutine has returned. Until then, only that goroutine
	// uses the field l.written.
	renewed chan struct{}

	// unlocking is a semaphore that is held while Unlock runs. Once l.renewed is closed, it guards
	// l.written and l.mayBeReleased.
	unlocking chan struct{}
	// written is the lock's state after the last write of this lease. It is zero if the key has to be read first.
	written keyState
	// mayBeReleased is true if a deletion by this lease was applied, or may have been.
	mayBeReleased bool

	mu struct {
		sync.Mutex
		// ends is the time at which the lease expires unless it is renewed. The timer fires at that time.
		ends  time.Time
		timer *time.Timer
		// failure is the error of the last renewal attempt, or nil if it succeeded.
		failure error
	}
}

// startLease creates the lease for a lock that c has just acquired, and starts renewing it. The
// arguments s and sent are the result and the send time of the write that acquired the lock.
func startLease(ctx context.Context, c *lockCandidate, s keyState, sent time.Time) *Lease {
	l := &Lease{
		lock:      c.lock,
		candidate: c,
		token:     s.version,
		written:   s,
		renewed:   make(chan struct{}),
		unlocking: make(chan struct{}, 1),
	}
	l.ctx, l.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	l.mu.Lock()
	l.mu.ends = sent.Add(l.validFor())
	l.mu.timer = time.AfterFunc(time.Until(l.mu.ends), func() { _ = l.Err() })
	l.mu.Unlock()
	go l.keepRenewing(sent)
	return l
}

// validFor returns how long the lease lasts, counted from the time at which the write that acquired
// or renewed it was sent.
func (l *Lease) validFor() time.Duration { return lockrecord.Trusted(l.lock.ttl) }

// record returns this lease as it is stored in the lock's key.
func (l *Lease) record() lockrecord.Lease {
	return lockrecord.Lease{ID: l.candidate.id, Token: l.token}
}

// Token returns the fencing token. It is higher than the token of every earlier holder of the lock,
// and below 2^63. It does not change when the lease is renewed.
func (l *Lease) Token() uint64 { return l.token }

// Context returns a context that ends with the lease. If renewals fail, it ends a fifth of the TTL
// before the lease can expire at the members. Its cause is what [Lease.Err] returns.
func (l *Lease) Context() context.Context { return l.ctx }

// Done returns a channel that is closed when [Lease.Context] ends.
func (l *Lease) Done() <-chan struct{} { return l.ctx.Done() }

// Until returns the time at which the lease will end, unless it is renewed or released first. As a
// safety margin, that is a fifth of the TTL before the members can let the lock expire.
func (l *Lease) Until() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.ends
}

// Err returns nil while the lease lasts, and then [ErrLost] or [ErrReleased]. It reads the clock,
// so it is right even just after the process was paused, when Done may not be closed yet.
func (l *Lease) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.errLocked()
}

func (l *Lease) errLocked() error {
	if l.ctx.Err() == nil && !time.Now().Before(l.mu.ends) {
		err := fmt.Errorf("%w: no renewal succeeded for %v", ErrLost, l.validFor())
		if l.mu.failure != nil {
			err = fmt.Errorf("%w: %w", err, l.mu.failure)
		}
		l.cancel(err)
	}
	return context.Cause(l.ctx)
}

// keepRenewing renews the lease until it ends. The argument is the send time of the write that acquired the lock.
func (l *Lease) keepRenewing(sent time.Time) {
	defer close(l.renewed)
	defer l.mu.timer.Stop()
	for clock.Sleep(l.ctx, time.Until(sent.Add(l.lock.ttl/4))) && l.Err() == nil {
		err := retry(l.ctx, l.lock.attemptTimeout(), func(ctx context.Context) error {
			sent = time.Now()
			err := l.renew(ctx)
			l.recordRenewal(sent, err)
			return err
		})
		if err != nil && !errors.Is(err, ErrLost) {
			err = fmt.Errorf("%w: %w", ErrLost, err)
		}
		if err != nil {
			l.cancel(err)
		}
	}
}

// recordRenewal records the outcome of a renewal that was sent at the given time. It never revives a
// lease that has ended.
func (l *Lease) recordRenewal(sent time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.failure = err
	if l.errLocked() == nil && err == nil {
		l.mu.ends = sent.Add(l.validFor())
		l.mu.timer.Reset(time.Until(l.mu.ends))
	}
}

// renew writes the lock again, with a new expiry.
func (l *Lease) renew(ctx context.Context) error {
	s, err := l.takeState(ctx)
	if err != nil {
		return err
	}
	l.written, err = l.lock.key.replace(ctx, s, s.value, l.record().Metadata(), client.WithTTL(l.lock.ttl))
	return err
}

// takeState returns the state of the lock's key, for use as the condition of the next write. After
// a write has failed, takeState reads the key, because that write may have been applied. It returns
// ErrLost if the key no longer belongs to this lease.
func (l *Lease) takeState(ctx context.Context) (keyState, error) {
	s := l.written
	l.written = keyState{}
	if s.exists() {
		return s, nil
	}
	s, err := l.lock.key.read(ctx, asHolder)
	if err != nil {
		return keyState{}, err
	}
	return s, lockOf(s).CheckHeldBy(l.record())
}

// Unlock ends the lease, and then frees the lock. It never frees the lock of another holder. It
// returns [ErrLost] if the lease had ended before: the work under the lock may then have overlapped
// with that of another holder.
//
// After any other error, the lock is freed when its TTL is over. You may also call Unlock again.
func (l *Lease) Unlock(ctx context.Context) error {
	_ = l.Err() // a lease that has run out counts as lost
	l.cancel(ErrReleased)
	<-l.renewed
	ctx, cancel := bounded(ctx)
	defer cancel()
	if lost := l.Err(); errors.Is(lost, ErrLost) {
		ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
		defer cancel()
		_ = l.release(ctx) // the lock is about to expire anyway
		return lost
	}
	return l.release(ctx)
}

// mayHaveExpired reports whether the lease's deadline has passed. This matters if Unlock finds that
// the lock is no longer held. Before the deadline, somebody must have deleted the key. After the
// deadline, the key may just have expired while Unlock was retrying.
func (l *Lease) mayHaveExpired() bool { return !time.Now().Before(l.Until()) }

// release deletes the lock's key if it still belongs to this lease.
func (l *Lease) release(ctx context.Context) error {
	select {
	case l.unlocking <- struct{}{}:
		defer func() { <-l.unlocking }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return retry(ctx, attemptTimeout, func(ctx context.Context) error {
		s, err := l.takeState(ctx)
		if errors.Is(err, ErrLost) && (l.mayBeReleased || l.mayHaveExpired()) {
			return nil
		}
		if err == nil {
			err = l.lock.key.remove(ctx, s)
			l.mayBeReleased = l.mayBeReleased || err == nil || mayBeApplied(err)
		}
		return err
	})
}
