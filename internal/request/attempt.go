package request

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/register"
	"github.com/ringd/ringd/replica"
)

// attempt is one arrival of a request that has an idempotency key. It takes three steps:
//
//	begin   counts the attempt in the request's receipt, or finds the outcome there
//	run     carries the operation out, under the receipt's request id
//	settle  stores in the receipt how that has ended, and decides what the caller may be told
//
// The operation gets a copy of the request with an ordinary request id, so it needs to know nothing of this.
type attempt struct {
	core    *Core
	op      *operation
	request keyedRequest
	key     idempotencyKey
	// target is what the request names. Its Key is empty if the request names no stored key.
	target replica.Key
	end    deadline
}

const (
	// stepTimeMin is the least time for a step, even if the request's timeout is over. A step that is cut short leaves its
	// attempt open, and on a busy key no retry could then tell whether the condition has held.
	stepTimeMin = time.Second
	// storedAnswerBytesMax bounds the answer in a receipt. It allows for the result of any exactly-once call. With a larger
	// answer, a retry runs the operation again, under the same request id. That of a transaction is told of the commit
	// without the results.
	storedAnswerBytesMax = 128 << 10
)

// errTooLate is the error of an attempt that has no time left to run. It is reported as any timeout of a write.
var errTooLate = &replica.Error{Kind: replica.KindUnknown, MaybeApplied: true, Message: "the timeout was over once the idempotency key was recorded"}

// attempt carries out a call whose request has an idempotency key.
func (c *call) attempt() (proto.Message, error) {
	agreed, err := c.core.state()
	if err != nil {
		return nil, err
	}
	r, on := keyedRequest{c.request.(proto.Message)}, c.op.rangeOf(c.request)
	a := &attempt{
		core: c.core, op: c.op, request: r, key: idempotencyKeyFrom(c.request.(identified).GetRequestId()),
		target: replica.Key{Type: on.Type, Bucket: string(on.Bucket), Key: string(r.storedKey().GetKey())},
	}
	a.key = a.key.at(a.target.Key)
	if !r.needsReceipt() {
		return a.runWithoutReceipt(c.ctx)
	}
	if obstacle := agreed.CheckKeepsReceipts(); obstacle != nil {
		if window := agreed.Settings.OnceWindow; r.isOnce() && !a.key.isCurrent(c.core.member.TimeOfDay().Latest, window) {
			return nil, replica.Invalid("request_id", "for now, an idempotency key has to begin with a time of the last %v. Use a new UUID of version 7, or 12 hex digits of the time in Unix milliseconds followed by 20 random ones. Other keys are refused because %v", window, obstacle)
		}
		return a.runWithoutReceipt(c.ctx)
	}
	if a.end, err = a.deadline(c.ctx); err != nil {
		return nil, err
	}
	// A caller that has left will try again, and then needs the outcome.
	return a.runWithReceipt(context.WithoutCancel(c.ctx))
}

// runWithoutReceipt uses the key as the request id if it has that form, as members of earlier releases do.
func (a *attempt) runWithoutReceipt(ctx context.Context) (proto.Message, error) {
	id := cmp.Or(a.key.id, newRequestID())
	return a.run(ctx, a.request.copyWithID(id[:]))
}

func (a *attempt) run(ctx context.Context, r keyedRequest) (proto.Message, error) {
	return a.op.run(&call{core: a.core, caller: CallerOf(ctx), op: a.op, ctx: ctx, request: r.Message})
}

// deadline returns when the operation would give up if the request had no key.
func (a *attempt) deadline(ctx context.Context) (deadline, error) {
	timeout, err := TimeoutFrom(a.request.timeout())
	if err != nil {
		return deadline{}, err
	}
	callersEnd, hasEnd := ctx.Deadline()
	t := replica.BucketType{Time: replica.DefaultTimeout}
	if _, isCall := a.request.Message.(*ringdv1.CallRequest); !isCall {
		t, err = a.core.member.BucketType(ctx, a.target.Type)
	} else if hasEnd {
		t.Time = time.Until(callersEnd)
	}
	if end := deadlineAfter(timeout, t); !hasEnd || time.Time(end).Before(callersEnd) {
		return end, err
	}
	return deadline(callersEnd), err
}

