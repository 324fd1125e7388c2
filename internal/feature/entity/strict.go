package entity

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/format/jsonscan"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
)

// errWriteConflict means that another copy of the entity has changed the key since this one had read it.
var errWriteConflict = errors.New("another copy of the entity has changed its state")

// repeatPause is the backoff step for write conflicts. From its second conflict on, a call waits
// for a random time, whose bound grows by repeatPause each time. Otherwise two busy copies of an
// entity could keep aborting each other's slower calls.
const repeatPause = 5 * time.Millisecond

// executeStrict runs one call of a Strict entity. It repeats the call until it no longer conflicts
// with another copy of the entity.
func (e *entity) executeStrict(ctx context.Context, t *queuedCall) (replica.CallAnswer, error) {
	for lost := 0; ; lost++ {
		answer, err := e.tryStrict(ctx, t)
		if err != errWriteConflict {
			return answer, err
		}
		e.runner.metrics.Conflicts.Inc()
		if t.AtMostOnce {
			return answer, errAborted(err)
		}
		e.forget()
		if !clock.Sleep(ctx, time.Duration(e.runner.host.random()%uint64(time.Duration(lost)*repeatPause+1))) {
			return answer, replica.Errorf(replica.KindUnavailable, "%v, and there is no time left to repeat the call",
				err)
		}
	}
}

// tryStrict runs the handler once. The answer is valid only if the in-memory state matched the
// stored one at some point during the call. If the call writes, the conditional write verifies
// that. Otherwise tryStrict verifies it with a read.
func (e *entity) tryStrict(ctx context.Context, t *queuedCall) (none replica.CallAnswer, err error) {
	if t.Target == replica.TargetTimers {
		if _, err := e.load(ctx); err != nil {
			return none, err
		}
		return none, e.wakeUp(ctx, t)
	}
	isCurrent := e.typed == nil || t.AtMostOnce
	if isCurrent {
		if _, err := e.load(ctx); err != nil {
			return none, err
		}
	}
	if e.needsRecordFor(t) {
		if err := e.store(ctx, e.record); err != nil {
			return none, err
		}
	}
	answer, isSettled, err := e.runStrict(ctx, t)
	willBeRetried := err != nil && !isFinal(err)
	if isCurrent || isSettled || willBeRetried {
		return answer, err
	}
	// Nothing was written, so check that the in-memory state was current. Do so even after a panic or a
	// permanent error: stale state may have caused it, and the stored record may already hold the
	// call's answer.
	switch hasChanged, unread := e.load(ctx); {
	case hasChanged:
		return none, errWriteConflict
	case unread != nil:
		return none, unread
	}
	return answer, err
}

// isFinal reports whether err is a permanent error, which clients don't retry.
func isFinal(err error) bool {
	e, ok := errors.AsType[*replica.Error](err)
	return ok && (e.Lasting || e.Kind == replica.KindInvalid)
}

// runStrict runs the method on the state in memory, and stores the record if that is needed.
// isSettled is true if the outcome comes from that write, or from the stored answer to an earlier
// attempt. Otherwise the caller still has to check that the state in memory was current.
func (e *entity) runStrict(ctx context.Context, t *queuedCall) (answer replica.CallAnswer, isSettled bool, err error) {
	r, err := e.runOn(ctx, t, e.record)
	if err != nil || !r.needsWrite {
		return r.answer, r.isRemembered, err
	}
	err = e.store(ctx, r.next)
	if err == nil && r.beginsAttempt {
		return e.runStrict(ctx, t)
	}
	if (t.mayRunTwice() || t.IsFirst) && isUnwritable(err) && r.next.sameEntity(e.record) {
		return r.answer, false, nil // reads go on while nothing can be written
	}
	// A write that was rejected as invalid does not show whether the state in memory was current.
	return r.answer, err == nil || replica.KindOf(err) != replica.KindInvalid, err
}

// callResult is the effect of a call in memory, before it is stored.
type callResult struct {
	answer replica.CallAnswer
	// next is the record after the call.
	next       entityRecord
	needsWrite bool
	// isRemembered is true if the answer is that of an earlier attempt, and the method has not run.
	isRemembered bool
	// beginsAttempt is true if next only adds an attempt for a message. Its handler has to run right
	// after that write, because any failover in between would count as a crash.
	beginsAttempt bool
}

