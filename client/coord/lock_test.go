package coord_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/testing/wait"
)

func (s site) lock(ttl time.Duration) (*coord.Lock, *link) {
	b, l := s.dial()
	return get(coord.NewLock(s.ctx, b, "l", ttl))(s), l
}

// countWaiters returns how many waiters the queue of the lock "l" has.
func countWaiters(s site, b *client.Bucket) (n int) {
	wait.For(s, "the queue", func(ctx context.Context) error {
		o, err := b.Get(ctx, "l#waiters")
		if errors.Is(err, client.ErrNotFound) {
			return nil
		}
		value, _ := o.Value()
		n = len(strings.Fields(string(value)))
		return err
	})
	return n
}

// awaitWaiters waits until the queue of the lock "l" has n waiters.
func awaitWaiters(s site, b *client.Bucket, n int) {
	wait.For(s, "the waiters", func(context.Context) error {
		if got := countWaiters(s, b); got != n {
			return fmt.Errorf("there are %d, want %d", got, n)
		}
		return nil
	})
}

func TestLockExcludesWhenAnswersAreLost(t *testing.T) {
	s := newSite(t)
	var inside atomic.Int32
	var token atomic.Uint64
	var all sync.WaitGroup
	for range 4 {
		lock, link := s.lock(coord.DefaultTTL)
		link.loseAnswers(8)
		all.Go(func() {
			for range 5 {
				lease, err := lock.Lock(s.ctx)
				if err != nil {
					t.Error(err)
					return
				}
				equal(t, "the number of holders", inside.Add(1), 1)
				if before := token.Swap(lease.Token()); before >= lease.Token() {
					t.Errorf("token %d came after %d", lease.Token(), before)
				}
				holder, _ := lock.Holder(s.ctx)
				equal(t, "the token that others see", holder.Token, lease.Token())
				inside.Add(-1)
				is(t, lease.Unlock(s.ctx), nil)
			}
		})
	}
	all.Wait()
}

func TestTryLockFindsItsOwnWrite(t *testing.T) {
	s := newSite(t)
	lock, link := s.lock(time.Hour)
	link.set(func(request any, send func() error) error {
		if err := send(); isRead(request) || err != nil {
			return err
		}
		link.heal()
		return errBroken
	})
	lease := get(lock.TryLock(s.ctx))(t)
	is(t, errOf(lock.TryLock(s.ctx)), coord.ErrLocked)
	is(t, lease.Unlock(s.ctx), nil)
	is(t, lease.Unlock(s.ctx), nil)
	is(t, lease.Err(), coord.ErrReleased)
	is(t, errOf(lock.Holder(s.ctx)), coord.ErrNoHolder)
}

// turnWithin is how long a waiter has to take a free lock before it is skipped, and how long it tries to leave the queue.
const turnWithin = time.Second

func TestWaitersTakeTurns(t *testing.T) { newSite(t).untilUndisturbed(waitersTakeTurns) }

func waitersTakeTurns(s site) bool {
	b, _ := s.dial()
	lock, _ := s.lock(time.Hour)
	lease := get(lock.Lock(s.ctx))(s)
	type turn struct {
		waiter int
		at     time.Time
	}
	turns := make(chan turn, 4)
	wait := func(i int) {
		lease, err := lock.Lock(s.ctx)
		if turns <- (turn{i, time.Now()}); err == nil {
			err = lease.Unlock(s.ctx)
		}
		is(s, err, nil)
	}
	var all sync.WaitGroup
	for i := range 3 {
		all.Go(func() { wait(i) })
		awaitWaiters(s, b, i+1)
	}
	last := time.Now()
	is(s, lease.Unlock(s.ctx), nil)
	wait(3) // the old holder comes back at once
	all.Wait()
	var order []int
	var slow bool
	for range 4 {
		next := <-turns
		order, slow, last = append(order, next.waiter), slow || next.at.Sub(last) >= turnWithin, next.at
	}
	if slow && (!slices.IsSorted(order) || countWaiters(s, b) > 0) {
		return false
	}
	equal(s, "the order of the holders", fmt.Sprint(order), "[0 1 2 3]")
	equal(s, "the number of waiters", countWaiters(s, b), 0)
	return true
}

func TestWaitersThatLeaveOrDie(t *testing.T) { newSite(t).untilUndisturbed(waitersLeaveOrDie) }

