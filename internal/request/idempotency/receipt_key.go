package idempotency

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"strconv"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// receiptKey is the strict key that stores one receipt: the state of a request that has an
// idempotency key.
type receiptKey struct {
	keyio.PlainKey
	// While k.isKnown is set, k.stored and k.found cache the key's contents. They may be stale, which
	// the next compare-and-set detects.
	stored  requestReceipt
	found   quorum.Result
	isKnown bool
}

// receiptKeyNamed returns the key of the receipt with the given name. It creates the bucket type
// that stores receipts, if necessary.
func (s *Service) receiptKeyNamed(ctx context.Context, name []byte, end keyio.Deadline) (*receiptKey, error) {
	if !s.check.IsStrict(state.FeedGroupsType) {
		ctx, cancel := context.WithTimeout(ctx, end.Left())
		defer cancel()
		// Creating the bucket type may fail because another member has just created it. So the error
		// matters only if the type is still missing afterwards.
		refusal := keyio.CreateGroupsType(ctx, s.member)
		if t, err := s.member.BucketType(ctx, state.FeedGroupsType); !t.Linearizable {
			return nil, noReceipt(cmp.Or(refusal, err))
		}
		if spreader, ok := s.member.(interface{ Spread() }); ok {
			spreader.Spread() // announce the new bucket type, or owners would refuse its keys
		}
	}
	t, _ := s.member.State().BucketType(state.FeedGroupsType)
	key := replica.Key{Type: t.Name, Bucket: replica.ExpiringBucket, Key: hex.EncodeToString(name)}
	return &receiptKey{PlainKey: s.keys.InternalKey(key, t, end)}, nil
}

// triesPerPartition bounds the search for a key in a given partition. With probability e^-64, it
// finds none. That is harmless: the request just needs another partition too.
const triesPerPartition = 64

// moveTo renames k so that it hashes to partition p, by appending the first number that achieves
// this.
func (k *receiptKey) moveTo(r *ring.Ring, p ring.PartitionID) {
	name := k.Key.Key + "."
	for n := range triesPerPartition * int(r.Partitions()) {
		k.Key.Key = name + strconv.Itoa(n)
		if k.BucketType.Partition(r, k.Key.Bucket, k.Key.Key) == p {
			return
		}
	}
}

// change replaces the stored receipt with step(receipt), and returns the new receipt. It retries if
// another attempt has changed the receipt meanwhile. If isUrgent is set, the write is allowed even
// on a nearly full disk.
func (k *receiptKey) change(
	ctx context.Context, isUrgent bool, step func(requestReceipt) (requestReceipt, error),
) (requestReceipt, error) {
	return keyio.RetryOnConflict(ctx, k.PlainKey, func() (requestReceipt, error) {
		if !k.isKnown {
			if err := k.load(ctx); err != nil {
				return requestReceipt{}, err
			}
		}
		next, err := step(k.stored)
		w := replica.Write{Value: next.encode(), Expiry: next.Expiry}
		if err != nil || bytes.Equal(w.Value, k.stored.encode()) {
			return next, err
		}
		if isUrgent {
			w.ContentType = replica.RemainderType
		}
		k.found, err = k.Replace(ctx, k.found, w)
		k.stored = next
		k.isKnown = err == nil
		return next, err
	})
}

func (k *receiptKey) load(ctx context.Context) error {
	found, values, err := k.Read(ctx)
	k.stored = requestReceipt{}
	k.found = found
	if len(values) > 0 {
		k.stored, err = decodeReceipt(values[0].Value)
	}
	return err
}

// noReceipt returns the error for an attempt that failed to register in its receipt. The attempt
// has not run the operation, but its write of the receipt may have taken effect.
func noReceipt(cause error) error {
	e := replica.Errorf(replica.KindUnavailable, "%v", cause)
	if known, ok := errors.AsType[*replica.Error](cause); ok {
		wasShed := known.Kind == replica.KindOverloaded && !known.MaybeApplied
		if known.Kind == replica.KindInvalid || wasShed {
			return cause
		}
		e.Message = known.Message
		e.Needed = known.Needed
		e.Got = known.Got
		if known.Kind == replica.KindUnknown { // report a timeout as an unknown outcome, as for any write
			e.Kind = replica.KindUnknown
			e.MaybeApplied = true
		}
	}
	e.Message = "the idempotency key could not be recorded, so the outcome of earlier attempts is not known, and this one did nothing: " + e.Message
	return e
}
