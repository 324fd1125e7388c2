package listing

import (
	"context"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
)

// A client gives up on a silent listing, and tries another member. So a listing sends an empty page
// after keepaliveInterval without names, and once in pacedKeepaliveInterval while it waits for a rate limit.
const (
	keepaliveInterval      = 100 * time.Millisecond
	pacedKeepaliveInterval = 500 * time.Millisecond
)

// withKeepalives calls read(). While that waits for a rate limit, another goroutine calls sendEmpty().
// A read that waits for other members gets no keepalives, because another coordinator may do better.
func withKeepalives[T any](ctx context.Context, sendEmpty func() error, read func() (T, error)) (T, error) {
	var sending sync.WaitGroup
	defer sending.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	sending.Go(func() {
		for clock.Sleep(ctx, pacedKeepaliveInterval) {
			if pacing.IsWaiting(ctx) && sendEmpty() != nil {
				return // the next page fails too
			}
		}
	})
	return read()
}
