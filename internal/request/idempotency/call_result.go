package idempotency

import (
	"context"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/callresult"
	"github.com/ringd/ringd/internal/request/checks"
)

// This file keeps the large results of calls under a quota out of their receipts. Such a receipt gets no
// outcome, so a retry looks for the result under a key of its own.

// runCall runs and settles an attempt of a call, which has begun in the receipt at k.
func (a *keyedAttempt) runCall(
	ctx context.Context, k *receiptKey, begun requestReceipt, call *ringdv1.CallRequest,
) (proto.Message, error) {
	if begun.Open > 1 && !begun.HasOnlyRead {
		if earlier, err := a.storedResult(ctx, k, begun, call); earlier != nil || err != nil {
			return earlier, err
		}
	}
	call.First = false              // an attempt through another member may be running
	call.Resent = begun.HasOnlyRead // the entity then reads again, although it has forgotten the id
	answer, hasOnlyRead, err := a.service.translator.Call(ctx, call)
	if begun.HasOnlyRead {
		return answer, err
	}
	if err != nil && mayHaveHadEffect(err) && a.hasTime() {
		// The entity refuses the id once a concurrent attempt has stored the result.
		if concurrent, _ := a.storedResult(ctx, k, begun, call); concurrent != nil {
			return concurrent, nil
		}
	}
	isLarge := err == nil && len(answer.(*ringdv1.CallResponse).Body) > smallAnswerBytesMax
	if !isLarge || !a.op.IsUnderQuota() {
		return a.settle(ctx, k, begun, answer, err)
	}
	if hasOnlyRead {
		err = a.markAsRead(ctx, k, begun)
	} else {
		err = a.storeResult(ctx, a.resultKey(k, call), begun, answer)
	}
	if err == nil { // otherwise the entity has to remember the id for a retry
		a.releaseID()
	}
	return answer, nil
}

// resultKey returns the key for the result of a call, in the partition of its receipt.
func (a *keyedAttempt) resultKey(receipt *receiptKey, call *ringdv1.CallRequest) *receiptKey {
	clusterState := a.service.member.State()
	bucketType, _ := BucketTypeOf(clusterState, call.Service)
	k := &receiptKey{PlainKey: receipt.PlainKey}
	k.Deadline = a.stepEnd()
	k.Key.Key = callresult.Key(bucketType, call.Service, receipt.Key.Key)
	k.moveTo(clusterState.Ring, clusterState.Partition(receipt.Key))
	return k
}

// storedResult returns the result that another attempt has stored, or nil.
func (a *keyedAttempt) storedResult(
	ctx context.Context, receipt *receiptKey, begun requestReceipt, call *ringdv1.CallRequest,
) (proto.Message, error) {
	k := a.resultKey(receipt, call)
	if err := k.load(ctx); err != nil {
		return nil, checks.FailedAfterWrite("the result of an earlier attempt can't be read", err)
	}
	if !k.stored.continues(begun) {
		return nil, nil
	}
	return a.outcomeIn(ctx, k.stored)
}

// storeResult stores a copy of the receipt begun at k, with answer as its outcome.
func (a *keyedAttempt) storeResult(
	ctx context.Context, k *receiptKey, begun requestReceipt, answer proto.Message,
) error {
	encoded, err := proto.Marshal(answer)
	if err != nil {
		return err
	}
	k.isKnown = true // the key is most likely new
	_, err = k.change(ctx, true, func(r requestReceipt) (requestReceipt, error) {
		if r.continues(begun) {
			return r, nil
		}
		return begun.applied(encoded), nil
	})
	return err
}

func (a *keyedAttempt) markAsRead(ctx context.Context, k *receiptKey, begun requestReceipt) error {
	k.Deadline = a.stepEnd()
	_, err := k.change(ctx, true, func(r requestReceipt) (requestReceipt, error) {
		if !r.continues(begun) {
			return r, errReceiptExpired
		}
		r.HasOnlyRead = true
		return r, nil
	})
	return err
}
