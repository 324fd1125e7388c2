package strict

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

var (
	errForgotten = unknownForOthers("retrying transaction: the earlier attempt's outcome is no longer known, because a key was written too often since then")
	errUndecided = unknownForOthers("retrying transaction: a condition fails now, but an earlier attempt may still be in flight and commit")
	// errRefusedEarlier is returned for a retry whose conditions hold now, but failed in an earlier
	// attempt. It can't name the failed conditions, because only the fact of the failure was stored.
	errRefusedEarlier = &replica.Error{
		Kind:    replica.KindPrecondition,
		Field:   "conditions",
		Final:   true,
		Message: "a condition did not hold at an earlier attempt",
	}
)

// unknownForOthers returns an error saying that this attempt had no effect, but that another
// attempt of the same request may have.
func unknownForOthers(message string) error {
	return &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true, HadNoEffect: true, Message: message}
}

// refusal determines the transaction's result after one of its lock requests was rejected, for
// example because a condition failed.
func (t *transaction) refusal() (Result, error) {
	r := t.request
	primary := t.verdicts[t.keys[0]]
	switch primary.Outcome {
	case replica.OutcomeApplied:
		return t.replay()
	case replica.OutcomeForgotten:
		return Result{}, errForgotten
	}
	failed, unasked := t.failedInVerdicts()
	isPermanent := func(i int) bool { return r.Conditions[i].Kind == replica.IfVersion }
	hasCause := len(failed) > 0 || t.patchErr != nil
	switch {
	case !hasCause && primary.Outcome == replica.OutcomeRefused:
		// An earlier attempt was rejected, and the transaction's primary (deciding) key has recorded that.
	case !hasCause:
		return Result{}, replica.Errorf(replica.KindInternal, "an owner has refused a transaction without a reason")
	case r.Repeated && r.isWritten(t.keys[0]) && !slices.ContainsFunc(failed, isPermanent):
		isCommitted, err := t.storeRefusal()
		if err != nil {
			return Result{}, txn.WithOutcome(err, true)
		}
		if isCommitted {
			return t.replay()
		}
	}
	found, err := t.readForConditions(unasked)
	if err != nil {
		return Result{}, err
	}
	failed = append(failed, t.failedIn(found)...)
	if len(failed) == 0 && t.patchErr != nil {
		t.patchErr.Final = r.Repeated // the primary has stored the refusal
		return Result{}, t.patchErr
	}
	if len(failed) == 0 {
		return Result{}, errRefusedEarlier
	}
	slices.Sort(failed)
	return Result{Failed: failed}, nil
}

// replay returns the outcome of a request that another attempt has committed.
func (t *transaction) replay() (Result, error) {
	return Result{IsReplay: true}, txn.WithOutcome(txn.Complete(t.txnHost, t.keys[0]), true)
}

// failedInVerdicts returns the indexes of the conditions that failed during locking, and the keys
// whose conditions were not checked.
func (t *transaction) failedInVerdicts() (failed []int, unasked []replica.Key) {
	for _, k := range t.keys {
		verdict, isKnown := t.verdicts[k]
		positions := t.request.conditionsOf(k)
		for at, i := range positions {
			if slices.Contains(verdict.Failed, at) {
				failed = append(failed, i)
			}
		}
		if !isKnown && len(positions) > 0 {
			unasked = append(unasked, k)
		}
	}
	return failed, unasked
}

// storeRefusal records at the transaction's primary key that the request failed, so that no other
// attempt of it can commit later. It reports true if one has already committed. It works by sending
// a write with the request's id and contradictory conditions, which succeeds only if it is
// recognized as a duplicate of a committed request.
func (t *transaction) storeRefusal() (isCommitted bool, _ error) {
	r := t.request
	if !r.KeepsRefusal {
		return false, errUndecided
	}
	_, err := WriteBehindLock(t.Member, replica.Write{
		Key:          t.keys[0],
		Delete:       true,
		IfAbsent:     true,
		IfExists:     true,
		Request:      r.ID,
		Once:         true,
		Repeated:     true,
		KeepsRefusal: true,
	})
	switch {
	case replica.IsFinal(err):
		return false, nil
	case replica.KindOf(err) == replica.KindPrecondition:
		// The failure was not recorded, because the key can't remember more request ids.
		return false, errUndecided
	}
	return err == nil, err
}
