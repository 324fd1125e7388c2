package group

import (
	"slices"

	"github.com/ringd/ringd/replica"
)

// This file has the steps of a transaction. The group decides what conflicts and what fits, and its ledger decides the rest.

func (r *Round) lock(s *Step) Result {
	g, namesBytes := r.group, sizeOfTexts(s.Names)
	for _, in := range g.Ledger.Intents {
		namesBytes += sizeOfTexts(in.Claim.names)
	}
	switch own, holder := g.Ledger.IntentOf(s.Transaction.ID), g.holderOf(s.Names...); {
	case own == nil && s.Kind == StepLockMore:
		return Result{Outcome: Aborted}
	case holder != nil:
		return r.draft.blockedBy(holder)
	case namesBytes > r.draft.BytesMax:
		return Result{Outcome: TooLarge}
	case own == nil:
		g.Ledger.Intents = append(g.Ledger.Intents, intent{Transaction: s.Transaction, Renewed: g.time})
	default:
		r.enter(replica.StepExtend, s)
	}
	r.expire(s.Names...)
	claim := &g.Ledger.IntentOf(s.Transaction.ID).Claim
	claim.names, r.hasEffect = slices.Concat(claim.names, s.Names), true // a clone of the group keeps the old names
	slices.Sort(claim.names)
	if entries := g.EntriesOf(s.Names); SizeOf(entries) <= resultBytesMax {
		return Result{Entries: entries}
	}
	return Result{Outcome: Unread}
}

func (r *Round) stage(s *Step) Result {
	own := r.group.Ledger.IntentOf(s.Transaction.ID)
	switch {
	case own == nil:
		return Result{Outcome: Aborted}
	case !r.hasRoomFor(s.Entries):
		return Result{Outcome: TooLarge}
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
