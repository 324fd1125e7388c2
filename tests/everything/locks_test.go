package everything

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// lock checks that a lock has one holder at a time, and that each holder's fencing token is above all earlier ones.
type lock struct {
	values
	// highest is the highest token of the lock in each bucket, as the protected resource would keep it.
	highest map[string]uint64
}

func useLock(p *place) usage { return lock{values{p}, map[string]uint64{}} }

func (l lock) store(ctx context.Context) error {
	// A free lock has no key, and an empty bucket can't be restored.
	return errors.Join(l.put(ctx, kept, "beside the lock"), l.check(ctx))
}

func (l lock) check(ctx context.Context) error {
	if _, err := l.has(ctx, kept, "beside the lock"); err != nil {
		return err
	}
	// The lease outlasts any stall, so nothing but Unlock frees the lock.
	mutex, err := coord.NewLock(ctx, l.bucket(), used, 6*coord.DefaultTTL)
	if err != nil {
		return err
	}
	for range 3 {
		lease, err := mutex.Lock(ctx)
		if err != nil {
			return err
		}
		_, second := mutex.TryLock(ctx)
		if err := errors.Join(refused(second, coord.ErrLocked), lease.Unlock(ctx)); err != nil {
			return err
		}
		if err := l.fence(lease.Token()); err != nil {
			return err
		}
	}
	return l.holdOverProtocol(ctx, mutex)
}

// fence returns an error unless token is above all earlier ones.
func (l lock) fence(token uint64) error {
	if before := l.highest[l.name()]; token <= before {
		return fmt.Errorf("the token %d came after the token %d", token, before)
	}
	l.highest[l.name()] = token
	return nil
}

// holdOverProtocol takes the lock of mutex as a program in another language does.
func (l lock) holdOverProtocol(ctx context.Context, mutex *coord.Lock) error {
	key := &ringdv1.Key{BucketType: l.feature.bucketType, Bucket: []byte(l.name()), Key: []byte(used)}
	acquire := &ringdv1.AcquireLockRequest{Key: key, LeaseId: rand.Text(), Ttl: durationpb.New(6 * coord.DefaultTTL)}
	var lease *ringdv1.Lease
	isOffered, err := l.atAnyMember(ctx, func(locks ringdv1.LocksClient) (err error) {
		lease, err = locks.Acquire(ctx, acquire)
		return err
	})
	if !isOffered || err != nil {
		return err
	}
	_, second := mutex.TryLock(ctx)
	_, err = l.atAnyMember(ctx, func(locks ringdv1.LocksClient) error {
		_, err := locks.Release(ctx, &ringdv1.ReleaseLockRequest{Key: key, LeaseId: lease.LeaseId, Token: lease.Token})
		return err
	})
	return errors.Join(refused(second, coord.ErrLocked), err, l.fence(lease.Token))
}

// atAnyMember makes a call at one member after the other, until it succeeds. IsOffered is false if no member has the
// service, as before an upgrade.
func (l lock) atAnyMember(ctx context.Context, call func(ringdv1.LocksClient) error) (isOffered bool, err error) {
	login := grpc.WithTransportCredentials(proctest.Credentials(l.w.t, l.w.ca.ClientDir(appUser)))
	err = wait.Poll(ctx, askEvery, func() (failed error) {
		for _, address := range l.w.Addrs() {
			conn, err := grpc.NewClient(address, login)
			if err != nil {
				return err
			}
			err = call(ringdv1.NewLocksClient(conn))
			_ = conn.Close()
			if status.Code(err) == codes.Unimplemented {
				continue
			}
			if isOffered, failed = true, err; err == nil {
				break
			}
		}
		return failed
	})
	return isOffered, err
}
