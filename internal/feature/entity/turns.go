package entity

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// turnWithin is how long a wake-up or a delivery waits for its turn before it is refused. It is less than
// the time that their callers allow beyond the handler's timeout.
const turnWithin = 3 * time.Second

// isBackground reports whether t is work for a timer or a message.
func (t *queuedCall) isBackground() bool {
	return t.Target == replica.TargetTimers || t.Target == replica.TargetMessages
}

// awaitTurn makes background work wait for the request_rate of the service's type. The work waits before it
// joins its entity's queue, where it would hold up calls. The turn pays for all its reads and writes of
// records, because a refusal of a later one would waste the earlier ones.
func (r *serviceRunner) awaitTurn(ctx context.Context, p ring.PartitionID, t *queuedCall) error {
	if !t.isBackground() || r.host.awaitTurn == nil || r.isQueued(p, t) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, turnWithin)
	defer cancel()
	if refusal := r.host.awaitTurn(ctx, r.def.BucketType, fmt.Sprint(t.Target, " ", r.def.Name)); refusal != nil {
		return refusal
	}
	return nil
}

// isQueued reports whether t repeats a wake-up that has not ended, and so has had its turn.
func (r *serviceRunner) isQueued(p ring.PartitionID, t *queuedCall) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.mu.entities[p][t.Key]
	return e != nil && slices.ContainsFunc(e.queue, t.repeatsWakeUp)
}

// asRateRefusal returns err if it says that a request_rate is used up.
func asRateRefusal(err error) (*replica.Error, bool) {
	e, ok := errors.AsType[*replica.Error](err)
	return e, ok && e.Kind == replica.KindOverloaded && e.Field == "request_rate"
}
