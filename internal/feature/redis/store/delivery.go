package store

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
)

// In a slow cluster, two owners that execute batches for the same keys can preempt each other's
// Paxos ballots for seconds. These longer timeouts make senders wait before they try a second
// owner.
const (
	// slowReadAfter replaces the setting read_after while pings show that the owners are slow.
	slowReadAfter = time.Second
	// slowAttemptWithin is how long a sender waits for one owner in a slow cluster. It covers the write
	// already in progress there, plus the write of the sender's own batch.
	slowAttemptWithin = 2*keyset.WriteWithin + time.Second
)

// A batchDelivery gets one batch of operations executed by an owner of its keys. It tries the
// owners in order, and moves on when one fails or is unresponsive for the time set by read_after.
// It keeps waiting for an owner that is merely slow.
type batchDelivery struct {
	*batchSender
	steps    []*pendingStep
	batch    keyset.Batch
	attempts keyset.BatchAttempts
	began    time.Time

	// asked lists the owners tried in this pass. awaited lists the owners that have not answered yet.
	asked, awaited []ring.MemberID
	askedAt        time.Time // when the latest attempt began
	refusedAt      time.Time // when the first refusal came, or zero
	failure        error     // the most informative error so far
	timer          loopTimer
	hasEnded       bool
}

// An attemptResult is the outcome of sending a batch to one owner.
type attemptResult struct {
	from   ring.MemberID
	answer keyset.BatchResult
	err    error
}

// deliver starts sending the pending steps to an owner, as one batch. When the delivery ends, it
// has completed every step that the owner did not postpone, and calls s.next.
func (s *batchSender) deliver(pending []*pendingStep) {
	d := &batchDelivery{
		batchSender: s,
		steps:       pending,
		began:       clock.Now(),
		failure:     errSilent,
		timer:       loopTimer{loop: s.loop},
	}
	d.batch.BatchID = keyset.BatchID{
		Sender: s.senderID,
		Serial: s.serial.Add(1),
		SentAt: s.member.TimeOfDay().Latest.UnixMilli(),
	}
	d.batch.Keyset = s.id
	d.batch.Steps = make([]keyset.Step, len(pending))
	for i, e := range pending {
		d.batch.Steps[i] = e.step
	}
	if !s.isJoint {
		d.wait(d.askNext())
		return
	}
	d.batch.Sender++ // a sender has one batch of a keyset in flight, and the member may have an ordinary one too
	d.batch.IsJoint = true
	d.wait(d.ask(pending[0].coordinator))
	d.batch.IsJoint = false
}

// wait schedules afterSilence, which runs unless an attempt ends within the timeout.
func (d *batchDelivery) wait(timeout time.Duration) {
	now := clock.Now()
	d.timer.set(now, now.Add(timeout), d.afterSilence)
}

func (d *batchDelivery) afterAttempt(r attemptResult) {
	switch {
	case d.hasEnded:
	case d.handleResult(r):
		d.end()
	default:
		d.retry(d.isOverloaded(r.err))
	}
}

// isOverloaded reports whether err means that the owner is overloaded rather than faulty.
func (d *batchDelivery) isOverloaded(err error) bool {
	kind := replica.KindOf(err)
	isTimeout := kind == replica.KindUnknown
	if kind == replica.KindOverloaded {
		return !isPermanent(err)
	}
	return isTimeout && d.isSlow()
}

func (d *batchDelivery) afterSilence() {
	if d.keepsWaiting() {
		if d.failOverdueSteps() {
			d.wait(liveness.CheckEvery(d.readAfter()))
		} else {
			d.end()
		}
		return
	}
	for _, owner := range d.awaited {
		d.silent.add(owner)
	}
	d.retry(false)
}

func (d *batchDelivery) retry(isOverloaded bool) {
	switch {
	case !d.failOverdueSteps():
		d.end()
	case isOverloaded: // trying another owner would only add to the load
		d.wait(d.endPass())
	default:
		d.wait(d.askNext())
	}
}

func (d *batchDelivery) end() {
	d.hasEnded = true
	d.timer.stop()
	d.next()
}

// askNext sends the batch to the next untried owner, if there is one. It returns how long to wait
// before checking on the delivery again.
func (d *batchDelivery) askNext() time.Duration {
	owner, ok := d.nextOwner()
	if !ok {
		return d.endPass()
	}
	return d.ask(owner)
}

func (d *batchDelivery) ask(owner ring.MemberID) time.Duration {
	d.asked = append(d.asked, owner)
	d.awaited = append(d.awaited, owner)
	d.batch.IsRepeated = d.attempts.Begin()
	if d.batch.IsRepeated {
		d.counters.Repeats.Add(1)
	}
	d.askedAt = clock.Now()
	d.send(owner)
	return liveness.CheckEvery(d.readAfter())
}

func (d *batchDelivery) readAfter() time.Duration {
	return min(d.member.State().Settings.ReadAfter, callWithin/8)
}

func (d *batchDelivery) endPass() time.Duration {
	d.asked = d.asked[:0]
	return retryBackoff
}

// nextOwner returns the first owner not yet tried in this pass. Owners that are down come last. So
// do recently unresponsive owners, except in a slow cluster, where it matters more that all senders
// choose the same owner.
func (d *batchDelivery) nextOwner() (next ring.MemberID, ok bool) {
	clusterState := d.member.State()
	for _, owner := range ownersOf(clusterState, d.batch.Keyset) {
		switch {
		case slices.Contains(d.asked, owner), slices.Contains(d.awaited, owner),
			len(d.awaited) >= clusterState.Ring.Replicas():
		case d.member.IsUp(owner) && (!d.silent.has(owner) || d.isSlow()):
			return owner, true
		case !ok:
			next, ok = owner, true
		}
	}
	return next, ok
}

