package onewriter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

const (
	// attemptsMax limits the attempts of a request that is safe to retry.
	attemptsMax = 3
	// appliedWithin is how long after its answer a write in doubt may still be applied.
	appliedWithin = time.Minute
	// refusedPercent is the share of a key's writes for which operations that its type refuses can be picked.
	refusedPercent = 15
)

// write sends one operation of the given class for the key, and records its outcome in the model.
func (k *key) write(ctx context.Context, a operationClass, s phaseOptions) {
	b := k.bucket
	isRefused := func(o *operation) bool { return o.needsStrict && !b.typ.kind.isStrict() }
	triesRefused := chance(k.rng, refusedPercent)
	fitting := filter(operations, func(o *operation) bool {
		return o.one != nil && o.fits(b.typ.kind) && (o.lone || !s.lone) && (triesRefused || !isRefused(o))
	})
	if aimed := filter(fitting, func(o *operation) bool { return o.aim == a }); len(aimed) > 0 || s.lone {
		fitting = aimed
	}
	if len(fitting) == 0 || k.Retired() || k.open != nil {
		return
	}
	o, q := generateOperation(k.rng, fitting), b.request(k.rng, s.favourite)
	q.key = k
	if chance(k.rng, 80) {
		q.frontEnd = k.frontEnd
	}
	if s.lone {
		q.frontEnd = pick(k.rng, viaHTTP, viaGRPC)
		q.at = s.favourite
		q.quorum = "one"
	} else if o.needsRead && (k.read == nil || chance(k.rng, 50) || o.freshRead) {
		k.get(ctx, readPlan{favourite: s.favourite})
	}
	q.frontEnd = o.senders.draw(k.rng, q.frontEnd)
	if o.needsRead && k.read == nil {
		return
	}
	effect := o.one(q)
	if effect.IsZero() || !k.Takes(effect) {
		return
	}
	if !s.lone {
		q.generateDelivery(o, s)
	}
	if isRefused(o) {
		q.expectRefusal(ctx, o)
		return
	}
	began := b.now()
	err := q.deliver(ctx, o)
	q.enter(o, k, effect, model.Span{Began: began, Ended: b.now()}, err)
	k.open = q.leftOpen(o, began, err, func(*key) model.Effect { return effect })
	b.report.count(o.name, q.frontEnd, outcomeOfWrite(err))
}

// expectRefusal sends a write that the key's type does not take. The model stays as it is, even if
// the answer is lost, so later reads show that the write had no effect.
func (q *request) expectRefusal(ctx context.Context, o *operation) {
	k, began := q.key, q.now()
	err := q.attempt(ctx, o.name, o.senders)
	k.trace = append(k.trace, traceLine{at: began, text: brief(fmt.Sprintf("%s%s %s: %s",
		o.name, q.text, q.route(), outcomeText(q.answer, err)))})
	if err == nil {
		k.fail("the answer", "the manual refuses this request unless the key is strict")
	}
}

func (q *request) generateDelivery(o *operation, s phaseOptions) {
	var possible []deliveryMode
	if o.deliveries != nil {
		possible = o.deliveries(q)
	}
	oncePercent := 25
	if s.silent && q.typ.kind.isStrict() {
		oncePercent = 90 // the manual says that the others end unknown while the key's first owner is silent
	}
	switch {
	case slices.Contains(possible, exactlyOnce) && chance(q.rng, oncePercent):
		// An overwrite leaves the values that are not older than its id, which counts milliseconds.
		time.Sleep(2 * time.Millisecond)
		q.delivery = exactlyOnce
		q.id = client.NewRequestID()
		if (q.frontEnd == viaHTTP || q.frontEnd == viaGRPC) && chance(q.rng, 60) {
			q.idempotencyKey = fmt.Sprintf("order %016x%016x", q.rng.Uint64(), q.rng.Uint64())
		}
	case slices.Contains(possible, atMostOnce) && !q.key.InDoubt() && chance(q.rng, 2):
		q.delivery = atMostOnce
	}
}

