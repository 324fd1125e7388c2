package keyio

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// This file has helpers for read-modify-write operations. They send only plain reads and writes to
// other members.

// PlainKey is a handle for a read-modify-write of a key that holds plain values (not a CRDT). The
// write succeeds only if the key has not changed since the read.
type PlainKey struct {
	keys       *KeyAccessor
	Key        replica.Key
	BucketType replica.BucketType
	Options    replica.Options // options for the writes
	Deadline   Deadline
}

// InternalKey returns a PlainKey for one of the cluster's own keys, which needs no checks.
func (ks *KeyAccessor) InternalKey(key replica.Key, t replica.BucketType, end Deadline) PlainKey {
	return PlainKey{keys: ks, Key: key, BucketType: t, Deadline: end}
}

// PlainKeyFrom checks a key and the options of its writes.
func (ks *KeyAccessor) PlainKeyFrom(ctx context.Context, k *ringdv1.Key, o replica.Options) (PlainKey, error) {
	clusterState, err := ks.check.State()
	if err != nil {
		return PlainKey{}, err
	}
	key, err := checks.KeyFrom(k, clusterState.Settings)
	if err != nil {
		return PlainKey{}, err
	}
	if err := ks.check.CheckPlain(ctx, key.Type); err != nil {
		return PlainKey{}, err
	}
	t, err := ks.member.BucketType(ctx, key.Type)
	if err != nil {
		return PlainKey{}, err
	}
	o.Sloppy = replica.Off // a fallback may lack the latest value, so a stale one could be written back
	_, err = replica.Resolve(t, o)
	return PlainKey{keys: ks, Key: key, BucketType: t, Options: o, Deadline: DeadlineAfter(o.Timeout, t)}, err
}

// Read does a quorum read. It returns the result and the values that a client would see.
func (k PlainKey) Read(ctx context.Context) (found quorum.Result, values []causal.Sibling, err error) {
	found, err = k.keys.member.Get(ctx, replica.Get{
		Key:     k.Key,
		Options: replica.Options{R: replica.Quorum, Sloppy: replica.Off, Timeout: k.Deadline.Left()},
	})
	if err != nil {
		return found, nil, err
	}
	return found, k.keys.check.Visible(k.Key, found.Object).WithoutTombstones().Siblings, nil
}

// errChanged means that a key was written between the read and the write of a request. The write had no effect.
var errChanged = replica.Errorf(replica.KindAborted, "the key was written by others during every attempt: try again")

// Replace executes w if the key has not changed since the read that produced the given result.
// Otherwise it returns errChanged.
//
// Each call generates a new request id, because two attempts may write different values, and reads
// show only one value per id.
func (k PlainKey) Replace(ctx context.Context, found quorum.Result, w replica.Write) (quorum.Result, error) {
	w.Key = k.Key
	w.Context = found.Context
	w.Request = checks.NewRequestID()
	w.IfMatch = !found.Context.Empty()
	w.IfAbsent = found.Context.Empty()
	w.Options = k.Options
	w.Options.Timeout = k.Deadline.Left()
	result, err := k.keys.member.Write(ctx, w)
	e, ok := errors.AsType[*replica.Error](err)
	if ok && !e.MaybeApplied && (e.Kind == replica.KindPrecondition || e.Kind == replica.KindAborted) {
		return result, errChanged
	}
	return result, err
}

// changedBackoff bounds the backoff after errChanged. The backoff is randomized, so that requests
// competing for a key stop colliding.
var changedBackoff = clock.Backoff{Min: 2 * time.Millisecond, Max: 128 * time.Millisecond}

// RetryOnConflict calls attempt(), a read-modify-write of k, and retries it on errChanged until k's
// deadline.
func RetryOnConflict[A any](ctx context.Context, k PlainKey, attempt func() (A, error)) (A, error) {
	for bound := changedBackoff.Min; ; bound = changedBackoff.Next(bound) {
		answer, err := attempt()
		if !errors.Is(err, errChanged) || k.Deadline.Left() < 2*bound || !clock.Sleep(ctx, rand.N(bound)) {
			return answer, err
		}
	}
}
