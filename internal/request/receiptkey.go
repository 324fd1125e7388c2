package request

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"strconv"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// receiptKey is the strict key that stores one receipt.
type receiptKey struct {
	plainKey
	// stored and found are what the key is believed to have, while isKnown is set. A write checks that belief.
	stored  receipt
	found   quorum.Result
	isKnown bool
}

// receiptKeyNamed returns the key of the receipt with the given name. It creates the bucket type if the cluster lacks it.
func (c *Core) receiptKeyNamed(ctx context.Context, name []byte, end deadline) (*receiptKey, error) {
	if !c.isStrict(state.FeedGroupsType) {
		ctx, cancel := context.WithTimeout(ctx, end.left())
		defer cancel()
		refusal := c.createGroupsType(ctx) // another member may have been faster, and this one may not know it yet
		if t, err := c.member.BucketType(ctx, state.FeedGroupsType); !t.Linearizable {
			return nil, noReceipt(cmp.Or(refusal, err))
		}
		if s, ok := c.member.(interface{ Spread() }); ok {
			s.Spread() // an owner refuses the keys of a type that it does not know
		}
	}
	t, _ := c.member.State().BucketType(state.FeedGroupsType)
	key := replica.Key{Type: t.Name, Bucket: replica.ExpiringBucket, Key: hex.EncodeToString(name)}
	return &receiptKey{plainKey: plainKey{core: c, key: key, bucketType: t, deadline: end}}, nil
}

// moveTo appends to the key's name the first number that puts it into partition p.
func (k *receiptKey) moveTo(r *ring.Ring, p ring.PartitionID) {
	const triesPerPartition = 64 // all fail once in e^64 names, and the receipt then stays elsewhere
	name := k.key.Key + "."
	for n := range triesPerPartition * int(r.Partitions()) {
		if k.key.Key = name + strconv.Itoa(n); k.bucketType.Partition(r, k.key.Bucket, k.key.Key) == p {
			return
		}
	}
}

// change stores and returns what step makes of the receipt. It calls step again if another attempt has changed the receipt
// meanwhile. Unless isUrgent is set, a nearly full disk refuses the write.
func (k *receiptKey) change(ctx context.Context, isUrgent bool, step func(receipt) (receipt, error)) (receipt, error) {
	return untilUnchanged(ctx, k.plainKey, func() (receipt, error) {
		if !k.isKnown {
			if err := k.load(ctx); err != nil {
				return receipt{}, err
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
		k.found, err = k.replace(ctx, k.found, w)
		k.stored, k.isKnown = next, err == nil
		return next, err
	})
}

func (k *receiptKey) load(ctx context.Context) error {
	found, values, err := k.read(ctx)
	k.stored, k.found = receipt{}, found
	if len(values) > 0 {
		k.stored, err = decodeReceipt(values[0].Value)
	}
	return err
}

// noReceipt returns the error of an attempt that could not begin, and so has written nothing but perhaps the receipt.
func noReceipt(cause error) error {
	e := replica.Errorf(replica.KindUnavailable, "%v", cause)
	if known, ok := errors.AsType[*replica.Error](cause); ok {
		if known.Kind == replica.KindInvalid || known.Kind == replica.KindOverloaded && !known.MaybeApplied {
			return cause
		}
		e.Message, e.Needed, e.Got = known.Message, known.Needed, known.Got
		if known.Kind == replica.KindUnknown { // a timeout is reported as that of any write
			e.Kind, e.MaybeApplied = replica.KindUnknown, true
		}
	}
	e.Message = "the idempotency key could not be recorded, so the outcome of earlier attempts is not known, and this one did nothing: " + e.Message
	return e
}