// runOn runs the method of t on the in-memory state, without storing the result. The given record
// must match that state.
func (e *entity) runOn(ctx context.Context, t *queuedCall, before entityRecord) (r callResult, err error) {
	t.published = publications{} // drop the messages of an earlier run that was not committed
	switch {
	case t.isMailboxUpdate:
		return e.applyUpdates(t.updates, before), nil
	case t.isDelivery():
		return e.receive(ctx, t, before)
	}
	r.next = before
	e.undelivered = before.Outbox
	// Looking up the call in a possibly stale record is safe. An answer found there was committed. If a
	// newer record has the answer, the conditional write will fail.
	r.answer, r.isRemembered, err = e.runner.recall(before.dedupLog, t)
	lacksAnswer := t.mayRunTwice() && err == errAnswerDropped || t.repeatsRead && err != nil
	if lacksAnswer || r.answer.Code == unkeptAnswer.Code {
		return e.readAgain(ctx, t, before)
	}
	if r.isRemembered || err != nil {
		return r, err
	}
	r.answer, err = e.runMethod(ctx, t, before.Timers)
	if err != nil {
		return r, err
	}
	r.next, err = e.outcome(before, r.answer.Failed)
	r.needsWrite = !r.next.sameEntity(before)
	onlyReads := !r.needsWrite && len(t.published.messages) == 0
	switch {
	case err != nil, !t.Once && !t.Resent:
	case t.IsFirst && onlyReads: // the caller takes this answer only if it has sent no other attempt
	case t.Resent && !r.needsWrite && e.runner.host.router.IsMirror(e.runner.def.BucketType): // no attempt can change it
	case t.Once:
		err = e.runner.remember(t, &r, before)
		r.needsWrite = true
	default:
		r.next.Resent = slices.Concat(before.Resent, e.runner.resentEntry(t, r.answer))
		r.needsWrite = true
	}
	return r, err
}

// read reads the entity's key. A key without a value is not an error.
func (e *entity) read(ctx context.Context) (client.Object, error) {
	found, err := e.runner.bucket().Get(ctx, e.Key)
	if found.Context == nil && err != nil {
		return found, errorOf(err, "the entity's state can't be read", false)
	}
	return found, nil
}

// load reads the entity's key. If the key has changed since the entity last read or wrote it, load replaces the state.
func (e *entity) load(ctx context.Context) (hasChanged bool, err error) {
	found, err := e.read(ctx)
	if err != nil {
		return false, err
	}
	if e.typed != nil && bytes.Equal(found.Context, e.context) {
		return false, nil
	}
	e.runner.metrics.Loads.Inc()
	e.storedState = storedState{context: found.Context, isStored: len(found.Siblings) > 0}
	if e.isStored {
		e.record, err = decodeRecord(found.Siblings[0].Value)
		if err != nil {
			return false, permanentErrorf("the entity's key holds a value that is not an entity record: %v", err)
		}
	}
	if err := e.restore(e.record); err != nil || e.record.State == nil {
		return true, err
	}
	// Re-encode the state. Another version of the program may have encoded it differently, and a call
	// that changes nothing would then seem to need a write.
	known, err := e.runner.encodeState(e.state)
	if err != nil || bytes.Equal(known, e.record.State) {
		return true, err
	}
	e.record, err = e.withUnknownFields(e.record, known, known)
	return true, err
}

// withUnknownFields returns r with the state after, and with the fields of r.State that this program's
// type lacks. The argument before is this program's encoding of r.State.
func (e *entity) withUnknownFields(r entityRecord, before, after []byte) (entityRecord, error) {
	state, err := jsonscan.KeepUnknown(r.State, before, after, e.state)
	if err != nil {
		return r, permanentErrorf("the stored state has fields that the Go type of service %q lacks at this member, and they would be lost: %v. "+
			"Deploy the code that has the fields. To drop a field, declare it under its stored name, with the tag `json:\"-\"`", e.runner.def.Name, err)
	}
	return r.withState(state, after), nil
}

// restore replaces the entity's in-memory state with the state in the given record.
func (e *entity) restore(from entityRecord) error {
	e.typed, e.state = e.runner.def.New(&e.Handle)
	if from.State == nil {
		return nil
	}
	return e.runner.decodeState(from.State, e.state)
}

func (r *serviceRunner) decodeState(encoded []byte, state any) error {
	if err := r.recovering("decoding a state", func() error { return json.Unmarshal(encoded, state) }); err != nil {
		return permanentErrorf("the stored state does not fit the Go type for the state of service %q: %v", r.def.Name, err)
	}
	return nil
}

