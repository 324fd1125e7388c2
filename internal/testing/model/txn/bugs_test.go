package txn

import (
	"slices"

	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A bug is a rule that is taken out. The empty one is none. The model can't change the product's code, so a bug changes what that
// code is told, or what becomes of its calls.
type bug string

const (
	noNote            bug = "a commit leaves no note"
	forgetFirst       bug = "a commit is forgotten before it is finished"
	noForget          bug = "nobody removes a note"
	decideOnlyLooks   bug = "a settler does not abort the transaction at its primary"
	alwaysRelease     bug = "a settler removes an intent, whatever its primary says"
	primaryLast       bug = "the primary is not locked first"
	finishAnyIntent   bug = "a finish ignores the ticket"
	commitAnyIntent   bug = "a commit ignores the ticket"
	conditionNotHeld  bug = "a key that is not written is not held"
	writePastLock     bug = "a plain write ignores locks"
	readPastIntent    bug = "a read ignores intents"
	readOnce          bug = "a request reads each key only once"
	noMerged          bug = "a read does not say up to where deleted keys are forgotten"
	unknownIsAborted  bug = "a commit with an unknown outcome counts as aborted"
	finishUnawaited   bug = "a transaction succeeds although a finish has failed"
	noConfirm         bug = "a transaction that ends without a commit does not ask whether its locks have held"
	commitNotRepeated bug = "the second copy of a commit passes for the first"
	commitNotRecorded bug = "the primary does not remember the request"
	retryNotRepeated  bug = "a retry passes for a first attempt"
)

// take has a key take a call.
func (b bug) take(k key, c call) (key, quorum.Result) {
	if c.isRead {
		k, r := k.read()
		if b == noMerged {
			r.Merged = 0
		}
		return k, r
	}
	ledger := k.ledger()
	if c.Step == nil {
		if b != writePastLock || ledger.IsEmpty() {
			return k.write(c.Write)
		}
		locked := k.object.State().State
		k, r := k.withState(func(s *causal.State) { s.Ledger = nil }).write(c.Write)
		return k.withState(func(s *causal.State) { s.Ledger = locked.Ledger }), r
	}
	c.Step = new(*c.Step)
	own := ledger.IntentOf(c.Step.Transaction.ID)
	switch isCommit := c.is(replica.StepCommit); {
	case b == noNote && isCommit:
		c.Step.Others = nil
	case b == commitNotRepeated:
		c.Repeated = false
	case b == commitNotRecorded && isCommit:
		c.Request = causal.RequestID{15: 2}
	case own != nil && (b == finishAnyIntent && c.is(replica.StepFinish) || b == commitAnyIntent && isCommit):
		c.Step.Ticket = own.Ticket
	case b == noForget && c.is(replica.StepForget):
		return k, quorum.Result{Step: new(replica.StepAnswer)}
	case b == decideOnlyLooks && c.is(replica.StepDecide):
		_, r := k.write(c.Write)
		return k, r
	case b == conditionNotHeld && c.is(replica.StepLock) && !c.Step.Stages:
		_, r := k.write(c.Write)
		return k, r
	}
	return k.write(c.Write)
}

// run runs an actor.
func (b bug) run(a actor, m *member) (strict.Result, error) {
	a.request.Repeated = a.request.Repeated && b != retryNotRepeated
	ask, firstReads := m.ask, make(map[replica.Key]quorum.Result)
	isSettler := len(a.request.Operations) == 0
	if b == primaryLast {
		ask = lockingPrimaryLast(ask, a.request.Conditions)
	}
	m.ask = func(calls []call) []quorum.Result {
		results := slices.Clone(ask(calls))
		for i, c := range calls {
			r := &results[i]
			if _, wasRead := firstReads[c.Key]; c.isRead && !wasRead {
				firstReads[c.Key] = *r
			}
			switch done := (quorum.Result{Step: new(replica.StepAnswer)}); {
			case b == readOnce && c.isRead && !isSettler:
				*r = firstReads[c.Key]
			case c.isRead && r.Object.IsUnsettled() && !isSettler && (b == readPastIntent || b == alwaysRelease && c.Key == keys[0]):
				r.Object = key{object: r.Object}.withState(func(s *causal.State) { s.Ledger = nil }).object
			case b == unknownIsAborted && c.is(replica.StepCommit) && r.Err != nil:
				*r = quorum.Result{Step: &replica.StepAnswer{Outcome: replica.OutcomeAborted}}
			case b == forgetFirst && c.is(replica.StepCommit) && r.Err == nil:
				m.Post([]replica.Write{{Key: c.Key, Step: &replica.Step{Kind: replica.StepForget, Transaction: c.Step.Transaction}}})
			case b == finishUnawaited && c.is(replica.StepFinish), b == noConfirm && c.is(replica.StepRelease):
				*r = done
			}
		}
		return results
	}
	return a.run(m, &a.request)
}

// lockingPrimaryLast has a transaction lock the key of its one condition before its primary, and not after it.
func lockingPrimaryLast(ask func([]call) []quorum.Result, conditions []replica.KeyCondition) func([]call) []quorum.Result {
	var early []quorum.Result
	return func(calls []call) []quorum.Result {
		switch c := calls[0]; {
		case !c.is(replica.StepLock):
		case c.Key != c.Step.Transaction.Primary:
			return early
		default:
			step := &replica.Step{Transaction: c.Step.Transaction, Conditions: []replica.Condition{conditions[0].Condition}}
			early = ask([]call{{c.actor, false, replica.Write{Key: conditions[0].Key, Step: step}}})
		}
		return ask(calls)
	}
}
