package entity

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

// A Merging entity has no record in which to remember a resent call. So each such call gets a key
// that expires, which stops a late attempt before its write. A write that has begun already is
// dropped by the map itself, like the first attempt of a put.

const (
	// resentType is the bucket type of those keys. The bucket has the name of the service.
	resentType = "service-calls"
	// lateAfter is the age of a request id from which an attempt looks for that key. A resent call
	// is not answered sooner, so no later call can have overtaken a younger attempt.
	lateAfter = 250 * time.Millisecond
	// lookUpWithin bounds the read of the key. After that the attempt goes on, because a Merging
	// entity has to work while the owners of other keys are unreachable.
	lookUpWithin = time.Second
)

func (r *serviceRunner) resentKey(t *queuedCall) (*client.Bucket, string) {
	h := t.hash()
	return r.host.client.BucketType(resentType).Bucket(r.def.Name), hex.EncodeToString(h[:])
}

// findRecorded returns the answer to another attempt of t, if recordResent has stored one.
func (e *entity) findRecorded(ctx context.Context, t *queuedCall) (replica.CallAnswer, bool, error) {
	age := e.Now().Sub(t.Request.Time())
	if !t.isAtLeastOnce() || age.Abs() < lateAfter {
		return replica.CallAnswer{}, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookUpWithin)
	defer cancel()
	bucket, key := e.runner.resentKey(t)
	found, _ := bucket.Get(ctx, key) // see lookUpWithin
	if len(found.Siblings) == 0 {
		return replica.CallAnswer{}, false, nil
	}
	return findResent(found.Siblings[0].Value, t.hash())
}

// ensureResentType creates resentType, unless it exists. Calls don't depend on that, because it
// needs a cluster leader.
func (r *serviceRunner) ensureResentType(ctx context.Context) error {
	return r.ensureType(ctx, &ringdv1.BucketType{Name: resentType})
}

// recordResent stores the answer to a resent call, whose changes must be stored already. It does
// nothing if the cluster has no place for it.
func (e *entity) recordResent(ctx context.Context, t *queuedCall, answer replica.CallAnswer) error {
	r := e.runner
	soon, cancel := context.WithTimeout(ctx, lookUpWithin)
	defer cancel()
	if hasType := r.ensureResentType(soon) == nil; !hasType {
		return nil
	}
	bucket, key := r.resentKey(t)
	_, err := bucket.Put(ctx, key, r.resentEntry(t, answer), client.WithExpiry(e.Now().Add(r.def.Limits.OnceWindow)))
	err = errorOf(err, "its id can't be stored", true)
	if err != nil && !isUnwritable(err) {
		return errPartlyStored(err)
	}
	if age := r.host.time().Earliest.Sub(t.Request.Time()); age.Abs() < lateAfter {
		clock.Sleep(ctx, lateAfter-age)
	}
	return nil
}

// updateMap stores the changes of the call t. All attempts of a call write under one request id. A
// resent one writes exactly once if it can, so that the map remembers the id, and drops the others.
func (e *entity) updateMap(ctx context.Context, t *queuedCall, changes []client.Change) error {
	r := e.runner
	stored := r.bucket().Map(e.Key)
	if !t.isAtLeastOnce() {
		return stored.Update(ctx, changes)
	}
	id := client.WithRequestID(client.RequestID(causal.NewRequestID(t.Request.Time(), t.hash())))
	if !t.Resent {
		return stored.Update(ctx, changes, id)
	}
	e.forget() // the map may keep the first attempt's changes in place of these

	// Counters in maps can't count exactly once. A late increment undoes nothing, though.
	others := slices.DeleteFunc(slices.Clone(changes), client.Change.IsIncrement)
	if len(others) == 0 {
		return stored.Update(ctx, changes, id)
	}
	if !r.host.router.ReachesMajority(r.def.BucketType, e.partition) {
		if !r.isSloppy(ctx) {
			// An ordinary write would succeed as soon as the majority is back, and leave no id.
			return replica.Errorf(replica.KindUnavailable, "a resent call needs a majority of the entity's owners")
		}
		return stored.Update(ctx, changes, id)
	}
	err := stored.Update(ctx, others, id, client.Deliver(client.ExactlyOnce))
	if errors.Is(err, client.ErrInvalid) { // for example, because the caller's clock is wrong
		return stored.Update(ctx, changes, id)
	}
	increments := slices.DeleteFunc(changes, func(c client.Change) bool { return !c.IsIncrement() })
	if err != nil || len(increments) == 0 {
		return err
	}
	if err := stored.Update(ctx, increments, id); err != nil {
		return errPartlyStored(err)
	}
	return nil
}

// isSloppy reports whether the service's bucket type is known to have sloppy quorums.
func (r *serviceRunner) isSloppy(ctx context.Context) bool {
	found, err := r.host.client.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: r.def.BucketType})
	return err == nil && found.GetBucketType().GetSloppy()
}

func errPartlyStored(cause error) error {
	return &replica.Error{
		Kind:         replica.KindUnknown,
		MaybeApplied: true,
		Message:      "the resent call was stored only in part: " + cause.Error(),
	}
}
