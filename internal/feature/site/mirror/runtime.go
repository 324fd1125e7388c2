package mirror

import (
	"context"
	"crypto/rand"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Runtime provides a job with time, randomness and concurrency. A Member may implement it, as the
// simulation's does to make runs deterministic. Otherwise the job uses the real clock and
// goroutines.
//
// [CopyFrom] and [Answerer] must block only inside calls to their Runtime, their Member and their
// RequestFunc.
type Runtime interface {
	// Wall, UntilTick and Sleep are as in package clock.
	Wall() time.Time
	UntilTick(interval time.Duration) time.Duration
	Sleep(ctx context.Context, d time.Duration)
	NewRequestID() causal.RequestID
	// Each calls do(ctx, i) for each i in [0, n), with at most limit calls running concurrently. The
	// first error cancels the other calls.
	Each(ctx context.Context, limit, n int, do func(ctx context.Context, i int) error) error
	// OpenFeed starts feed.Follow, which runs until ctx ends, and returns a function that yields its
	// batches.
	OpenFeed(ctx context.Context, source feed.Source, from map[ring.PartitionID]replica.Position) Feed
}

// Feed returns the next batches of a change feed, or the error with which the feed has ended.
type Feed func() (*Changes, error)

func (j *Job) runtime() Runtime {
	if r, ok := j.Member.(Runtime); ok {
		return r
	}
	return realRuntime{j.Member}
}

// each is Runtime.Each for the elements of a slice.
func each[T any](
	ctx context.Context, r Runtime, limit int, elements []T, do func(ctx context.Context, i int, element T) error,
) error {
	return r.Each(ctx, limit, len(elements), func(ctx context.Context, i int) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return do(ctx, i, elements[i])
	})
}

// task is a function that Job.together runs concurrently with others.
type task func(context.Context) error

// together runs tasks concurrently. The first error cancels the others.
func (j *Job) together(ctx context.Context, tasks ...task) error {
	return each(ctx, j.runtime(), len(tasks), tasks, func(ctx context.Context, _ int, do task) error { return do(ctx) })
}

// repeated returns a task that runs the given task immediately, and then once per interval until it
// fails.
func (j *Job) repeated(interval time.Duration, do task) task {
	return func(ctx context.Context) (err error) {
		for err == nil {
			if err = do(ctx); err == nil {
				err = j.sleep(ctx, j.runtime().UntilTick(interval))
			}
		}
		return err
	}
}

// sleep waits for d, and returns an error if ctx ends first.
func (j *Job) sleep(ctx context.Context, d time.Duration) error {
	if d > 0 {
		j.runtime().Sleep(ctx, d)
	}
	return context.Cause(ctx)
}

// realRuntime is the Runtime with goroutines and the machine's clock.
type realRuntime struct{ member Member }

func (realRuntime) Wall() time.Time                                { return clock.Wall() }
func (realRuntime) UntilTick(interval time.Duration) time.Duration { return clock.UntilTick(interval) }
func (realRuntime) Sleep(ctx context.Context, d time.Duration)     { clock.Sleep(ctx, d) }

func (realRuntime) NewRequestID() causal.RequestID {
	var random [10]byte
	_, _ = rand.Read(random[:]) // never fails
	return causal.NewRequestID(clock.Wall(), random)
}

func (realRuntime) Each(ctx context.Context, limit, n int, do func(context.Context, int) error) error {
	all, ctx := errgroup.WithContext(ctx)
	all.SetLimit(limit)
	for i := range n {
		all.Go(func() error { return do(ctx, i) })
	}
	return all.Wait()
}

func (p realRuntime) OpenFeed(
	ctx context.Context, source feed.Source, from map[ring.PartitionID]replica.Position,
) Feed {
	sink := newFeedSink()
	var err error
	go func() { // sourceServer.awaitFeed waits for this goroutine
		err = feed.Follow(ctx, p.member, source, from, sink)
		close(sink.ready)
	}()
	return func() (*Changes, error) {
		if changes := sink.take(); changes != nil {
			return changes, nil
		}
		return nil, err
	}
}
