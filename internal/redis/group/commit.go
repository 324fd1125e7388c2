package group

import (
	"slices"

	"github.com/ringd/ringd/replica"
)

// This file has the steps of a transaction. The group decides what conflicts and what fits, and its ledger decides the rest.

// lock locks keys that the transaction has not locked before. If the group has no room for their names, it locks the whole group.
func (r *Round) lock(s *Step) Result {
	g, id := r.group, s.Transaction.ID
	own, holder := g.Ledger.IntentOf(id), g.holderOf(s.Names...)
	other := slices.IndexFunc(g.Ledger.Intents, func(in intent) bool { return in.ID != id })
	escalates := !g.isLockedWhole() && !r.hasRoomForNames(s.Names)
	switch {
	case own == nil && s.Kind == StepLockMore:
		return Result{Outcome: Aborted}
	case holder != nil && holder != own:
		return r.draft.blockedBy(holder)
	case escalates && (r.draft.HasGroupLocks == nil || !r.draft.HasGroupLocks()):
		return refusal(TooLarge, r.draft.tooManyNames())
	case escalates && other >= 0:
		return r.draft.blockedBy(&g.Ledger.Intents[other])
	case own == nil:
		g.Ledger.Intents = append(g.Ledger.Intents, intent{Transaction: s.Transaction, Renewed: g.time})
	default:
		r.enter(replica.StepExtend, s)
	}
	r.hasEffect = true
	claim := &g.Ledger.IntentOf(id).Claim
	isWhole := escalates || claim.isWhole
	claim.isWhole = false // the transaction has not seen these keys yet, so they may still expire
	r.expire(s.Names...)
	if isWhole {
		claim.names, claim.isWhole = nil, true
		return Result{Outcome: Unread}
	}
	claim.names = slices.Concat(claim.names, s.Names) // a clone of the group keeps the old names
	slices.Sort(claim.names)
	if entries := g.EntriesOf(s.Names); SizeOf(entries) <= resultBytesMax {
		return Result{Entries: entries}
	}
	return Result{Outcome: Unread}
}

func (r *Round) stage(s *Step) Result {
	own := r.group.Ledger.IntentOf(s.Transaction.ID)
	if own == nil {
		return Result{Outcome: Aborted}
	}
	if err := r.checkRoomFor(s.Entries); err != nil {
		return refusal(TooLarge, err)
	}
	if s.Kind == StepStage { // the writes of a commit don't stay in the intent
		if other := r.occupierOfRoomFor(s); other != nil {
			return r.draft.blockedBy(other)
		}
	}
	hadAdded := r.hasAdded
	for e := range r.group.loadingEntries(s.Entries) {
		r.noteWrite(r.group.Entry(e.Name), e)
	}
	if s.TakesJobs {
		r.hasAdded = hadAdded
	}
	own.Claim.Writes = s.Entries
	return Result{}
}

func (r *Round) commit(s *Step) Result {
	if staged := r.stage(s); staged.Outcome != Done {
		return staged
	}
	return r.enter(replica.StepCommit, s)
}

// byLedger returns the taker of a step that only the ledger decides.
func byLedger(kind replica.StepKind) func(*Round, *Step) Result {
	return func(r *Round, s *Step) Result { return r.enter(kind, s) }
}

// enter has the ledger take a step.
func (r *Round) enter(kind replica.StepKind, s *Step) Result {
	g, step := r.group, replica.Step{Kind: kind, Transaction: s.Transaction, Others: s.Others}
	outcome, hasChanged := g.Ledger.Take(&step, g.time, r.carryOut)
	if r.hasEffect = r.hasEffect || hasChanged; outcome != replica.OutcomeDone {
		return Result{Outcome: Aborted}
	}
	return Result{}
}