func waitersLeaveOrDie(s site) bool {
	b, _ := s.dial()
	lock, link := s.lock(time.Hour)
	lease := get(lock.Lock(s.ctx))(s)
	for left := range 2 { // the first waiter leaves the queue, and the second can't
		other, link := s.lock(time.Hour)
		ctx, cancel := context.WithCancel(s.ctx)
		failed := make(chan error)
		go func() { failed <- errOf(other.Lock(ctx)) }()
		awaitWaiters(s, b, 1)
		if left == 1 {
			link.cut()
		}
		began := time.Now()
		cancel()
		is(s, <-failed, context.Canceled)
		if left == 0 && time.Since(began) >= turnWithin {
			is(s, lease.Unlock(s.ctx), nil)
			return false
		}
		equal(s, "the number of waiters", countWaiters(s, b), left)
	}
	is(s, lease.Unlock(s.ctx), nil)
	var acquired atomic.Pointer[time.Time] // when the last acquiring write was sent
	link.set(func(request any, send func() error) error {
		if put, _ := request.(*ringdv1.PutRequest); string(put.GetKey().GetKey()) == "l" {
			acquired.Store(new(time.Now()))
		}
		return send()
	})
	lease = get(lock.Lock(s.ctx))(s)
	slow := time.Since(*acquired.Load()) >= turnWithin
	is(s, lease.Unlock(s.ctx), nil)
	left := countWaiters(s, b)
	if slow && left > 0 {
		return false
	}
	equal(s, "the number of waiters", left, 0)
	return true
}

func TestLeaseIsRenewedAndEndsBeforeTheNextBegins(t *testing.T) {
	newSite(t).untilUndisturbed(leaseIsRenewedAndEnds)
}

func leaseIsRenewedAndEnds(s site) bool {
	const ttl = 2 * time.Second
	lock, link := s.lock(ttl)
	other, _ := s.lock(time.Hour)
	lease := get(lock.Lock(s.ctx))(s)
	var renewals atomic.Int32
	outlived := make(chan struct{})
	link.set(func(request any, send func() error) error {
		err := send()
		if !isRead(request) && renewals.Add(1) == 5 {
			// This answer is slow. The lease must count from the request all the same.
			close(outlived)
			link.cut()
			time.Sleep(ttl / 3 * 9 / 10)
		}
		return err
	})
	select {
	case <-outlived:
	case <-lease.Done():
	}
	holder, err := other.Holder(s.ctx)
	lost := lease.Err()
	if lost != nil && strings.Contains(lost.Error(), "no renewal succeeded") {
		s.Log(lost)
		is(s, lease.Unlock(s.ctx), coord.ErrLost)
		return false
	}
	is(s, lost, nil)
	equal(s, "the token after renewals", get(holder, err)(s).Token, lease.Token())
	next := get(other.Lock(s.ctx))(s)
	is(s, context.Cause(lease.Context()), coord.ErrLost)
	link.heal()
	is(s, lease.Unlock(s.ctx), coord.ErrLost)
	equal(s, "the token after the old holder's Unlock", get(other.Holder(s.ctx))(s).Token, next.Token())
	is(s, next.Unlock(s.ctx), nil)
	return true
}

func TestLeaseOutlastsALostAnswerWhileReadsAreRefused(t *testing.T) {
	newSite(t).untilUndisturbed(leaseOutlastsRefusedReads)
}

func leaseOutlastsRefusedReads(s site) bool {
	const ttl = 4 * time.Second
	lock, link := s.lock(ttl)
	lease := get(lock.Lock(s.ctx))(s)
	detail := &ringdv1.ErrorDetail{Code: int32(codes.ResourceExhausted)}
	refusal := get(status.New(codes.ResourceExhausted, "the rate is used up").WithDetails(detail))(s)
	firstWrite := sync.OnceValue(time.Now)
	link.set(func(request any, send func() error) error {
		if read, ok := request.(*ringdv1.GetRequest); ok {
			if read.RepairBlocking == nil { // like a member, refuse all reads but those of a holder
				return refusal.Err()
			}
			return send()
		}
		if err := send(); time.Since(firstWrite()) > ttl/3 { // the first renewal has timed out
			return err
		}
		return errBroken
	})
	first := lease.Until()
	wait.Until(s, "the lease is renewed or lost", func() bool { return lease.Until().After(first) || lease.Err() != nil })
	link.heal()
	return lease.Unlock(s.ctx) == nil
}

func TestLeaseOfADeletedLock(t *testing.T) { newSite(t).untilUndisturbed(leaseOfADeletedLock) }