// stepEnd returns the deadline of a step that begins now.
func (a *attempt) stepEnd() deadline {
	return deadline(clock.Now().Add(max(a.end.left(), stepTimeMin)))
}

func (a *attempt) runWithReceipt(ctx context.Context) (proto.Message, error) {
	k, begun, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	if begun.hasOutcome() {
		return a.outcomeIn(begun)
	}
	if clock.Now().After(time.Time(a.end)) {
		return a.settle(ctx, k, begun, nil, errTooLate)
	}
	r, end := a.request.copyWithID(begun.ID), a.end
	if _, hasCondition := r.condition(); hasCondition {
		end = a.stepEnd()
	}
	r.setTimeout(durationpb.New(end.left()))
	if deletion, ok := r.Message.(*ringdv1.DeleteRequest); ok && begun.Context != nil {
		deletion.Context = begun.Context
	}
	if a.requiresVersion() {
		// The condition lets one attempt through at most, so the key need not remember the id for once_window.
		o := r.options()
		o.Delivery, o.Repeated = ringdv1.Delivery_DELIVERY_AT_LEAST_ONCE, begun.Open > 1
	}
	answer, err := a.run(ctx, r)
	return a.settle(ctx, k, begun, answer, err)
}

// requiresVersion reports whether the request is a compare-and-set of a strict key, or a transaction that contains one.
func (a *attempt) requiresVersion() bool {
	if r, ok := a.request.Message.(*ringdv1.TransactRequest); ok {
		return isDecisive(r)
	}
	sealed, _ := a.request.condition()
	seen, err := a.core.open(a.target, sealed)
	return err == nil && a.core.isStrict(a.target.Type) && register.Version(seen) != 0
}

// begin returns the request's receipt, which either has an outcome or counts this attempt.
func (a *attempt) begin(ctx context.Context) (*receiptKey, receipt, error) {
	c := a.core
	k, err := c.receiptKeyNamed(ctx, hashOf(c.sealedName(a.target.Type), a.target.Bucket, a.request.subject(), a.key.text), a.stepEnd())
	if err != nil {
		return nil, receipt{}, err
	}
	agreed := c.member.State()
	if a.target.Key != "" {
		k.moveTo(agreed.Ring, agreed.ObjectPartition(a.target)) // so that the request needs no further members to be up
	}
	fingerprint, err := a.request.fingerprint(a.op.method, userOf(ctx))
	if err != nil {
		return nil, receipt{}, err
	}
	// Most keys are new, so the first step assumes that, and saves a read. A key that is too old has to be looked up.
	now, window := c.member.TimeOfDay().Earliest, agreed.Settings.OnceWindow
	var tooOld error
	if a.request.isOnce() {
		tooOld = a.key.checkAge(now, window)
	}
	k.isKnown = tooOld == nil
	begun, err := k.change(ctx, a.request.onlyRemoves(), func(r receipt) (receipt, error) {
		return r.begin(fingerprint, func() (receipt, error) {
			if tooOld != nil {
				return r, tooOld
			}
			return a.firstReceipt(ctx, fingerprint, now, window)
		})
	})
	if err != nil {
		return nil, begun, noReceipt(err)
	}
	return k, begun, nil
}