// ownersOf returns the owners of the given keyset, in order of preference.
func ownersOf(clusterState *state.State, id keyset.ID) []ring.MemberID {
	return ownersOfKey(clusterState, id.Key())
}

// keepsWaiting reports whether the failure detector recommends waiting longer for the most recently
// tried owner. In a slow cluster, it considers every owner whose answer is outstanding.
func (d *batchDelivery) keepsWaiting() bool {
	// The failure detector gives up on an owner after half of this time. That is more than loadFor, and
	// leaves the next owner a quarter of the call's time.
	timeForAll := min(d.waitTime()*3/2, batchTimeMax)
	w := liveness.OwnerWait{
		Owners:    ownersOf(d.member.State(), d.id),
		Since:     d.askedAt,
		Deadline:  d.began.Add(timeForAll),
		ReadAfter: d.readAfter(),
	}
	if d.checkOwners(d.id.Key()) == liveness.Slow {
		w.ReadAfter = slowReadAfter
	}
	isSlow := d.isSlow()
	if isSlow {
		// The failure detector gives up on an owner halfway to w.Deadline. To wait for
		// slowAttemptWithin, pass twice that time.
		w.Deadline = d.askedAt.Add(2 * slowAttemptWithin)
	}
	return slices.ContainsFunc(d.awaited, func(owner ring.MemberID) bool {
		isLast := len(d.asked) > 0 && owner == d.asked[len(d.asked)-1]
		w.For = owner
		return (isLast || isSlow) && d.member.KeepsWaiting(clock.Now(), w)
	})
}

// send sends the batch to the given owner, and passes the result to afterAttempt on the event loop.
func (d *batchDelivery) send(to ring.MemberID) {
	d.sendBatch(to, &d.batch, func(answer keyset.BatchResult, err error) {
		if err == nil {
			d.silent.remove(to)
		}
		d.loop.do(func() { d.afterAttempt(attemptResult{to, answer, err}) })
	})
}

// sendBatch has an owner, which may be this member, execute a copy of b. It does not block, and neither
// must done.
func (s *Store) sendBatch(to ring.MemberID, b *keyset.Batch, done func(keyset.BatchResult, error)) {
	if to == s.member.ID() {
		s.run(&incomingBatch{batch: *b, done: done})
		return
	}
	steps := len(b.Steps)
	s.member.Forward(to, replica.RedisBatch{
		Body: b.Encode(),
	}, clock.Now().Add(batchTimeMax), func(m replica.RedisAnswer, err error) {
		answer, decodeErr := keyset.DecodeAnswer(m.Body)
		if err == nil && (decodeErr != nil || len(answer.Results) != steps) {
			err = txn.WithOutcome(keyset.ErrFormat, true)
		}
		done(answer, err)
	})
}

// handleResult processes the result of an attempt. If the result is final, it completes the batch's
// steps and returns true.
func (d *batchDelivery) handleResult(r attemptResult) bool {
	d.awaited = slices.DeleteFunc(d.awaited, func(owner ring.MemberID) bool { return owner == r.from })
	if r.err != nil {
		if !txn.MayBeApplied(r.err) {
			d.attempts.Refused()
			d.refusedAt = cmp.Or(d.refusedAt, clock.Now())
		}
		if !isPermanent(d.failure) && (d.failure == error(errSilent) || replica.KindOf(r.err) != replica.KindNotOwner) {
			d.failure = r.err
		}
		return false
	}
	if !d.attempts.Answered(r.answer) {
		d.endPass() // another attempt could still give other results: resend, so that the owner stores them
		return false
	}
	if !d.batch.IsRepeated && time.Since(d.askedAt) > d.readAfter() {
		d.recordSlow()
	}
	for i, result := range r.answer.Results {
		if result.Outcome != keyset.Postponed {
			d.steps[i].end(result, result.Err())
		}
	}
	return true
}

// failOverdueSteps fails the steps that can't wait any longer, and reports whether any step is
// still waiting.
func (d *batchDelivery) failOverdueSteps() (anyWaits bool) {
	now := clock.Now()
	isInDoubt := d.attempts.MayBeApplied()
	_, hasNext := d.nextOwner()
	key := d.id.Key()
	clusterState := d.member.State()
	isDue := func(e *pendingStep) bool { return d.isOverdue(now, key, e.deadline) }
	isLate := now.Sub(d.began) > batchTimeMax || d.isOverdue(now, key, d.began.Add(d.callTime()))
	// A call with many keys has a later deadline, but not for owners that have failed.
	isLate = isLate || now.Sub(d.began) >= d.waitTime() && d.checkOwners(key) == liveness.Failed
	isHopeless := !hasNext && len(d.awaited) == 0 && isPermanent(d.failure)
	isRefused := !d.refusedAt.IsZero() && now.Sub(d.refusedAt) > refusedFor &&
		!clusterState.IsHandingOver(clusterState.Partition(key))
	// Failing one step while its batch is still being retried leaves that step's outcome unknown.
	// So if the batch has certainly not been applied, give up on all of it as soon as one step is
	// overdue. Every step then gets a definite failure.
	isOver := d.ctx.Err() != nil || isLate || isHopeless
	if !isOver && !isInDoubt {
		isOver = isRefused || slices.ContainsFunc(d.steps, isDue)
	}
	for _, e := range d.steps {
		if e.done == nil {
			continue
		}
		if isOver || (isInDoubt && isDue(e)) {
			e.end(keyset.Result{}, txn.WithOutcome(d.failure, isInDoubt))
		}
		anyWaits = anyWaits || e.done != nil
	}
	return anyWaits
}
