package keyset

import (
	"slices"

	"github.com/ringd/ringd/replica"
)

// This file implements the operations that a transaction performs on one keyset. It checks
// lock conflicts and size limits. The commit protocol itself is in txn.LedgerOf.

// lock locks the keys s.Names, which the transaction must not hold yet. If the list of locked names
// would become too large to store, it locks the whole keyset instead.
func (r *Round) lock(s *Step) Result {
	g, id := r.keyset, s.Transaction.ID
	own := g.Ledger.IntentOf(id)
	holder := g.holderOf(s.Names...)
	other := slices.IndexFunc(g.Ledger.Intents, func(in intent) bool { return in.ID != id })
	escalates := !g.isLockedWhole() && !r.namesFit(s.Names)
	switch {
	case own == nil && s.Kind == StepLockMore:
		return Result{Outcome: Aborted}
	case holder != nil && holder != own:
		return r.draft.blockedBy(holder)
	case escalates && other >= 0:
		return r.draft.blockedBy(&g.Ledger.Intents[other])
	case own == nil:
		g.Ledger.Intents = append(g.Ledger.Intents, intent{Transaction: s.Transaction, Renewed: g.time})
	default:
		r.applyToLedger(replica.StepExtend, s)
	}
	r.hasEffect = true
	claim := &g.Ledger.IntentOf(id).Claim
	isWhole := escalates || claim.isWhole
	claim.isWhole = false // lift the keyset lock briefly, so that keys that the transaction has not seen can expire
	r.expire(s.Names...)
	if isWhole {
		claim.names, claim.isWhole = nil, true
		return Result{Outcome: Unread}
	}
	// Copy rather than append, because a clone of the keyset shares the slice.
	claim.names = slices.Concat(claim.names, s.Names)
	slices.Sort(claim.names)
	if entries := g.EntriesOf(s.Names); SizeOf(entries) <= resultBytesMax {
		return Result{Entries: entries}
	}
	return Result{Outcome: Unread}
}

func (r *Round) stage(s *Step) Result {
	own := r.keyset.Ledger.IntentOf(s.Transaction.ID)
	if own == nil {
		return Result{Outcome: Aborted}
	}
	if err := r.checkSizeLimits(s.Entries); err != nil {
		return refusal(TooLarge, err)
	}
	if s.Kind == StepStage { // StepCommit applies its writes immediately, so it needs no staging space
		if other := r.stagingBlocker(s); other != nil {
			return r.draft.blockedBy(other)
		}
	}
	hadAdded := r.hasAdded
	for e := range r.keyset.loadingEntries(s.Entries) {
		r.recordWrite(r.keyset.Entry(e.Name), e)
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
	return r.applyToLedger(replica.StepCommit, s)
}

// byLedger returns a handler that applies a transaction step of the given kind to the keyset's
// ledger of locks and commits.
func byLedger(kind replica.StepKind) func(*Round, *Step) Result {
	return func(r *Round, s *Step) Result { return r.applyToLedger(kind, s) }
}

// applyToLedger applies a step to the keyset's transaction ledger.
func (r *Round) applyToLedger(kind replica.StepKind, s *Step) Result {
	g, step := r.keyset, replica.Step{Kind: kind, Transaction: s.Transaction, Others: s.Others}
	outcome, hasChanged := g.Ledger.Take(&step, g.time, r.carryOut)
	r.hasEffect = r.hasEffect || hasChanged
	if outcome != replica.OutcomeDone {
		return Result{Outcome: Aborted}
	}
	return Result{}
}
