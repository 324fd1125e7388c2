package idempotency

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// keyedAttempt is one execution of a request that has an idempotency key. All attempts of a request
// share a receipt, a stored record of their progress and outcome. An attempt has three steps:
//
//	begin   registers the attempt in the receipt, or finds an earlier outcome there
//	run     executes the operation under the receipt's request id
//	settle  records the result in the receipt, and decides what to report to the client
//
// The operation gets a copy of the request with an ordinary request id, so it needs no knowledge of
// idempotency keys.
type keyedAttempt struct {
	service *Service
	op      Operation
	request idempotentRequest
	key     idempotencyKey
	// target is the bucket or key that the request addresses. Its Key is empty if the request names no
	// stored key.
	target replica.Key
	end    keyio.Deadline
	// write is the request as a replica.Write, with a placeholder request id. It is set only for a
	// valid write of one plain value.
	write replica.Write
	// primary is the key that holds a transaction's commit decision. It is zero unless the request is a
	// valid transaction.
	primary replica.Key
	// takenID is the exactly-once request id that this attempt has reserved for the key a.takenFor, or
	// zero if there is none.
	takenID  causal.RequestID
	takenFor string
	// isIDRefused is set if the stored key has rejected the exactly-once id, and the request is safe to
	// retry without exactly-once delivery.
	isIDRefused bool
	// needsRetry is set if an immediate retry would give a more definite answer.
	needsRetry bool
}

// stepTimeMin is the minimum timeout for each step of an idempotent request, even after the
// request's own timeout. A step that is cut short leaves the attempt's outcome unknown. On a busy
// key, no retry could then tell whether the write's condition had held.
const stepTimeMin = time.Second

// errTooLate is the error of an attempt that has no time left to run. It is reported as any timeout of a write.
var errTooLate = &replica.Error{
	Kind:         replica.KindUnknown,
	MaybeApplied: true,
	Message:      "the request timed out while its idempotency key was being recorded",
}

var errReceiptExpired = errors.New("recording the outcome: the idempotency receipt has expired")

// runWithoutReceipt runs the request without recording its idempotency key. If that key is itself a
// valid request id, it is used as the id.
func (a *keyedAttempt) runWithoutReceipt(ctx context.Context) (proto.Message, error) {
	id := cmp.Or(a.key.id, checks.NewRequestID())
	return a.run(ctx, a.request.copyWithID(id[:]))
}

func (a *keyedAttempt) run(ctx context.Context, r idempotentRequest) (proto.Message, error) {
	return a.op.Run(ctx, r.Message)
}

// deadline returns the deadline that the request would have without an idempotency key.
func (a *keyedAttempt) deadline(ctx context.Context) (keyio.Deadline, error) {
	timeout, err := checks.TimeoutFrom(a.request.timeout())
	if err != nil {
		return keyio.Deadline{}, err
	}
	callersEnd, hasEnd := ctx.Deadline()
	t := replica.BucketType{Time: replica.DefaultTimeout}
	if !a.request.isCall() {
		t, err = a.service.member.BucketType(ctx, a.target.Type)
	} else if hasEnd {
		t.Time = time.Until(callersEnd)
	}
	if end := keyio.DeadlineAfter(timeout, t); !hasEnd || time.Time(end).Before(callersEnd) {
		return end, err
	}
	return keyio.Deadline(callersEnd), err
}

func (a *keyedAttempt) hasTime() bool { return !clock.Now().After(time.Time(a.end)) }

// stepEnd returns the deadline of a step that begins now.
func (a *keyedAttempt) stepEnd() keyio.Deadline {
	return keyio.Deadline(clock.Now().Add(max(a.end.Left(), stepTimeMin)))
}

func (a *keyedAttempt) runWithReceipt(ctx context.Context) (proto.Message, error) {
	k, begun, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	if begun.hasOutcome() {
		return a.outcomeIn(ctx, begun)
	}
	if !a.hasTime() {
		return a.settle(ctx, k, begun, nil, errTooLate)
	}
	r, end := a.request.copyWithID(begun.ID), a.end
	if _, hasCondition := r.condition(); hasCondition {
		end = a.stepEnd()
	}
	r.setTimeout(durationpb.New(end.Left()))
	if deletion, ok := r.Message.(*ringdv1.DeleteRequest); ok && !deletion.IfMatch && begun.Context != nil {
		deletion.Context = begun.Context
	}
	if call, ok := r.Message.(*ringdv1.CallRequest); ok {
		return a.runCall(ctx, k, begun, call)
	}
	switch o := r.options(); {
	case begun.IsStrictOnce:
		o.Delivery = ringdv1.Delivery_DELIVERY_EXACTLY_ONCE
		o.Repeated = begun.Open > 1
	case a.requiresVersion():
		// Exactly-once delivery is not needed, because at most one attempt can pass the version
		// check. That spares the stored key from remembering the request id for once_window.
		o.Delivery = ringdv1.Delivery_DELIVERY_AT_LEAST_ONCE
		o.Repeated = begun.Open > 1
	}
	answer, err := a.run(ctx, r)
	return a.settle(ctx, k, begun, answer, err)
}

