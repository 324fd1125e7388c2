package client

// retryState follows the attempts of one request. It decides whether another attempt is made, and
// which error the caller gets. It is a state machine: requestDriver makes the attempts.
//
// A write is known not to have been applied only if every attempt that was sent ended with an
// answer that says so. If one attempt ended otherwise, the write may have been applied, and only an
// acknowledgement settles that. It proves nothing if a later attempt is refused: the first attempt
// may have been applied, and may be the very reason why a precondition no longer holds. Strict keys
// have further rules: see endedStrict.
type retryState struct {
	write    bool
	inFlight int
	// maybeApplied is true if an attempt of a write has ended and may have been applied.
	maybeApplied bool
	// atMostOnce is true if the write is never retried, so that any failure is final.
	atMostOnce bool
	// returnsValues is true if the write asks for the key's values in its response. A "message too
	// large" error may then refer to the response, so the write may have been applied. Otherwise it can
	// only refer to the request, and nothing was applied.
	returnsValues bool
	// silent is true if an attempt was sent, and given up before it was answered.
	silent bool
	// rejections counts the attempts at which a member rejected the client's certificate or login.
	rejections int
	// settled is true if the error t.final applies to all attempts: none was applied, and none will
	// be. Only a strict key can guarantee that.
	settled bool
	// unconfirmed is an error that does not prove that the write failed. For example, a
	// precondition on a strict key may fail just because another attempt of the same write was
	// applied. A retry with WriteOptions.Repeated asks the member for the real outcome.
	unconfirmed *Error
	// mayRepeatCall is true if the application may itself be retrying this write, so that there may
	// be earlier attempts that are not tracked here. It is set if the caller supplied the request
	// id of a write that is conditional on a version and is not exactly-once.
	mayRepeatCall bool
	// unknowns counts the retries of a write to a strict key that a member answered with "outcome
	// unknown".
	unknowns int
	// isResendRefused is true if a member refused to treat an attempt as the retry of an earlier
	// one (WriteOptions.Resent). Other members would refuse too, so no further such retry is sent.
	isResendRefused bool
	// final is an error that a retry would not change, or nil.
	final *Error
	// failed is the last retryable error, or nil.
	failed *Error
}

// rejectionsMax is how many attempts of one request may fail at TLS or at the login. It allows one
// attempt at each of three owners, and one more.
const rejectionsMax = 4

// retryAction is what the requestDriver does after a failed attempt.
type retryAction uint8

const (
	actionRetry retryAction = iota // make another attempt
	actionWait                     // wait for the attempts in flight, and make no more
	actionEnd                      // return finalError
)

// ended records that an attempt in flight failed with err, and returns what to do next.
func (t *retryState) ended(err *Error) retryAction {
	t.inFlight--
	if t.write && err.MaybeApplied && (t.returnsValues || !err.exceedsMessageSize) {
		t.maybeApplied = true
	}
	final := err.final() || t.atMostOnce
	if err.rejection != nil && !err.MaybeApplied {
		// The member did not look at the request, so even a write that may be sent only once can be retried.
		t.rejections++
		final = t.rejections >= rejectionsMax
	}
	if final {
		t.final = err
		if !t.write {
			return actionEnd
		}
	} else if t.failed == nil || err.fromMember || !t.failed.fromMember {
		// Prefer an error that a member returned: it is more informative than a connection error.
		t.failed = err
	}
	switch {
	case t.final == nil:
		return actionRetry
	case t.inFlight > 0:
		return actionWait
	}
	return actionEnd
}

// endedResent is like retryState.ended, for an attempt that was marked as a retry
// (WriteOptions.Resent). If that attempt may have been applied, the request ends with an unknown
// outcome. If the member only rejected the mark, an unmarked attempt may still succeed.
func (t *retryState) endedResent(err *Error) retryAction {
	if !err.MaybeApplied && (err.Field == "resent" || err.Field == "request_id") {
		t.inFlight--
		t.failed = err
		t.isResendRefused = true
		return actionRetry
	}
	if next := t.ended(err); !err.MaybeApplied {
		return next
	}
	return actionEnd
}

// abandoned records that the client no longer waits for an attempt. The argument is true if the
// attempt had already been sent.
func (t *retryState) abandoned(sent bool) {
	t.inFlight--
	if sent {
		t.silent = true
		t.maybeApplied = t.maybeApplied || t.write
	}
}

// finalError returns the error of the request, once no attempt is in flight and none will be made.
// Its fields come from the most informative failure.
func (t *retryState) finalError() *Error {
	last := t.final
	if last == nil {
		last = t.failed
	}
	switch {
	case t.settled:
		return new(*last)
	case last == nil && !t.silent && !t.maybeApplied:
		return &Error{Code: CodeUnavailable, Message: "no member accepted the request in time"}
	case last == nil:
		return &Error{Code: CodeUnknown, Message: "the member did not answer in time", MaybeApplied: t.maybeApplied}
	}
	e := *last
	e.MaybeApplied = t.maybeApplied
	switch {
	case t.maybeApplied && e.Code != CodeUnknown:
		e.Message = "an earlier attempt got no answer, and the last attempt failed: " +
			e.Code.String() + ": " + e.Message
		e.Code = CodeUnknown
		e.Field = ""
	case t.silent && t.final == nil:
		e.Code = CodeUnknown
	}
	return &e
}
