package register

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// This file applies transaction steps, such as lock and commit, to a strict key. Each step goes
// through Paxos like any other write. Package txn defines the commit protocol.

// takeStep applies the transaction step in m to the key state s, and reports whether it modified s
// or ledger. ballot is the ballot of the resulting proposal.
func (p Proposer) takeStep(
	d *Decision, s *causal.Sibling, ledger *txn.Ledger, m *replica.Propose, ballot causal.Ballot,
) (hasChanged bool) {
	w, state := &m.Write, s.State
	if w.Step.Kind == replica.StepLock {
		hasChanged = p.lock(d, s, ledger, w, ballot)
	} else {
		d.Step.Outcome, hasChanged = ledger.Take(w.Step, p.Time.Time().UnixMilli(), func(in *txn.Intent[struct{}]) {
			if state.Staged == nil {
				return
			}
			*s = *state.Staged
			s.Time = p.Time
			s.State = state
			state.Version = in.Ticket
			if w.Step.Kind == replica.StepCommit {
				p.remember(state, w)
			}
		})
	}
	if w.Step.Kind == replica.StepCommit {
		judgeCommit(d, state, m)
	}
	state.Ledger = txn.Encode(ledger)
	if len(ledger.Intents) == 0 {
		state.Staged = nil
	}
	return hasChanged
}

// lock locks the key and stages the write, if the step's conditions hold.
func (p Proposer) lock(
	d *Decision, s *causal.Sibling, ledger *txn.Ledger, w *replica.Write, ballot causal.Ballot,
) (hasLocked bool) {
	step := w.Step
	own := ledger.IntentOf(step.Transaction.ID)
	isPrimary := w.Key == step.Transaction.Primary
	switch {
	case own != nil:
		d.Step.Ticket, d.Version = own.Ticket, own.Ticket
		return false
	case isPrimary && versionOf(s.State, w.Request) != 0:
		d.Step.Outcome = replica.OutcomeApplied
		return false
	case len(ledger.Intents) > 0:
		d.Step = &replica.StepAnswer{Outcome: replica.OutcomeBlocked, Holder: ledger.Intents[0].Transaction}
		return false
	case step.Since != 0 && mayHaveForgotten(s.State, w, step.Since), isPrimary && isSuperseded(s.State, w.Request):
		d.Step.Outcome = replica.OutcomeForgotten
		return false
	case isPrimary && wasRefused(s.State, w.Request):
		d.Step.Outcome = replica.OutcomeRefused
	}
	for i, c := range step.Conditions {
		if !c.Holds(s) {
			d.Step.Outcome = replica.OutcomeRefused
			d.Step.Failed = append(d.Step.Failed, i)
		}
	}
	if d.Step.Outcome == replica.OutcomeRefused {
		return false
	}
	d.Refusal = p.checkOnceCapacity(s.State, w)
	if d.Refusal != nil {
		return false
	}
	staged := *w
	if w.Patch != nil {
		staged, d.Refusal = p.Patcher.Patched(staged, *s)
	}
	if d.Refusal != nil {
		// Whatever keeps a patch from applying is a failed condition of the transaction.
		d.Refusal.Kind = replica.KindPrecondition
		return false
	}
	// The ticket identifies the lock and becomes the staged write's version, so it must be an unused
	// version. Normally that is this ballot. But if this proposal also deletes an expired value, the
	// deletion has taken it. Then use the next ballot, which no other write can take while the key is
	// locked.
	ticket := max(ballot, s.State.Version+1)
	ledger.Intents = []txn.Intent[struct{}]{{
		Transaction: step.Transaction,
		Ticket:      ticket,
		Renewed:     p.Time.Time().UnixMilli(),
	}}
	if step.Stages {
		s.State.Staged = new(staged.Sibling(p.Time))
	}
	d.Step.Ticket, d.Version = ticket, ticket
	return true
}

// judgeCommit sets the final outcome of a commit step in d. If the step did not find its lock, an
// earlier attempt may have committed and its commit record may be gone, so judgeCommit checks the
// key's remembered writes. Like a failed compare-and-set, a commit without its lock can never
// succeed later.
func judgeCommit(d *Decision, s *causal.State, m *replica.Propose) {
	w := &m.Write
	switch ticket := w.Step.Ticket; {
	case d.Step.Outcome == replica.OutcomeDone || versionOf(s, w.Request) == ticket:
		d.Step.Outcome, d.Version = replica.OutcomeDone, ticket
	case (w.Repeated || m.Since != 0) && mayHaveForgotten(s, w, ticket), isSuperseded(s, w.Request):
		d.Refusal = errForgotten()
	default:
		d.Refusal = replica.Errorf(replica.KindPrecondition, "can't commit: the transaction has lost its lock")
	}
}

// SpansKeys reports whether o, the object stored under k, may hold part of a multi-key transaction.
// A lock on a transaction's first (primary) key does not count, because it does not reveal whether
// other keys will be locked.
func SpansKeys(k replica.Key, o causal.Object) bool {
	if !replica.IsUnsettled(k, o) {
		return false
	}
	ledger, decodeErr := txn.LedgerIn(o.State())
	return decodeErr != nil || ledger.SpansKeys(k) || slices.Equal(o.State().Meta, replica.UnsettledGroup)
}
