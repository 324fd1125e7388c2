package keyset

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/replica"
)

// take executes a step. If the step fails for a missing page, a full disk or a quota, take rolls
// the keyset back, so that the other steps can proceed.
func (r *Round) take(s *Step) Result {
	isOverQuota := r.OverQuota != nil && (s.Kind == StepRun || s.Kind == StepStage || s.Kind == StepCommit)
	// A step that undoes its own changes when it fails needs no snapshot for the rollback.
	undoesItself := s.Kind == StepRun && r.NoRoom == nil && !isOverQuota
	if undoesItself {
		return stepHandlers[s.Kind](r, s)
	}
	keyset := r.keyset.clone()
	round := *r
	r.hasAdded = false // to see whether this step adds data
	r.needsQuota = false
	isLate := r.draft.isTimeUp()
	result, err := r.tryToTake(s)
	switch {
	case err != nil && isLate: // earlier steps may have left no time to load pages, so retry in the next batch
		result = Result{Outcome: Postponed}
	case err != nil:
		result = refusal(Unloaded, err)
	case r.hasAdded && r.NoRoom != nil:
		result = refusal(DiskFull, r.NoRoom)
	case r.hasAdded && r.needsQuota && isOverQuota:
		result = refusal(OverQuota, r.OverQuota)
	default:
		r.hasAdded = r.hasAdded || round.hasAdded
		return result
	}
	*r.keyset = keyset
	r.hasChanged = round.hasChanged
	r.hasEffect = round.hasEffect
	r.hasAdded = round.hasAdded
	return result
}

func (r *Round) tryToTake(s *Step) (_ Result, err error) {
	defer paged.Catch(&err)
	return stepHandlers[s.Kind](r, s), nil
}

// clone returns a copy that is unaffected by later steps on g.
func (g *Keyset) clone() Keyset {
	c := *g
	c.entries = slices.Clone(g.entries)
	c.Ledger.Intents = slices.Clone(g.Ledger.Intents)
	c.Ledger.Commits = slices.Clone(g.Ledger.Commits)
	return c
}

func refusal(o Outcome, cause error) Result {
	return Result{Outcome: o, Replies: []resp.Reply{resp.Bulk(cause.Error())}}
}

// Err returns the error of a step whose outcome is TooLarge, DiskFull, Unloaded or OverQuota, and
// otherwise nil. Such a step has had no effect.
func (r Result) Err() error {
	switch {
	case r.Outcome != TooLarge && r.Outcome != DiskFull && r.Outcome != Unloaded && r.Outcome != OverQuota:
		return nil
	case len(r.Replies) != 1:
		return ErrFormat
	case r.Outcome == TooLarge:
		return replica.Errorf(replica.KindInvalid, "%s", strings.TrimPrefix(r.Replies[0].Text, "ERR "))
	case r.Outcome == OverQuota:
		return replica.ReasonQuota.Errorf("%s", strings.TrimPrefix(r.Replies[0].Text, "quota: "))
	case r.Outcome == DiskFull:
		return replica.ReasonDiskFull.Errorf("%s", r.Replies[0].Text)
	}
	return replica.Errorf(replica.KindUnavailable, "%s", r.Replies[0].Text)
}
