package idempotency

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
)

// This file chooses the request id that all attempts with one idempotency key share.

// BusyKeyIDs is the threshold for a busy key: one that stores at least this many request ids to
// detect duplicates. See needsEncodedID.
const BusyKeyIDs = 32

// chooseID sets r.ID, the request id for all attempts under the new receipt r. The parameter
// earlier is the receipt that r replaces: it is zero, or records only attempts that had no effect.
func (a *keyedAttempt) chooseID(ctx context.Context, r *requestReceipt, earlier requestReceipt, now time.Time) {
	// Prefer the request id that is encoded in the idempotency key, because an attempt made before
	// the cluster supported receipts would have used it. Two different requests must not share an
	// id, though, so there are two exceptions:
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
	id := a.key.id
	switch {
	case mayUseEncoded && (!takesSeries || a.needsEncodedID(ctx, now)):
	case takesSeries:
		a.releaseID() // release the id from a previous try, whose receipt lost a race with another attempt
		a.takenFor = written.Type + written.Bucket + written.Key
		id = a.service.series.Take(a.takenFor, now)
		a.takenID = id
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
	clusterState := a.service.member.State()
	if a.isIDRefused || !clusterState.KeepsOutcomes() {
		return replica.Key{}, false
	}
	if a.primary != (replica.Key{}) {
		return a.primary, true
	}
	if a.request.isCall() {
		return replica.Key{Bucket: a.target.Bucket, Key: a.request.subject()}, clusterState.Has(state.CapabilityCallSeries)
	}
	// A series keeps ids from piling up in a key that is written repeatedly. Inserts and
	// counter increments don't need it, because each writes a new key.
	t, _ := clusterState.BucketType(a.target.Type)
	sharesKey := a.target.Key != "" && t.Data.Kind != crdt.Counter
	return a.target, sharesKey && (t.Linearizable || a.request.isOnce())
}

// needsEncodedID reports whether the request should use the id encoded in its idempotency key,
// rather than one from a series. It should if an attempt may have run under that id before
// the cluster was upgraded to keep receipts.
//
// The stored key must then remember the id for the whole once_window. So if that key already holds
// many ids, and a quorum read shows that this id is not among them, the result is false.
func (a *keyedAttempt) needsEncodedID(ctx context.Context, now time.Time) bool {
	s := a.service
	if a.key.id.Time().After(s.upgrade.usedSince(now).Add(ClockSkewMax)) {
		return false
	}
	if a.request.isCall() {
		return true // only the entity knows which ids it remembers
	}
	writes := []replica.Write{{Key: a.target}}
	if r, ok := a.request.Message.(*ringdv1.UpdateRequest); ok {
		writes = s.translator.UpdateWrites(ctx, r)
	}
	busyFrom := min(BusyKeyIDs, s.member.State().Settings.OnceIDsMax/2)
	isBusy := make([]bool, len(writes))
	mayKnow := make([]bool, len(writes))
	s.workers.Each(len(writes), func(i int) {
		options := replica.Options{R: replica.Quorum, Sloppy: replica.Off, Timeout: a.end.Left()}
		found, err := s.member.Get(ctx, replica.Get{Key: writes[i].Key, Options: options})
		ids := rememberedIDs(found.Object)
		isBusy[i] = len(ids) >= busyFrom
		mayKnow[i] = err != nil || slices.Contains(ids, a.key.id)
	})
	return slices.Contains(mayKnow, true) || !slices.Contains(isBusy, true)
}

// rememberedIDs returns the ids of the requests that o would recognise.
func rememberedIDs(o causal.Object) []causal.RequestID {
	ids := slices.Clone(o.Spent)
	for i := range o.Siblings {
		ids = append(ids, o.Siblings[i].Request)
	}
	if s := o.State(); s != nil {
		for _, w := range s.State.Once {
			ids = append(ids, w.Request)
		}
	}
	return ids
}
