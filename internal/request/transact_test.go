package request

import (
	"context"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/replica"
)

// refuser is a member at which the first transaction has an unknown outcome, and the condition of every later one fails.
type refuser struct {
	*retrier
	got []*strict.Request
}

func newRefuser(t *testing.T) *refuser {
	r := &refuser{retrier: newRetrier(t)}
	r.core = New(r, nil)
	t.Cleanup(r.core.Close)
	return r
}

func (r *refuser) Transact(_ context.Context, t *strict.Request) (strict.Result, error) {
	if t.Once && r.isFull {
		return strict.Result{}, errFull
	}
	if r.got = append(r.got, t); len(r.got) == 1 {
		return strict.Result{}, errLost
	}
	return strict.Result{Failed: []int{0}}, nil
}

// keyedDeletion returns a transaction with an idempotency key that deletes a key with the given version.
func keyedDeletion(version uint64) *ringdv1.TransactRequest {
	put := keyedPut("key", "")
	return &ringdv1.TransactRequest{
		Conditions: []*ringdv1.TransactRequest_Condition{{Key: writersKey, Requires: &ringdv1.TransactRequest_Condition_Version{Version: version}}},
		Operations: []*ringdv1.TransactRequest_Operation{{Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: writersKey}}},
		RequestId:  put.RequestId, Options: put.Options,
	}
}

func TestARefusedRetryOfATransactionSpeaksForOtherAttempts(t *testing.T) {
	r := newRefuser(t)
	r.want("unknown", keyedDeletion(0))
	r.want("ok", keyedDeletion(0))
	equal(t, "the retry is exactly-once, under the same id", r.got[1].Once && r.got[1].ID == r.got[0].ID, true)
	equal(t, "the key keeps the refusal of the retry", r.got[1].Repeated && r.got[1].KeepsRefusal, true)
}

func TestAtAFullKeyARefusedTransactionSpeaksForOtherAttemptsOnlyIfItIsDecisive(t *testing.T) {
	r, indecisive := newRefuser(t), keyedDeletion(0)
	r.isFull = true
	indecisive.Options = nil
	r.want("unknown", indecisive)
	r.want("unknown", indecisive)

	r = newRefuser(t)
	r.isFull = true
	r.want("unknown", keyedDeletion(7))
	r.want("ok", keyedDeletion(7))
	r.want("ok", keyedDeletion(7))
	equal(t, "the attempts that have run", len(r.got), 2)
	equal(t, "the retry is repeated", r.got[1].Repeated, true)
	equal(t, "an attempt counts toward once_ids_max", r.got[0].Once || r.got[1].Once, false)
}

func TestTransactionsNeedWritableTypes(t *testing.T) {
	r, deletion := newRefuser(t), keyedDeletion(7)
	deletion.RequestId = nil
	for _, sharing := range []replica.Sharing{{ReadOnly: true}, {HomeElsewhere: true}} {
		bucketType := r.state.BucketTypes[replica.DefaultBucketType]
		bucketType.Sharing = sharing
		r.state.BucketTypes[replica.DefaultBucketType] = bucketType
		r.want(replica.KindInvalid.String(), deletion)
	}
}

// A key that has seen a request id takes a transaction with that id for a retry, and reports a commit.
func TestATransactionSharesNoIDWithAPutThatHasItsIdempotencyKey(t *testing.T) {
	r, deletion, key := newRefuser(t), keyedDeletion(0), timedKey(time.Now(), 7)
	deletion.RequestId = []byte(key)
	r.want("unknown", deletion)
	r.want("ok", deletion)
	equal(t, "the transaction has the id of the put", r.got[0].ID == idInKey(key), false)
	equal(t, "the retry has the id of the first attempt", r.got[1].ID, r.got[0].ID)
}
