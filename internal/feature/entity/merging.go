package entity

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// mergeEvery is how long a Merging entity caches its state. Reading the state again is the only way
// in which it learns of changes made by a copy of the entity at another member.
const mergeEvery = time.Second

// smallMapMax is the number of entries up to which a map is read whole, in one request.
const smallMapMax = 100

// executeMerging runs one call of a Merging entity. It stores the handler's changes, and not the
// whole state, so they merge with those of a copy of the entity at another member.
func (e *entity) executeMerging(ctx context.Context, t *queuedCall) (answer replica.CallAnswer, err error) {
	if e.typed == nil || clock.Now().Sub(e.readAt) >= mergeEvery {
		if err := e.loadMap(ctx); err != nil {
			return answer, errStateUnread(err)
		}
	}
	state := e.runner.def.MapOf(e.state)
	if state.large != nil {
		answer, err = state.large.runMethod(ctx, t)
	} else {
		answer, err = e.runMethod(ctx, t, nil)
	}
	if err != nil {
		return replica.CallAnswer{}, err
	}
	changes := state.takeChanges()
	switch {
	case answer.Failed:
		e.forget()
	case e.isDeleted:
		e.forget()
		err = e.withReadQuorum(ctx, func(ctx context.Context, r client.Count) error {
			return e.storedMap().Clear(ctx, client.R(cmp.Or(r, client.Quorum)))
		})
	case len(changes) > 0:
		err = e.storedMap().Update(ctx, changes)
	}
	return answer, errorOf(err, "the entity's changes can't be stored", true)
}

func errStateUnread(cause error) error {
	return errorOf(cause, "the entity's state can't be read", false)
}

func (e *entity) storedMap() *client.Map { return e.runner.bucket().Map(e.Key) }

// loadMap gives the entity a fresh state. It reads a small map, and only finds out that a large one
// is large.
func (e *entity) loadMap(ctx context.Context) error {
	r := e.runner
	began := clock.Now()
	var page *client.MapValue
	var rest client.Cursor
	err := e.withReadQuorum(ctx, func(ctx context.Context, quorum client.Count) (err error) {
		page, rest, err = e.storedMap().Page(ctx, nil, smallMapMax, fromOwners(quorum)...)
		return err
	})
	if err != nil {
		return err
	}
	r.metrics.Loads.Inc()
	e.readAt = began
	e.typed, e.state = r.def.New(&e.Handle)
	if state := r.def.MapOf(e.state); len(rest) == 0 {
		state.value = *page
	} else {
		state.large = newLargeMap(e)
	}
	return nil
}

// withReadQuorum sends a request that reads the entity's map, with R=0, the default. If a
// majority of the owners is or becomes unreachable, it sends it with R=1 instead. A sloppy quorum
// would not help, because fallback vnodes don't serve pages of a map.
func (e *entity) withReadQuorum(ctx context.Context, send func(context.Context, client.Count) error) error {
	reachesMajority := func() bool { return e.runner.host.router.ReachesMajority(e.runner.def.BucketType, e.partition) }
	if !reachesMajority() {
		return send(ctx, 1)
	}
	withMajority, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for clock.Sleep(withMajority, mergeEvery/10) && reachesMajority() {
		}
		cancel()
	})
	first := send(withMajority, 0)
	isLost := withMajority.Err() != nil && ctx.Err() == nil
	cancel()
	watching.Wait()
	if first == nil || !isLost {
		return first
	}
	second := send(ctx, 1)
	if second != nil && errors.Is(first, client.ErrUnknown) {
		return first // the first attempt may have cleared a part of the map
	}
	return second
}

// fromOwners returns the options of a read that r owners have to answer, and no fallback. If r is 0,
// the bucket type decides how many.
func fromOwners(r client.Count) []client.FetchOption {
	if r == 0 {
		return []client.FetchOption{client.Sloppy(false)}
	}
	return []client.FetchOption{client.Sloppy(false), client.R(r)}
}