// requiresVersion reports whether the request is a compare-and-set of a strict key, or a transaction that contains one.
func (a *keyedAttempt) requiresVersion() bool {
	if r, ok := a.request.Message.(*ringdv1.TransactRequest); ok {
		return isDecisive(r)
	}
	sealed, _ := a.request.condition()
	seen, err := a.service.check.Open(a.target, sealed)
	return err == nil && a.service.check.IsStrict(a.target.Type) && register.Version(seen) != 0
}

// begin registers this attempt in the request's receipt (the record stored for its idempotency
// key), and returns the receipt. If the receipt already has an outcome, it is returned unchanged.
func (a *keyedAttempt) begin(ctx context.Context) (*receiptKey, requestReceipt, error) {
	s := a.service
	k, err := s.receiptKeyNamed(ctx,
		hashOf(s.check.SealedName(a.target.Type), a.target.Bucket, a.request.subject(), a.key.text), a.stepEnd())
	if err != nil {
		return nil, requestReceipt{}, err
	}
	content, err := a.request.content()
	if err != nil {
		return nil, requestReceipt{}, err
	}
	fingerprint := fingerprintOf(a.op.Method, checks.UserOf(ctx), content)
	// Most idempotency keys are new, so assume that no receipt exists, which saves a read. Before
	// refusing a request, though, read its receipt: an earlier attempt may have succeeded.
	now := s.member.TimeOfDay().Earliest
	refusal := a.checkForm(ctx)
	if a.request.isOnce() {
		refusal = cmp.Or(a.key.checkAge(now, s.member.State().OnceWindowAt(a.key.id.Time())), refusal)
	}
	if err := a.place(ctx, k, fingerprint, refusal != nil); err != nil {
		return nil, requestReceipt{}, err
	}
	k.isKnown = refusal == nil
	begun, err := k.change(ctx, a.op.AddsNothing, func(r requestReceipt) (requestReceipt, error) {
		return r.begin(fingerprint, func() (requestReceipt, error) {
			if refusal != nil {
				return r, refusal
			}
			return a.firstReceipt(ctx, r, fingerprint, now)
		})
	})
	if err != nil {
		if !mayHaveHadEffect(err) {
			a.releaseID()
		}
		if errors.Is(err, ErrKeyReused) && a.hasChangedUser(ctx, k.stored) {
			return nil, begun, errUserChanged
		}
		return nil, begun, noReceipt(err)
	}
	if begun.hasOutcome() || !bytes.Equal(begun.ID, a.takenID[:]) {
		a.releaseID() // no attempt will use the id
	}
	return k, begun, nil
}

// firstReceipt returns the idempotency receipt for a request's first attempt. It replaces the given
// receipt, which is zero or records only attempts that had no effect.
func (a *keyedAttempt) firstReceipt(
	ctx context.Context, earlier requestReceipt, fingerprint []byte, now time.Time,
) (r requestReceipt, err error) {
	r = requestReceipt{Fingerprint: fingerprint, User: checks.UserOf(ctx), Open: 1}
	a.chooseID(&r, earlier, now)
	ttl := a.service.member.State().Settings.OnceWindow
	if a.key.isCurrent(now, ttl) {
		// Keep the receipt until the idempotency key would be refused as too old.
		ttl += max(a.key.id.Time().Sub(now), 0)
	}
	r.Expiry, err = a.service.check.ExpiryAfter(ttl)
	if err != nil {
		return r, err
	}
	d, isDeletion := a.request.Message.(*ringdv1.DeleteRequest)
	if !isDeletion || d.IfMatch || len(d.Context) > 0 || a.service.check.IsStrict(a.target.Type) {
		return r, nil
	}
	// For a delete without a causal context, read the context once and store it in the receipt. If each
	// attempt read its own, a retry could delete a later value.
	found, err := a.service.translator.Get(ctx, &ringdv1.GetRequest{
		Key:     d.Key,
		Head:    true,
		R:       counts.To(replica.Quorum),
		Sloppy:  new(false),
		Timeout: durationpb.New(a.end.Left()),
	})
	r.Context = found.GetContext()
	r.IsApplied = len(found.GetContext()) == 0
	return r, err
}

