package group

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/paged"
	"github.com/ringd/ringd/replica"
)

// take takes a step. If the step lacks a page or room on the disks, take restores the group, so the other steps go on.
func (r *Round) take(s *Step) Result {
	if !r.draft.HasPages || s.Kind == StepRun && r.NoRoom == nil { // older members know no refusals, and a draft can undo itself
		return takers[s.Kind](r, s)
	}
	group, round, isLate := r.group.clone(), *r, r.draft.isTimeUp()
	result, err := r.tryToTake(s)
	switch {
	case err != nil && isLate: // earlier steps may have used up the time for pages
		result = Result{Outcome: Postponed}
	case err != nil:
		result = refusal(Unloaded, err)
	case r.hasAdded && r.NoRoom != nil:
		result = refusal(NoRoom, r.NoRoom)
	default:
		return result
	}
	*r.group, r.hasChanged, r.hasEffect, r.hasAdded = group, round.hasChanged, round.hasEffect, round.hasAdded
	return result
}

func (r *Round) tryToTake(s *Step) (_ Result, err error) {
	defer paged.Catch(&err)
	return takers[s.Kind](r, s), nil
}

// clone returns a copy that no step on g changes.
func (g *Group) clone() Group {
	c := *g
	c.entries, c.Ledger.Intents, c.Ledger.Commits = slices.Clone(g.entries), slices.Clone(g.Ledger.Intents), slices.Clone(g.Ledger.Commits)
	return c
}

func refusal(o Outcome, cause error) Result {
	return Result{Outcome: o, Replies: []resp.Reply{resp.Bulk(cause.Error())}}
}

// errUnnamedLimit stands for the outcome TooLarge from a runner of release 14962550 or earlier.
var errUnnamedLimit = replica.Errorf(replica.KindInvalid,
	"the keys with the same {tag} exceed value_bytes_max or another limit: their owner has an older release, which does not say which")

// Err returns the error of a step whose outcome is TooLarge, NoRoom or Unloaded, and otherwise nil. Such a step has had no effect.
func (r Result) Err() error {
	switch {
	case r.Outcome == TooLarge && len(r.Replies) == 0:
		return errUnnamedLimit
	case r.Outcome == TooLarge:
		return replica.Errorf(replica.KindInvalid, "%s", strings.TrimPrefix(r.Replies[0].Text, "ERR "))
	case r.Outcome != NoRoom && r.Outcome != Unloaded:
		return nil
	case len(r.Replies) != 1:
		return ErrFormat
	case r.Outcome == NoRoom:
		return replica.ReasonDiskFull.Errorf("%s", r.Replies[0].Text)
	}
	return replica.Errorf(replica.KindUnavailable, "%s", r.Replies[0].Text)
}
