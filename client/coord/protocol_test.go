package coord_test

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/testing/wait"
)

// foreign takes the lock "l" as a program in another language does, through the service Locks.
type foreign struct {
	site
	locks ringdv1.LocksClient
	key   *ringdv1.Key
}

func (s site) foreign() foreign {
	conn := get(grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials())))(s)
	s.Cleanup(func() { _ = conn.Close() })
	return foreign{s, ringdv1.NewLocksClient(conn), &ringdv1.Key{BucketType: "locks", Bucket: []byte(s.bucket), Key: []byte("l")}}
}

// resend sends a request until its outcome is known.
func resend[Q, A any](ctx context.Context, call func(context.Context, Q, ...grpc.CallOption) (A, error), r Q) (A, error) {
	for {
		answer, err := call(ctx, r)
		passing := []codes.Code{codes.DeadlineExceeded, codes.Unavailable, codes.ResourceExhausted, codes.Aborted}
		if ctx.Err() != nil || !slices.Contains(passing, status.Code(err)) {
			return answer, err
		}
	}
}

func (f foreign) acquire(id string, ttl time.Duration) (*ringdv1.Lease, error) {
	return resend(f.ctx, f.locks.Acquire, &ringdv1.AcquireLockRequest{Key: f.key, LeaseId: id, Ttl: durationpb.New(ttl), Value: []byte("python")})
}

func (f foreign) renew(l *ringdv1.Lease, ttl time.Duration) (*ringdv1.Lease, error) {
	return resend(f.ctx, f.locks.Renew, &ringdv1.RenewLockRequest{Key: f.key, LeaseId: l.LeaseId, Token: l.Token, Ttl: durationpb.New(ttl)})
}

func (f foreign) release(l *ringdv1.Lease) (*ringdv1.ReleaseLockResponse, error) {
	return resend(f.ctx, f.locks.Release, &ringdv1.ReleaseLockRequest{Key: f.key, LeaseId: l.LeaseId, Token: l.Token})
}

func (f foreign) holder() *ringdv1.LockHolderResponse {
	return get(resend(f.ctx, f.locks.Holder, &ringdv1.LockHolderRequest{Key: f.key}))(f)
}

func TestProtocolAndCoordSeeEachOther(t *testing.T) {
	s := newSite(t)
	f := s.foreign()
	lock, _ := s.lock(time.Hour)

	first := get(f.acquire(rand.Text(), time.Hour))(t)
	equal(t, "how long the lease is valid", first.ValidFor.AsDuration(), 48*time.Minute)
	equal(t, "the token after a renewal", get(f.renew(first, time.Hour))(t).Token, first.Token)
	equal(t, "the holder", get(lock.Holder(s.ctx))(t), coord.Holder{Value: "python", Token: first.Token})
	is(t, errOf(lock.TryLock(s.ctx)), coord.ErrLocked)
	get(f.release(first))(t)
	equal(t, "whether the lock is held", f.holder().Held, false)

	second := get(lock.TryLock(s.ctx))(t)
	equal(t, "the code of a second Acquire", status.Code(errOf(f.acquire("", time.Hour))), codes.FailedPrecondition)
	equal(t, "the code of a late Renew", status.Code(errOf(f.renew(first, time.Hour))), codes.FailedPrecondition)
	equal(t, "whether a late Release frees the lock", get(f.release(first))(t).Released, false)
	equal(t, "the holder's token", f.holder().Token, second.Token())
	is(t, second.Unlock(s.ctx), nil)
}

func TestProtocolAndCoordExcludeEachOther(t *testing.T) {
	s := newSite(t)
	var inside atomic.Int32
	var highest atomic.Uint64
	work := func(token uint64) {
		equal(t, "the number of holders", inside.Add(1), 1)
		equal(t, "whether the token has grown", highest.Swap(token) < token, true)
	}
	withCoord := func(lock *coord.Lock) error {
		lease, err := lock.Lock(s.ctx)
		if err != nil {
			return err
		}
		work(lease.Token())
		_, err = lock.Holder(s.ctx)
		inside.Add(-1)
		return errors.Join(err, lease.Unlock(s.ctx))
	}
	withProtocol := func(f foreign) error {
		id := rand.Text()
		lease, err := f.acquire(id, time.Hour)
		for status.Code(err) == codes.FailedPrecondition {
			lease, err = f.acquire(id, time.Hour)
		}
		if err != nil {
			return err
		}
		work(lease.Token)
		_, err = f.renew(lease, time.Hour)
		inside.Add(-1)
		return errors.Join(err, errOf(f.release(lease)))
	}
	var all sync.WaitGroup
	for range 2 {
		lock, _ := s.lock(time.Hour)
		f := s.foreign()
		for _, hold := range []func() error{func() error { return withCoord(lock) }, func() error { return withProtocol(f) }} {
			all.Go(func() {
				for range 5 {
					is(t, hold(), nil)
				}
			})
		}
	}
	all.Wait()
}

func TestLateRequestsOfTheProtocolDoNoHarm(t *testing.T) {
	s := newSite(t)
	f := s.foreign()
	b, _ := s.dial()
	expiry := func() time.Time { return get(b.Get(s.ctx, "l"))(t).Siblings[0].Expiry }

	lease := get(f.acquire(rand.Text(), time.Hour))(t)
	promised := expiry()
	equal(t, "the token of a repeated Acquire", get(f.acquire(lease.LeaseId, time.Second))(t).Token, lease.Token)
	get(f.renew(lease, time.Second))(t)
	equal(t, "the expiry after shorter renewals", expiry(), promised)
	get(f.renew(lease, 3*time.Hour))(t)
	equal(t, "whether a longer renewal extends the lease", expiry().Sub(promised) > time.Hour, true)
	get(f.release(lease))(t)

	// An attempt that arrives after the release takes the lock again, under the same id.
	again := get(f.acquire(lease.LeaseId, time.Hour))(t)
	equal(t, "whether the token has grown", again.Token > lease.Token, true)
	equal(t, "the code of the old lease's Renew", status.Code(errOf(f.renew(lease, time.Hour))), codes.FailedPrecondition)
	get(f.release(lease))(t)
	equal(t, "the token after the old lease's Release", f.holder().Token, again.Token)
	get(f.release(&ringdv1.Lease{LeaseId: lease.LeaseId}))(t)
	equal(t, "whether the lock is held after a Release without a token", f.holder().Held, false)
}

func TestLeaseOfTheProtocolExpires(t *testing.T) {
	s := newSite(t)
	f := s.foreign()
	dead := get(f.acquire(rand.Text(), coord.MinTTL))(t)
	var next *ringdv1.Lease
	id := rand.Text()
	wait.For(t, "the lease to expire", func(context.Context) (err error) {
		next, err = f.acquire(id, time.Hour)
		return err
	})
	equal(t, "whether the token has grown", next.Token > dead.Token, true)
	equal(t, "the code of the expired lease's Renew", status.Code(errOf(f.renew(dead, time.Hour))), codes.FailedPrecondition)
}