// settle records the operation's result (answer, err) in the idempotency receipt, and returns the
// outcome to report to the client.
func (a *keyedAttempt) settle(
	ctx context.Context, k *receiptKey, begun requestReceipt, answer proto.Message, err error,
) (proto.Message, error) {
	step := a.receiptUpdate(begun, answer, err)
	if step == nil { // the result is not definite, or too large to record
		// Reread the receipt, in case a concurrent attempt has recorded the outcome. That may even
		// be why this attempt failed: once the outcome is recorded, the target key may refuse the
		// id.
		if err != nil && a.hasTime() && k.load(ctx) == nil && k.stored.continues(begun) && k.stored.hasOutcome() {
			return a.outcomeIn(ctx, k.stored)
		}
		if err != nil && k.stored.HasOnlyRead {
			a.needsRetry = true
		}
		return answer, err
	}
	k.Deadline = a.stepEnd()
	after, failure := k.change(ctx, true, func(r requestReceipt) (requestReceipt, error) {
		if !r.continues(begun) {
			return r, errReceiptExpired
		}
		return step(r), nil
	})
	if failure == nil && after.freesID() {
		a.releaseID()
	}
	if failure == nil && begun.IsStrictOnce && !after.hasOutcome() {
		a.isIDRefused = after.isVoid() && refusesID(err) && (a.requiresVersion() || !a.request.isOnce())
		// This attempt began alone and was refused, but an attempt that began later may have been
		// applied. To find out, retry with WriteOptions.Repeated: the key's leader then refuses
		// only if no attempt was or can be applied.
		isOvertaken := begun.Open == 1 && !after.isVoid()
		a.needsRetry = a.isIDRefused || isOvertaken
	}
	switch {
	case a.hasOptionalPart(answer): // the receipt may lack that part
		return answer, nil
	case failure == nil && after.hasOutcome():
		return a.outcomeIn(ctx, after)
	case err == nil && !isRefusal(answer), failure == nil && after.isVoid(), begun.IsStrictOnce && replica.IsFinal(err):
		return answer, err
	}
	return nil, checks.FailedAfterWrite("another attempt with this idempotency key may have had an effect. This one was refused", cmp.Or(err, errUnmet))
}

// receiptUpdate returns the function that records this attempt's result in the idempotency receipt.
// It returns nil if the result is unknown or can't be stored.
func (a *keyedAttempt) receiptUpdate(
	begun requestReceipt, answer proto.Message, err error,
) func(requestReceipt) requestReceipt {
	if begun.IsStrictOnce && replica.IsFinal(err) {
		return func(r requestReceipt) requestReceipt { return r.refusedBy(err, true) }
	}
	// When a strict key's leader refuses a retried compare-and-set or transaction, it also guarantees
	// that no other attempt was or will be applied.
	isStrictRefusal := begun.IsStrictOnce && isRefusal(answer)
	leaderRulesOut := begun.Open > 1 && (a.requiresVersion() || isStrictRefusal)
	speaksForAll := a.neverWrites() || leaderRulesOut
	if err == nil {
		encoded, ok := a.storedAnswer(answer)
		if !ok {
			return nil
		}
		if isRefusal(answer) {
			return func(r requestReceipt) requestReceipt { return r.refusedWith(encoded, speaksForAll) }
		}
		return func(r requestReceipt) requestReceipt { return r.applied(encoded) }
	}
	if !errors.Is(err, errTooLate) && mayHaveHadEffect(err) {
		return nil
	}
	d := checks.Detail(err)
	lacksValue := d.Code == checks.CodeNotFound && d.Field == "key"
	if _, hasCondition := a.request.condition(); hasCondition && (d.Code == checks.CodePrecondition || lacksValue) {
		return func(r requestReceipt) requestReceipt { return r.refusedBy(err, speaksForAll) }
	}
	return func(r requestReceipt) requestReceipt { return r.refused("", speaksForAll) }
}

// mayHaveHadEffect reports whether a write that has ended with err may have been applied, or may yet be.
func mayHaveHadEffect(err error) bool {
	d := checks.Detail(err)
	if d.HadNoEffect {
		return false
	}
	return d.MaybeApplied || d.Code == checks.CodeUnknownOutcome || d.Code == checks.CodeInternal
}

// outcomeIn returns the answer or error stored in r.
func (a *keyedAttempt) outcomeIn(ctx context.Context, r requestReceipt) (proto.Message, error) {
	if !r.IsApplied && r.Answer == nil {
		return nil, r.refusal()
	}
	answer := reflect.New(a.op.AnswerType.Elem()).Interface().(proto.Message)
	if err := proto.Unmarshal(r.Answer, answer); err != nil {
		return nil, checks.FailedAfterWrite("the request was applied, but its answer can't be read", err)
	}
	a.addWrittenValue(ctx, answer)
	return answer, nil
}
