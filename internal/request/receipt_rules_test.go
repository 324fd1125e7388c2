package request

import (
	"errors"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/idempotency"
	"github.com/ringd/ringd/replica"
)

func TestARetriedDeletionDeletesNothingNewer(t *testing.T) {
	r := newUpgraded(t, ordinaryType(replica.DataType{}))
	r.want("ok", keyedPut("old", "old"))
	put := keyedPut("key", "")
	deletion := &ringdv1.DeleteRequest{Key: put.Key, RequestId: put.RequestId, Options: put.Options}
	r.holdBack(deletion)
	r.othersWrite(1)
	r.want("ok", deletion)
	equal(t, "the values", r.values(), "other")
}

// A later id of the same series would make the key take the request for one that it has forgotten.
func TestARequestKeepsItsIDIfItsReceiptMayBeStored(t *testing.T) {
	r := newUpgraded(t, strictType())
	put := keyedPut("key", "mine")
	r.interrupt(put)
	r.othersWriteWithKeys("other")
	r.want("ok", put)
	r.has("mine")
}

func TestAKeyFromTheFutureIsRememberedUntilItIsTooOld(t *testing.T) {
	const ahead = idempotency.ClockSkewMax / 2
	r := newUpgraded(t, strictType())
	r.want("ok", keyedPut(timedKey(r.now, 7), "first"))
	r.now = r.now.Add(5 * idempotency.ClockSkewMax) // from now on, the ids come from a series
	put := keyedPut(timedKey(r.now.Add(ahead), 7), "mine")
	r.want("ok", put)
	r.othersWrite(1)
	r.now = r.now.Add(r.state.Settings.OnceWindow + ahead/2)
	r.want("ok", put)
	r.has("other")
}

func TestAnAttemptThatOutlastsItsReceiptIgnoresTheNextOne(t *testing.T) {
	for name, meanwhile := range map[string]func(*upgraded) error{
		"it is refused, and the same request has an open attempt": func(r *upgraded) error {
			r.holdBack(keyedPut("key", "mine"))
			return errBusy
		},
		"it is lost, and another request is applied": func(r *upgraded) error {
			r.want("ok", keyedPut("key", "another"))
			return errLost
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newUpgraded(t, strictType())
			r.around = func(func() error) error {
				r.now = r.now.Add(r.state.Settings.OnceWindow + time.Hour)
				return meanwhile(r)
			}
			r.want("unknown", keyedPut("key", "mine"))
		})
	}
}

func TestAnAttemptStaysOpenAfterAnInternalError(t *testing.T) {
	r := newUpgraded(t, strictType())
	put := keyedPut("key", "mine")
	r.around = func(write func() error) error { return errors.Join(write(), errors.New("a fault")) }
	r.want("internal error", put)
	r.othersWrite(1)
	r.want("ok", put)
	r.has("other")
}

// The stored key remembers that it has refused the id which the idempotency key encodes.
func TestARefusedRequestSharesNoIDWithTheNextOne(t *testing.T) {
	r := newUpgraded(t, strictType())
	key := timedKey(r.now, 7)
	r.holdBack(keyedPatch(key))
	r.want("not found", keyedPatch(key))
	r.want("ok", keyedPut(key, "mine"))
	r.has("mine")
}

func TestAnAttemptFromBeforeReceiptsDoesNotFailItsOwnCondition(t *testing.T) {
	r := newUpgraded(t, ordinaryType(replica.DataType{}))
	r.runRelease(7)
	claim := r.swap(timedKey(r.now, 7), "mine")
	r.want("ok", claim)
	r.runRelease(9)
	r.want("ok", claim)
	equal(t, "the values", r.values(), "mine")
}

func TestNoPointerIsWrittenWhileAMemberCannotFollowIt(t *testing.T) {
	c := newPartlyDown(t, 9)
	c.want("ok", keyedCall(0))
	equal(t, "receipts and pointers", len(c.receiptKeys), 1)
}

func TestAPointerReplacesNoReceiptOfAnEarlierRelease(t *testing.T) {
	t.Run("another request", func(t *testing.T) {
		c := newPartlyDown(t, 9)
		c.want("ok", keyedInsertOf(0, "a"))
		c.restart(10)
		c.want("invalid", keyedInsertOf(0, "b"))
	})
	t.Run("a refusal", func(t *testing.T) {
		r := newUpgraded(t, strictType())
		refused := keyedTransaction("key", "mine")
		r.want("ok", refused)
		r.want("ok", keyedPut("other", "{}"))
		r.runRelease(10)
		r.want("ok", refused)
		r.has("{}")
	})
}