// deliver sends a write once. Only an exactly-once write is sent again: if its outcome is unknown,
// and occasionally for no reason.
func (q *request) deliver(ctx context.Context, o *operation) error {
	err := q.attempt(ctx, o.name, o.senders)
	// Each call of ringctl generates an id of its own.
	if q.delivery != exactlyOnce || q.frontEnd == viaRingctl {
		return err
	}
	hasReceipt := q.hasReceipt()
	if err == nil && hasReceipt && chance(q.rng, 40) {
		// Pretend that the answer was lost, so that the model checks the retry's answer.
		lost := q.answer
		q.at = q.anyMember(q.rng)
		q.answer = model.Done
		q.text += fmt.Sprintf(" (sent again after the answer %s)", outcomeText(lost, nil))
		if again := q.attempt(ctx, o.name, o.senders); again == nil || errors.Is(again, errInvalid) {
			return again
		}
		q.answer = lost
	}
	if err == nil && q.answer == model.Done && q.condition == always && chance(q.rng, 20) {
		again := *q
		again.at = q.anyMember(q.rng)
		q.text += fmt.Sprintf(" (and again at %v: %s)",
			again.at, outcomeText(model.Done, again.attempt(ctx, o.name, o.senders)))
	}
	for n := 1; n < attemptsMax && outcomeOfWrite(err) == unknown; n++ {
		q.at = q.anyMember(q.rng)
		q.answer = model.Done
		q.text += " (sent again)"
		// Without a receipt, a refusal says nothing about the earlier attempt.
		if q.attempt(ctx, o.name, o.senders) == nil &&
			(hasReceipt || (q.answer != model.Unmet && q.answer != model.NotFound)) {
			return nil
		}
	}
	return err
}

// enter records the outcome of a write in a key's trace and model.
func (q *request) enter(o *operation, k *key, effect model.Effect, at model.Span, err error) {
	k.trace = append(k.trace, traceLine{at: at.Began, text: brief(fmt.Sprintf("%s%s %s: %s after %v",
		o.name, q.text, q.route(), outcomeText(q.answer, err), (at.Ended - at.Began).Round(time.Millisecond)))})
	k.lastWrite = o.name
	k.expires = k.expires || q.lifetime() == shortTTL
	switch outcome := outcomeOfWrite(err); {
	case errors.Is(err, errInvalid):
		k.fail("the refusal", "the manual allows this request")
	case outcome == refused:
	case outcome == unknown && o.piecemeal:
		k.Retire()
	case outcome == unknown || q.delivery == atMostOnce || q.quorum == "one":
		if q.delivery == atMostOnce && err == nil {
			k.atMostOnce = true
		}
		k.Doubt(effect, model.Span{Began: at.Began, Ended: at.Ended + appliedWithin})
	default:
		k.apply(o.name, effect, at, q.answer)
	}
}

// write sends an operation on the whole bucket, and records its outcome in the models of the keys.
func (b *bucket) write(ctx context.Context, o *operation, s phaseOptions) {
	if b.open != nil {
		return
	}
	q := b.request(b.rng, s.favourite)
	if chance(b.rng, 15) {
		q.frontEnd = viaRingctl
	}
	q.frontEnd = o.senders.draw(b.rng, q.frontEnd)
	if o.needsRead {
		q.before = b.request(b.rng, s.favourite)
		if !q.before.read(ctx, snapshot, readPlan{}) {
			return
		}
	}
	effectOn := o.whole(q)
	if effectOn == nil {
		return
	}
	if o.deliveries != nil {
		q.generateDelivery(o, s)
	}
	began := b.now()
	err := q.deliver(ctx, o)
	// An operation that goes piece by piece may have done a part before it was refused. The manual
	// says to run it again.
	for n := 1; o.piecemeal && errors.Is(err, errRefused); n++ {
		if n == attemptsMax {
			err = fmt.Errorf("a part may be done: %s", err.Error())
			break
		}
		sleep(ctx, time.Second)
		q.text += " (run again)"
		err = q.attempt(ctx, o.name, o.senders)
	}
	at := model.Span{Began: began, Ended: b.now()}
	outcome := outcomeOfWrite(err)
	q.isAnswered = err == nil
	b.open = q.leftOpen(o, began, err, effectOn)
	for _, k := range b.keys {
		effect := effectOn(k)
		if effect.IsZero() {
			k.trace = append(k.trace, traceLine{at: began, text: o.name + " of other keys"})
			continue
		}
		// An import or a restore need not write a value that the key has, so the model can't tell
		// what a context covers.
		if !effect.Removes() {
			k.read = nil
		}
		if outcomeOfWrite(q.failed[k.name]) == unknown {
			outcome = unknown
		}
		q.enter(o, k, effect, at, errors.Join(err, q.failed[k.name]))
	}
	b.report.count(o.name, q.frontEnd, outcome)
}