func (r *serviceRunner) encodeState(state any) (encoded []byte, err error) {
	if err := r.recovering("encoding a state", func() (err error) {
		encoded, err = json.Marshal(state)
		return err
	}); err != nil {
		return nil, permanentErrorf("the state of service %q can't be encoded: %v", r.def.Name, err)
	}
	return encoded, nil
}

// outcome returns the entity's record with the changes of the handler that just ran. If the handler
// has failed, it rolls back the handler's changes.
func (e *entity) outcome(before entityRecord, hasFailed bool) (entityRecord, error) {
	if hasFailed {
		return before, e.restore(before)
	}
	next := before
	next.Outbox = append(slices.Clip(before.Outbox), e.sent...)
	if e.isDeleted {
		next = next.withState(nil, nil)
		next.Timers = nil
		next.TimerIDs = nil
		e.typed, e.state = e.runner.def.New(&e.Handle)
		return next, nil
	}
	state, err := e.runner.encodeState(e.state)
	if err != nil {
		return next, err
	}
	next.Timers = e.timers
	next.TimerIDs = before.TimerIDs.without(func(name string, _ []byte) bool { return e.timers[name] != before.Timers[name] })
	switch {
	case before.known == nil:
		next.State = state
	case !bytes.Equal(state, before.known):
		if next, err = e.withUnknownFields(next, before.known, state); err != nil {
			return next, err
		}
	}
	if before.State == nil {
		// A read-only call to an entity that does not exist must not create it.
		_, empty := e.runner.def.New(&e.Handle)
		if untouched, _ := e.runner.encodeState(empty); bytes.Equal(state, untouched) {
			next.State = nil
		}
	}
	if bytes.Equal(next.State, before.State) {
		return next, nil
	}
	return next, e.runner.checkLoadable(e.Key, next.State)
}

// store writes the given record with a compare-and-swap. It returns errWriteConflict if the key has
// changed since the entity last read or wrote it.
func (e *entity) store(ctx context.Context, next entityRecord) error {
	r, keep := e.runner, e.runner.retention()
	isExempt := r.isUnderQuota() && !next.addsData(e.record)
	next.dedupLog = next.trimmed(r.host.earliest(), keep)
	next = next.withoutCancelledAttempts()
	next.MessageIDs = next.pendingMessageIDs(e.record, r.host.time().Earliest)
	if !r.def.SendsMessages {
		next.Restores = 0 // no restore can repeat a message, so the record may expire
	}
	r.host.scheduleReview(&next.Mailbox)
	if err := e.arm(ctx, &next); err != nil {
		return err
	}
	if err := e.armWaiting(ctx, &next); err != nil {
		return err
	}
	value, err := next.encode()
	for err == nil && len(value) > r.host.router.ValueBytesMax() && len(next.Calls) > 0 {
		// The state comes before the answers, which only a retry needs. The ids stay, so no call runs twice.
		next.dedupLog = next.withAnswersUpTo(len(next.Calls) / 2)
		value, err = next.encode()
	}
	if err != nil {
		return permanentErrorf("the entity's record can't be encoded: %v", err)
	}
	var expiry time.Time
	if next.isEmpty() && next.Restores == 0 && len(next.MessageIDs) == 0 {
		expiry = r.host.time().Latest.Add(2*next.longestWindow(keep) + clockSkewMax)
	}
	if isExempt {
		// Deletions, postponed timers and deliveries go on while a storage quota is used up.
		ctx = exempt.From(ctx, exempt.Quotas)
	}
	written, err := r.bucket().Put(ctx, e.Key, value, client.IfMatch(e.context),
		client.ContentType("application/json"), client.WithExpiry(expiry))
	if errors.Is(err, client.ErrInvalid) {
		r.problems.add(reading.EntityFailing, e.Key, "its state is too large, or a quota is used up")
		e.disarm(ctx, next)
	}
	if errors.Is(err, client.ErrPrecondition) {
		return errWriteConflict
	} else if err != nil {
		return errorOf(err, "the entity's state can't be stored", true)
	}
	for _, old := range e.entriesOnlyIn(e.record, next) {
		r.timers.retire(e.Key, old)
	}
	before := e.record.Mailbox
	e.record = next
	e.record.freedBytes = 0
	e.context = written.Context
	e.isStored = true
	e.mailboxStored(before)
	return nil
}
