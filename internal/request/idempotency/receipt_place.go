package idempotency

import (
	"bytes"
	"cmp"
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// This file puts a receipt into its *home*: a partition that its request needs anyway. A transaction,
// an insert and a call name no stored key, so another request with the same idempotency key may have
// another home. The receipt's bare name, in any partition, therefore gets a *pointer* to the home.
// Releases before 0.6 stored the receipt itself there, and such a receipt stays in use.

// pointerWithin is how long a request waits for its pointer before it goes on without one.
const pointerWithin = 500 * time.Millisecond

// place changes k from the receipt's bare name to the key that has the receipt, or is to get it.
// isRefused is true if the request can only continue an earlier attempt.
func (a *keyedAttempt) place(ctx context.Context, k *receiptKey, fingerprint []byte, isRefused bool) error {
	clusterState := a.service.member.State()
	if a.target.Key != "" {
		k.moveTo(clusterState.Ring, clusterState.ObjectPartition(a.target))
		return nil
	}
	home, homeErr := a.home(ctx)
	hasHome := homeErr == nil
	bare := *k
	if hasHome {
		bare.Deadline = keyio.Deadline(clock.Now().Add(pointerWithin))
	}
	var err error
	if hasHome && !isRefused {
		err = a.pointTo(ctx, &bare, home, fingerprint)
	} else {
		err = bare.load(ctx)
	}
	switch isVacant := bare.stored.Expiry == 0; {
	case hasHome && (err != nil || isVacant):
		k.moveTo(clusterState.Ring, home)
	case err != nil:
		return noReceipt(err)
	case isVacant:
		return homeErr
	case bare.stored.Home != nil:
		k.moveTo(clusterState.Ring, *bare.stored.Home)
	case hasHome && bare.stored.isVoid():
		// An attempt that could not replace this void receipt with a pointer has gone on at home.
		atHome := *k
		atHome.moveTo(clusterState.Ring, home)
		atHome.Deadline = a.stepEnd()
		if err := atHome.load(ctx); err != nil {
			return noReceipt(err)
		}
		if atHome.stored.Expiry != 0 {
			k.moveTo(clusterState.Ring, home)
		}
	}
	k.Deadline = a.stepEnd()
	return nil
}

// pointTo stores a pointer to home under a receipt's bare name. It replaces neither a receipt that is
// still needed, nor a pointer to the receipt of another request that may have had an effect.
func (a *keyedAttempt) pointTo(ctx context.Context, bare *receiptKey, home ring.PartitionID, fingerprint []byte) error {
	clusterState := a.service.member.State()
	expiry, err := a.service.check.ExpiryAfter(clusterState.Settings.OnceWindow + ClockSkewMax)
	if err != nil {
		return err
	}
	pointer := requestReceipt{Home: &home, Expiry: expiry}
	bare.isKnown = true // most idempotency keys are new
	_, err = bare.change(ctx, a.op.AddsNothing, func(r requestReceipt) (requestReceipt, error) {
		isAnswered := r.hasOutcome() && bytes.Equal(r.Fingerprint, fingerprint)
		if r.Home == nil && r.isVoid() && !isAnswered {
			return pointer, nil
		}
		if r.Home == nil || *r.Home == home {
			return r, nil
		}
		other := *bare
		other.moveTo(clusterState.Ring, *r.Home)
		if err := other.load(ctx); err != nil || !other.stored.isVoid() {
			return r, err
		}
		return pointer, nil
	})
	return err
}

// home returns the home of the receipt of a request that names no stored key.
func (a *keyedAttempt) home(ctx context.Context) (_ ring.PartitionID, err error) {
	needed := a.target
	switch r := a.request.Message.(type) {
	case *ringdv1.InsertRequest:
		return a.partitionOfInsert(r, a.insertID()), nil
	case *ringdv1.TransactRequest:
		needed = checks.UncheckedKey(checks.FirstKey(r))
	case *ringdv1.CallRequest:
		needed, err = a.keyOfEntity(ctx, r)
	}
	return a.service.member.State().ObjectPartition(needed), err
}

func (a *keyedAttempt) keyOfEntity(ctx context.Context, r *ringdv1.CallRequest) (replica.Key, error) {
	bucketType, exists := BucketTypeOf(a.service.member.State(), r.Service)
	if !exists {
		// A call without a method runs no handler. It makes the member fetch the latest cluster state,
		// and returns the error for an unknown service.
		_, err := a.op.Run(ctx, &ringdv1.CallRequest{Service: r.Service, Target: r.Target, Timeout: r.Timeout})
		bucketType, exists = BucketTypeOf(a.service.member.State(), r.Service)
		if !exists {
			return replica.Key{}, cmp.Or[error](err, replica.Invalid("service", "no member runs it"))
		}
	}
	return replica.Key{Type: bucketType, Bucket: r.Service, Key: string(r.GetKey())}, nil
}

// BucketTypeOf returns the bucket type of a service's states. It reports false if no member runs
// the service. If members disagree, every caller gets the same one of their types.
func BucketTypeOf(clusterState *state.State, service string) (bucketType string, exists bool) {
	for _, m := range clusterState.Members {
		for _, capability := range m.Capabilities.Names() {
			if name, t, ok := state.Capability(capability).Service(); ok && name == service && !m.Gone {
				bucketType = max(bucketType, t)
				exists = true
			}
		}
	}
	return bucketType, exists
}

// insertID returns an id that follows from the idempotency key. The key that an insert would
// generate from it decides the home.
func (a *keyedAttempt) insertID() causal.RequestID {
	if a.key.id != (causal.RequestID{}) {
		return a.key.id
	}
	return causal.RequestID(hashOf(a.key.text))
}

func (a *keyedAttempt) partitionOfInsert(r *ringdv1.InsertRequest, id causal.RequestID) ring.PartitionID {
	generated := a.target
	generated.Key = string(checks.InsertKey(r.Prefix, id))
	return a.service.member.State().ObjectPartition(generated)
}

// randomID returns a new request id. For an insert, it draws ids until the generated key is in the
// home of the receipt.
func (a *keyedAttempt) randomID(now time.Time) causal.RequestID {
	draw := func() causal.RequestID {
		random := checks.NewRequestID()
		return causal.NewRequestID(now, [10]byte(random[6:]))
	}
	if r, ok := a.request.Message.(*ringdv1.InsertRequest); ok {
		home := a.partitionOfInsert(r, a.insertID())
		for range triesPerPartition * a.service.member.State().Ring.Partitions() {
			if id := draw(); a.partitionOfInsert(r, id) == home {
				return id
			}
		}
	}
	return draw()
}
