package request

import (
	"errors"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/request/idempotency"
	"github.com/ringd/ringd/replica"
)

func TestARetriedDeletionDeletesNothingNewer(t *testing.T) {
	r := newTransactor(t, ordinaryType(replica.DataType{}))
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
	r := newTransactor(t, strictType())
	put := keyedPut("key", "mine")
	r.interrupt(put)
	r.othersWriteWithKeys("other")
	r.want("ok", put)
	r.has("mine")
}

func TestAKeyFromTheFutureIsRememberedUntilItIsTooOld(t *testing.T) {
	const ahead = idempotency.ClockSkewMax / 2
	r := newTransactor(t, strictType())
	r.want("ok", keyedPut(timedKey(r.now, 7), "first"))
	r.now = r.now.Add(5 * idempotency.ClockSkewMax) // from now on, the ids come from a series
	put := keyedPut(timedKey(r.now.Add(ahead), 7), "mine")
	r.want("ok", put)
	r.othersWrite(1)
	r.now = r.now.Add(r.state.Settings.OnceWindow + ahead/2)
	r.want("ok", put)
	r.has("other")
}

func TestARaisedWindowDoesNotCoverEarlierKeys(t *testing.T) {
	r := newTransactor(t, strictType())
	r.want("ok", keyedPut(timedKey(r.now, 7), "first"))
	r.now = r.now.Add(5 * idempotency.ClockSkewMax) // from now on, the ids come from a series
	earlier := keyedPut(timedKey(r.now, 7), "mine")
	r.want("ok", earlier)
	r.othersWrite(1)

	window := r.state.Settings.OnceWindow
	r.state.Settings.OnceWindow = 10 * window
	r.state.WindowRaises = []state.WindowRaise{{From: window, Until: r.now.Add(idempotency.ClockSkewMax).UnixMilli()}}
	r.want("ok", earlier)
	r.now = r.now.Add(2 * idempotency.ClockSkewMax)
	later := keyedPut(timedKey(r.now, 7), "later")
	r.now = r.now.Add(2 * window)
	r.want("invalid", earlier)
	r.has("other")
	r.want("ok", later)
}

func TestAnAttemptThatOutlastsItsReceiptIgnoresTheNextOne(t *testing.T) {
	for name, meanwhile := range map[string]func(*transactor) error{
		"it is refused, and the same request has an open attempt": func(r *transactor) error {
			r.holdBack(keyedPut("key", "mine"))
			return errBusy
		},
		"it is lost, and another request is applied": func(r *transactor) error {
			r.want("ok", keyedPut("key", "another"))
			return errLost
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTransactor(t, strictType())
			r.around = func(func() error) error {
				r.now = r.now.Add(r.state.Settings.OnceWindow + time.Hour)
				return meanwhile(r)
			}
			r.want("unknown", keyedPut("key", "mine"))
		})
	}
}

func TestAnAttemptStaysOpenAfterAnInternalError(t *testing.T) {
	r := newTransactor(t, strictType())
	put := keyedPut("key", "mine")
	r.around = func(write func() error) error { return errors.Join(write(), errors.New("a fault")) }
	r.want("internal error", put)
	r.othersWrite(1)
	r.want("ok", put)
	r.has("other")
}

// The stored key remembers that it has refused the id which the idempotency key encodes.
func TestARefusedRequestSharesNoIDWithTheNextOne(t *testing.T) {
	r := newTransactor(t, strictType())
	key := timedKey(r.now, 7)
	r.holdBack(keyedPatch(key))
	r.want("not found", keyedPatch(key))
	r.want("ok", keyedPut(key, "mine"))
	r.has("mine")
}

func TestAPointerReplacesNoReceiptOfAnEarlierRelease(t *testing.T) {
	t.Run("another request", func(t *testing.T) {
		c := newPartlyDown(t)
		c.want("ok", keyedInsertOf(0, "a"))
		c.storeReceiptsAsRelease05()
		c.want("invalid", keyedInsertOf(0, "b"))
	})
	t.Run("a refusal", func(t *testing.T) {
		r := newTransactor(t, strictType())
		refused := keyedTransaction("key", "mine")
		r.want("ok", refused)
		r.storeReceiptsAsRelease05()
		r.want("ok", keyedPut("other", "{}"))
		r.want("ok", refused)
		r.has("{}")
	})
}

// Nobody can tell whether the receipt of such a key has expired.
func TestAKeyThatIsOlderThanTheWindowIsRefusedWithoutATrace(t *testing.T) {
	c := newPartlyDown(t)
	insert := keyedInsertOf(0, "a").(*ringdv1.InsertRequest)
	insert.RequestId = keyedPut(timedKey(c.now.Add(-c.state.Settings.OnceWindow-time.Minute), 7), "").RequestId
	c.want("invalid", insert)
	equal(t, "receipts, pointers and values", len(c.receiptKeys)+len(c.written), 0)
}

// The receipt would lie where no later attempt looks for it.
func TestACallOfAnUnknownServiceGetsNoReceipt(t *testing.T) {
	c, request := newPartlyDown(t), keyedCall(0).(*ringdv1.CallRequest)
	request.Service = "unknown"
	c.want("invalid", request)
	equal(t, "receipts and pointers", len(c.receiptKeys), 0)
}

func TestAPointerStaysWhileItsReceiptCannotBeRead(t *testing.T) {
	c := newPartlyDown(t)
	c.unreadable = make(map[replica.Key]bool)
	for n := range 10 {
		c.want("ok", keyedInsertOf(n, "a"))
		for k := range c.receiptKeys {
			c.unreadable[k] = strings.Contains(k.Key, ".") // a pointer has a bare name
		}
		c.send(keyedInsertOf(n, "another request, with another home")) // it may go on without a pointer
		clear(c.unreadable)
		inserts := len(c.written)
		c.want("ok", keyedInsertOf(n, "a"))
		equal(t, "the inserts after a retry", len(c.written), inserts)
	}
}

// Each further series takes space in the key.
func TestARetryOfAFinishedRequestUsesUpNoSeries(t *testing.T) {
	r := newTransactor(t, strictType())
	r.want("ok", keyedPut("key", "mine"))
	first := r.written.Request
	r.want("ok", keyedPut("key", "mine"))
	r.want("ok", keyedPut("next", "next"))
	equal(t, "the series goes on", r.written.Request.Supersedes(first), true)
}

// A later id of the same series would make the key take the request for one that it has forgotten.
func TestAnOvertakenRequestKeepsItsID(t *testing.T) {
	r, put := newTransactor(t, strictType()), keyedPut("key", "mine")
	r.around = func(func() error) error {
		r.holdBack(put)
		r.around = func(func() error) error { return errLost }
		return errBusy
	}
	r.want("unknown", put)
	id := r.written.Request
	r.want("ok", keyedPut("next", "next"))
	equal(t, "the series goes on", r.written.Request.Supersedes(id), false)
}

// Without a version to compare, only the id keeps a write from being applied twice.
func TestAFullKeyRefusesAnExactlyOncePut(t *testing.T) {
	r := newTransactor(t, strictType())
	r.around = func(func() error) error { return replica.ReasonKeyFull.Errorf("is full") }
	r.want(replica.KindOverloaded.String(), keyedPut("key", "mine"))
	r.has("")
}
