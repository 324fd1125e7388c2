package entity

import (
	"context"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// mergeEvery is how long a Merging entity caches its state. Reading the state again is the only way
// in which it learns of changes made by a copy of the entity at another member.
const mergeEvery = time.Second

// executeMerging runs one call of a Merging entity. It stores the handler's changes, and not the
// whole state, so they merge with those of a copy of the entity at another member.
func (e *entity) executeMerging(ctx context.Context, t *queuedCall) (none replica.CallAnswer, err error) {
	r := e.runner
	stored := e.runner.bucket().Map(e.Key)
	if now := clock.Now(); e.typed == nil || now.Sub(e.readAt) >= mergeEvery {
		value, err := e.readMap(ctx, stored)
		if err != nil {
			return none, errorOf(err, "the entity's state can't be read", false)
		}
		r.metrics.Loads.Inc()
		e.typed, e.state = r.def.New(&e.Handle)
		r.def.SetMap(e.state, value)
		e.readAt = now
	}
	answer, err := e.runMethod(ctx, t, nil)
	if err != nil {
		return none, err
	}
	switch changes := r.def.TakeChanges(e.state); {
	case answer.Failed:
		e.forget()
	case e.isDeleted:
		e.forget()
		err = stored.Clear(ctx)
	case len(changes) > 0:
		err = stored.Update(ctx, changes)
	}
	return answer, errorOf(err, "the entity's changes can't be stored", true)
}

// readMap reads the entity's state, a CRDT map, with the bucket type's read quorum. If a majority
// of the owners is or becomes unreachable, it reads with R=1 instead. A sloppy quorum would not
// help, because fallback vnodes don't serve reads of a whole map.
func (e *entity) readMap(ctx context.Context, stored *client.Map) (*client.MapValue, error) {
	r, p := e.runner, e.partition
	if r.host.router.ReachesMajority(r.def.BucketType, p) {
		withMajority, cancel := context.WithCancel(ctx)
		var watching sync.WaitGroup
		watching.Go(func() {
			for clock.Sleep(withMajority, mergeEvery/10) && r.host.router.ReachesMajority(r.def.BucketType, p) {
			}
			cancel()
		})
		value, err := stored.Value(withMajority)
		isLost := withMajority.Err() != nil && ctx.Err() == nil
		cancel()
		watching.Wait()
		if err == nil || !isLost {
			return value, err
		}
	}
	return stored.Value(ctx, client.R(1))
}
