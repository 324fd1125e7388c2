package idempotency

import (
	"bytes"
	"errors"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// This file chooses the request id that all attempts with one idempotency key share.

// chooseID sets r.ID, the request id for all attempts under the new receipt r. The parameter
// earlier is the receipt that r replaces: it is zero, or records only attempts that had no effect.
func (a *keyedAttempt) chooseID(r *requestReceipt, earlier requestReceipt, now time.Time) {
	// A request that takes no id of a series prefers the id that is encoded in its idempotency key,
	// because an attempt without a receipt has used that one. Two different requests must not share
	// an id, though, so there are two exceptions:
	//   - This is a transaction. A put with the same idempotency key would go unnoticed, because it
	//     has a separate receipt.
	//   - A different request has used the idempotency key. The stored key may remember refusing
	//     it.
	_, isTransaction := a.request.Message.(*ringdv1.TransactRequest)
	isSameRequest := bytes.Equal(earlier.ID, a.key.id[:]) && bytes.Equal(earlier.Fingerprint, r.Fingerprint)
	isFree := earlier.ID == nil || isSameRequest
	mayUseEncoded := isFree && !isTransaction && a.key.isCurrent(now, a.service.member.State().Settings.OnceWindow)

	written, takesSeries := a.seriesKey()
	r.IsStrictOnce = takesSeries && !a.request.isCall() && a.service.check.IsStrict(written.Type)
	var id causal.RequestID
	switch {
	case takesSeries:
		a.releaseID() // release the id from a previous try, whose receipt lost a race with another attempt
		a.takenFor = written.Type + written.Bucket + written.Key
		id = a.service.series.Take(a.takenFor, now)
		a.takenID = id
	case mayUseEncoded:
		id = a.key.id
	default:
		id = a.randomID(now)
	}
	r.ID = id[:]
}

// releaseID returns the request id that this attempt reserved, if any, to its series.
func (a *keyedAttempt) releaseID() {
	if a.takenID != (causal.RequestID{}) {
		a.service.series.Release(a.takenFor, a.takenID)
		a.takenID = causal.RequestID{}
	}
}

// refusesID reports whether err may mean that the key can't store another exactly-once id, or
// rejects the id's timestamp.
func refusesID(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	return ok && (replica.ReasonOf(e) == replica.ReasonKeyFull || e.Field == "request_id" ||
		e.Kind == replica.KindNotOwner)
}

// seriesKey returns the stored key that will remember the request's id for deduplication. It
// returns false if the id should not come from a series.
func (a *keyedAttempt) seriesKey() (replica.Key, bool) {
	if a.isIDRefused {
		return replica.Key{}, false
	}
	if a.primary != (replica.Key{}) {
		return a.primary, true
	}
	if a.request.isCall() {
		return replica.Key{Bucket: a.target.Bucket, Key: a.request.subject()}, true
	}
	// A series keeps ids from piling up in a key that is written repeatedly. Inserts and
	// counter increments don't need it, because each writes a new key.
	t, _ := a.service.member.State().BucketType(a.target.Type)
	sharesKey := a.target.Key != "" && t.Data.Kind != crdt.Counter
	return a.target, sharesKey && (t.Linearizable || a.request.isOnce())
}
