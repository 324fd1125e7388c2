package txn

import (
	"errors"
	"strings"

	"github.com/ringd/ringd/replica"
)

var (
	// ErrAborted means that an attempt has lost its locks, and has had no effect. Another attempt may succeed.
	ErrAborted = errors.New("another request has aborted the transaction")
	// ErrRefused means that a step was rejected at one of the transaction's keys, for example because a
	// condition failed. The Host can find the reason in that step's answer.
	ErrRefused = errors.New("the transaction was refused at one of its keys")
	// ErrUnfinished means that a transaction is committed, but that some of its keys don't have their new values yet.
	ErrUnfinished = errors.New("the transaction is committed, but not all of its keys could be reached: their writes will be applied later")
	// ErrBusy means that a request timed out while it waited for other requests on the same key.
	ErrBusy = replica.Errorf(replica.KindUnavailable, "other requests have held the key for too long")
)

// MayBeApplied reports whether a write that failed with err may still have taken effect.
func MayBeApplied(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	return ok && e.MaybeApplied
}

// WithOutcome turns the error of one step into the error of the whole request. mayBeApplied says
// whether the request as a whole may have taken effect.
func WithOutcome(err error, mayBeApplied bool) error {
	if err == nil {
		return nil
	}
	whole := replica.Error{Kind: replica.KindUnavailable, Message: err.Error()}
	if part, ok := errors.AsType[*replica.Error](err); ok {
		whole = *part
	}
	whole.MaybeApplied = mayBeApplied
	if mayBeApplied {
		whole.Kind = replica.KindUnknown
	} else if whole.Kind == replica.KindUnknown {
		whole.Kind = replica.KindUnavailable
		whole.Message = strings.Replace(whole.Message, ": the outcome is unknown", "", 1)
	}
	return &whole
}

// errorOf converts a step's answer to the error that ends the attempt. It returns nil if the step
// succeeded, or is merely blocked by a lock.
func errorOf(a StepResult) error {
	switch {
	case a.Err != nil:
		return a.Err
	case a.Outcome == replica.OutcomeDone, a.Outcome == replica.OutcomeBlocked:
		return nil
	case a.Outcome == replica.OutcomeAborted:
		return ErrAborted
	}
	return ErrRefused
}
