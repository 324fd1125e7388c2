package entity

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/format/mailbox"
)

// A retry holds one of retryPlaces for retryPlaceFor, or until it has succeeded. That bounds the rate of
// failures, but not that of successes. A retry that hangs holds its place no longer than one that fails.
const (
	retryPlaces   = 64
	retryPlaceFor = time.Second
)

// retryQueue runs the attempts of deliveries that keep failing. It is safe for concurrent use.
type retryQueue struct {
	jobs *jobQueue
	// places has an element for each place that is held.
	places chan struct{}
}

func newRetryQueue(runningMax int) *retryQueue {
	return &retryQueue{jobs: newJobQueue(runningMax), places: make(chan struct{}, retryPlaces)}
}

// add queues an attempt for the given receiver. The channel that attempt returns is closed at a success.
func (q *retryQueue) add(to mailbox.Address, attempt func(context.Context) <-chan struct{}) {
	q.jobs.add(job{to, func(ctx context.Context) {
		select {
		case q.places <- struct{}{}:
		case <-ctx.Done():
			return
		}
		placed, cancel := context.WithTimeout(ctx, retryPlaceFor)
		defer cancel()
		context.AfterFunc(placed, func() { <-q.places })
		select {
		case <-attempt(ctx):
		case <-placed.Done():
		}
	}})
}
