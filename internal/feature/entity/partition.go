package entity

import (
	"context"
	"maps"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/idreuse"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Partition gives the handler of a partition-wide method (see service.HandleAll) access to the
// entities of one partition.
type Partition struct {
	ID     ring.PartitionID
	Caller Caller
	runner *serviceRunner
}

// beginInPartition starts a call that targets a whole partition. Unlike calls to one entity, such
// calls run concurrently.
func (r *serviceRunner) beginInPartition(t *queuedCall) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.checkCallsLocked(); err != nil {
		return err
	}
	if !r.host.calls.Go(func() {
		answer, err := r.runCall(t, func(ctx context.Context) (replica.CallAnswer, error) {
			p := &Partition{ID: ring.PartitionID(t.Partition), Caller: r.callerOf(t), runner: r}
			t.hasRun = true
			return r.runHandler(ctx, t.Method, func(ctx context.Context) ([]byte, error) {
				return r.def.PartitionMethods[t.Method](idreuse.Watch(ctx, t.Request), p, t.Body)
			})
		})
		r.mu.Lock()
		defer r.mu.Unlock()
		r.addCallsLocked(t, -1)
		t.finish(answer, err)
	}) {
		return ErrNotRunning
	}
	r.addCallsLocked(t, 1)
	return nil
}

// Client returns the client of the member that runs the handler.
func (p *Partition) Client() *client.Client { return p.runner.host.client }

// partitionReadError wraps a failure of Partition.Each to read the entities, as opposed to an error
// from the caller's callback. If the handler returns it, the call counts as not carried out, so the
// client retries.
type partitionReadError struct{ error }

func (u partitionReadError) Unwrap() error { return u.error }

// Each calls visit with the key and the state of each entity of the partition, in the order of the
// keys. It stops at the first error.
func (p *Partition) Each(ctx context.Context, visit func(key string, state any) error) error {
	r := p.runner
	if r.def.Kind == InMemory {
		return p.eachInMemory(ctx, visit)
	}
	request := &ringdv1.ScanRequest{BucketType: r.def.BucketType, Bucket: []byte(r.def.Name), Partition: uint32(p.ID)}
	for last := ""; ; {
		page, err := r.host.client.Scan(ctx, request)
		if err != nil {
			return partitionReadError{err}
		}
		for _, found := range page.Records {
			key := string(found.Key.Key)
			if key == last { // a scan returns one record for each entry of a Merging entity's map
				continue
			}
			last = key
			state, err := r.stateOf(ctx, key, found)
			if err == nil && state != nil {
				err = visit(key, state)
			}
			if err != nil {
				return err
			}
		}
		request.Cursor = page.Cursor
		if page.Cursor == nil {
			return nil
		}
	}
}

// stateOf returns the state of the entity that a scan has found, or nil if it has none.
func (r *serviceRunner) stateOf(ctx context.Context, key string, found *ringdv1.Record) (any, error) {
	_, state := r.def.New(&Handle{Key: key, runner: r})
	if r.def.Kind == Merging {
		value, err := r.bucket().Map(key).Value(ctx)
		if err != nil {
			return nil, partitionReadError{err}
		}
		r.def.MapOf(state).value = *value
		return state, nil
	}
	if len(found.Siblings) == 0 {
		return nil, nil
	}
	stored, err := decodeRecord(found.Siblings[0].Value)
	if err != nil {
		return nil, permanentErrorf("key %q holds a value that is not an entity record: %v", key, err)
	}
	if stored.State == nil {
		return nil, nil
	}
	return state, r.decodeState(stored.State, state)
}

// eachInMemory visits each entity through its call queue, so that no handler changes the state
// during the visit.
func (p *Partition) eachInMemory(ctx context.Context, visit func(key string, state any) error) error {
	r := p.runner
	r.mu.Lock()
	keys := slices.Sorted(maps.Keys(r.mu.entities[p.ID]))
	r.mu.Unlock()
	for _, key := range keys {
		if err := p.visitInMemory(ctx, key, visit); err != nil {
			return err
		}
	}
	return nil
}

// visitInMemory calls visit with the entity's state, in the caller's goroutine. The entity's call
// queue is blocked until visit returns.
func (p *Partition) visitInMemory(ctx context.Context, key string, visit func(key string, state any) error) error {
	lent, returned := make(chan any), make(chan struct{})
	defer close(returned)
	t := &queuedCall{Call: replica.Call{Key: key, Method: "Each"}, done: make(chan struct{}), visit: func(state any) {
		select {
		case lent <- state:
			<-returned
		case <-returned:
		}
	}}
	t.deadline, _ = ctx.Deadline()
	if t.deadline.IsZero() {
		t.deadline = clock.Now().Add(p.runner.def.Limits.Timeout)
	}
	if err := p.runner.enqueueVisit(p.ID, t); err != nil {
		return partitionReadError{err}
	}
	select {
	case state := <-lent:
		return visit(key, state)
	case <-t.done:
		if t.err != nil {
			return partitionReadError{t.err}
		}
		return nil
	case <-ctx.Done():
		p.runner.withdraw(p.ID, t)
		return context.Cause(ctx)
	}
}
