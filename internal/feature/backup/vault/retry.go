package vault

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/backup/objects"
)

// busyBackoff bounds the random pause before a busy store is asked again.
var busyBackoff = clock.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}

// retryingStore repeats each call while the store is busy.
type retryingStore struct {
	objects.Store
	retryFor time.Duration
	// readWithin is the base timeout of one read attempt; larger reads get more. It is short enough
	// that two timeouts don't make a backup look stalled.
	readWithin time.Duration
}

func (s *retryingStore) retry(ctx context.Context, attempt func() error) error {
	began := time.Now()
	err := attempt()
	for n := 0; errors.Is(err, objects.ErrBusy) && time.Since(began) < s.retryFor; n++ {
		if !clock.Sleep(ctx, rand.N(busyBackoff.Doubled(n))) {
			break
		}
		busy := err
		err = attempt()
		if err != nil && ctx.Err() != nil {
			return busy // ctx ended during the retries, so report the cause: the store was busy
		}
	}
	return err
}

func (s *retryingStore) Put(ctx context.Context, name string, content []byte) error {
	return s.retry(ctx, func() error { return s.Store.Put(ctx, name, content) })
}

func (s *retryingStore) Read(ctx context.Context, name string, offset int64, p []byte) (n int, err error) {
	const bytesPerWithin = 4 << 20
	err = s.retry(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, s.readWithin+s.readWithin*time.Duration(len(p))/bytesPerWithin)
		defer cancel()
		n, err = s.Store.Read(ctx, name, offset, p)
		return err
	})
	return n, err
}

func (s *retryingStore) List(ctx context.Context, folder string) (entries []objects.Entry, err error) {
	err = s.retry(ctx, func() error {
		entries, err = s.Store.List(ctx, folder)
		return err
	})
	return entries, err
}

func (s *retryingStore) Delete(ctx context.Context, name string) error {
	return s.retry(ctx, func() error { return s.Store.Delete(ctx, name) })
}