func leaseOfADeletedLock(s site) bool {
	b, _ := s.dial()
	lock, link := s.lock(time.Hour)
	lease := get(lock.Lock(s.ctx))(s)
	s.settle(func() error { return errOf(b.Delete(s.ctx, "l")) })
	next := get(lock.TryLock(s.ctx))(s)
	// If a deletion is not plainly refused, the lease can't tell that it has not freed the lock itself.
	var sent, refused atomic.Int32
	link.set(func(request any, send func() error) error {
		if isRead(request) {
			return send()
		}
		sent.Add(1)
		err := send()
		if status.Code(err) == codes.FailedPrecondition {
			refused.Add(1)
		}
		return err
	})
	err := lease.Unlock(s.ctx)
	isPlain := sent.Load() == 1 && refused.Load() == 1
	is(s, next.Unlock(s.ctx), nil)
	if isPlain {
		is(s, err, coord.ErrLost)
	}
	return isPlain
}

func TestUnlockOfALockThatExpiresMeanwhile(t *testing.T) {
	s := newSite(t)
	lock, link := s.lock(2 * time.Second)
	other, _ := s.lock(time.Hour)
	refusal := get(status.New(codes.Unavailable, "too few owners").WithDetails(&ringdv1.ErrorDetail{Code: int32(codes.Unavailable)}))(t)
	link.set(func(request any, send func() error) error {
		if _, ok := request.(*ringdv1.DeleteRequest); ok {
			return refusal.Err()
		}
		return send()
	})
	is(t, get(lock.Lock(s.ctx))(t).Unlock(s.ctx), nil)
	is(t, get(other.TryLock(s.ctx))(t).Unlock(s.ctx), nil)
}

func TestElection(t *testing.T) {
	s := newSite(t)
	b, _ := s.dial()
	e := get(coord.NewElection(s.ctx, b, "e", time.Hour))(t)
	is(t, errOf(e.Leader(s.ctx)), coord.ErrNoHolder)
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	next, stop := iter.Pull2(e.Observe(ctx))
	defer stop()
	observed := func(want coord.Holder, wantErr error) {
		t.Helper()
		got, err, _ := next()
		is(t, err, wantErr)
		equal(t, "the observed leader", got, want)
	}
	observed(coord.Holder{}, nil)
	for _, value := range []string{"a\xff", ""} {
		l := get(e.Campaign(s.ctx, value))(t)
		want := coord.Holder{Value: value, Token: l.Token()}
		equal(t, "the leader", get(e.Leader(s.ctx))(t), want)
		observed(want, nil)
		is(t, l.Resign(s.ctx), nil)
	}
	observed(coord.Holder{}, nil)
	cancel()
	observed(coord.Holder{}, context.Canceled)
}

func TestWrongUse(t *testing.T) {
	s := newSite(t)
	c := get(client.Dial(s.ctx, address))(t)
	defer c.Close()
	get(c.Admin().CreateBucketType(s.ctx, &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: strings.ToLower(s.bucket)}}))(t)
	for _, name := range []string{"default", "missing", strings.ToLower(s.bucket)} {
		b := c.BucketType(name).Bucket("b")
		for _, err := range []error{
			errOf(coord.NewLock(s.ctx, b, "n", time.Hour)), errOf(coord.NewElection(s.ctx, b, "n", time.Hour)),
			errOf(coord.NewNames(s.ctx, b)), errOf(coord.NewCounter(s.ctx, b, "n")),
		} {
			if is(t, err, coord.ErrNotStrict); !strings.Contains(fmt.Sprint(err), "--strict") {
				t.Errorf("type %s: %v", name, err)
			}
		}
	}
	is(t, c.BucketType("locks").CreateStrict(s.ctx), nil)
	if c.BucketType(strings.ToLower(s.bucket)).CreateStrict(s.ctx) == nil {
		t.Error("CreateStrict has accepted a type that is not strict")
	}
	b := c.BucketType("locks").Bucket(s.bucket)
	is(t, errOf(coord.NewLock(s.ctx, b, "n", 10)), client.ErrInvalid)
	is(t, errOf(coord.NewLock(s.ctx, b, "n#waiters", time.Hour)), client.ErrInvalid)
	get(get(coord.NewCounter(s.ctx, b, "n"))(t).Next(s.ctx))(t)
	lock := get(coord.NewLock(s.ctx, b, "n", time.Hour))(t)
	is(t, errOf(lock.Lock(s.ctx)), coord.ErrWrongKind)
	is(t, c.Close(), nil)
	is(t, errOf(lock.Lock(s.ctx)), client.ErrClosed)
}