// firstReceipt returns the receipt of a request that no earlier attempt with a receipt can have applied.
func (a *attempt) firstReceipt(ctx context.Context, fingerprint []byte, now time.Time, window time.Duration) (r receipt, err error) {
	id := a.key.id // an attempt from before the upgrade has used this one
	// A put with the same idempotency key has a receipt of its own. With its id, a transaction would count as its retry.
	if _, isTransaction := a.request.Message.(*ringdv1.TransactRequest); isTransaction || !a.key.isCurrent(now, window) {
		random := newRequestID()
		id = causal.NewRequestID(now, [10]byte(random[6:]))
	}
	r = receipt{Fingerprint: fingerprint, ID: id[:], Open: 1}
	if r.Expiry, err = a.core.expiryAfter(window); err != nil {
		return r, err
	}
	d, isDeletion := a.request.Message.(*ringdv1.DeleteRequest)
	if !isDeletion || d.IfMatch || len(d.Context) > 0 || a.core.isStrict(a.target.Type) {
		return r, nil
	}
	// If each attempt read for itself, a retry could delete a later value.
	found, err := a.core.get(ctx, &ringdv1.GetRequest{Key: d.Key, Head: true, R: CountTo(replica.Quorum), Sloppy: new(false), Timeout: durationpb.New(a.end.left())})
	r.Context, r.IsApplied = found.GetContext(), len(found.GetContext()) == 0
	return r, err
}

// settle returns the outcome of an attempt whose operation has returned answer and err.
func (a *attempt) settle(ctx context.Context, k *receiptKey, begun receipt, answer proto.Message, err error) (proto.Message, error) {
	step := a.ending(begun, answer, err)
	if step == nil {
		return answer, err // the attempt stays open
	}
	k.deadline = a.stepEnd()
	after, failure := k.change(ctx, true, func(r receipt) (receipt, error) {
		if !r.continues(begun) {
			return r, errors.New("the receipt has expired")
		}
		return step(r), nil
	})
	switch transacted, _ := answer.(*ringdv1.TransactResponse); {
	case len(transacted.GetResults()) > 0: // the receipt may lack them
		return answer, nil
	case failure == nil && after.hasOutcome():
		return a.outcomeIn(after)
	case err == nil && !isRefusal(answer), failure == nil && after.isVoid():
		return answer, err
	}
	return nil, failedAfterWrite("another attempt with this idempotency key may have had an effect. This one was refused", cmp.Or(err, errUnmet))
}

// ending returns the step that enters the end of this attempt into the receipt, or nil if the attempt has to stay open.
func (a *attempt) ending(begun receipt, answer proto.Message, err error) func(receipt) receipt {
	// Only a repeated compare-and-set makes the key's leader rule out the other attempts.
	speaksForAll := begun.Open > 1 && a.requiresVersion()
	if err == nil {
		if _, ok := answer.(*ringdv1.TransactResponse); ok && proto.Size(answer) > storedAnswerBytesMax {
			answer = &ringdv1.TransactResponse{Committed: true, Replayed: true}
		}
		encoded, err := proto.Marshal(answer)
		if err != nil || len(encoded) > storedAnswerBytesMax {
			return nil
		}
		if isRefusal(answer) {
			return func(r receipt) receipt { return r.refusedWith(encoded, speaksForAll) }
		}
		return func(r receipt) receipt { return r.applied(encoded) }
	}
	d := Detail(err)
	if !errors.Is(err, errTooLate) && (d.MaybeApplied || d.Code == CodeUnknownOutcome || d.Code == CodeInternal) {
		return nil
	}
	var unmet string
	if _, hasCondition := a.request.condition(); hasCondition && d.Code == CodePrecondition {
		unmet = d.Message
	}
	return func(r receipt) receipt { return r.refused(unmet, speaksForAll) }
}

// outcomeIn returns the outcome that a receipt has.
func (a *attempt) outcomeIn(r receipt) (proto.Message, error) {
	if !r.IsApplied && r.Answer == nil {
		return nil, replica.Errorf(replica.KindPrecondition, "%s", r.Unmet)
	}
	answer := reflect.New(a.op.answerType.Elem()).Interface().(proto.Message)
	if err := proto.Unmarshal(r.Answer, answer); err != nil {
		return nil, failedAfterWrite("the request was applied, but its answer can't be read", err)
	}
	return answer, nil
}
