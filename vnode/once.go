package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/counters"
	"github.com/ringd/ringd/vnode/internal/records"
)

// The id of an exactly-once request is stored with its effect: in the sibling, later in
// Object.Spent, or in the key of a counter's increment. The id may be forgotten once this vnode has
// merged every attempt of the request that can still arrive. No fixed waiting time ensures that.
// Instead, each owner stores a cutoff, its *closed time*, and refuses requests that were created up
// to then (an id contains its creation time). Owner A advances its cutoff when owner B begins
// anti-entropy with A. Afterwards, B has everything that A will ever write for requests up to that
// cutoff. So ids may be forgotten up to the earliest cutoff of all owners.

// closingsPerWindow limits how often an owner advances its cutoff for old exactly-once requests,
// because each advance writes to disk. The limit applies per Installed.OnceWindow.
const closingsPerWindow = 8

// checkNotExpired refuses an exactly-once request if the vnode can't tell whether an earlier
// attempt was applied, for example because the request's id is too old.
func (p *partition) checkNotExpired(w replica.Write) error {
	if !w.Once {
		return nil
	}
	requestTime := w.Request.Time()
	now := p.view.TimeOfDay
	window := p.x.config.OnceWindow
	switch {
	case p.view.Types[w.Key.Type].HomeElsewhere && p.view.IsIncrement(w.Key):
		return replica.Invalid("delivery",
			"only the home site of bucket type %q takes increments that count exactly once: send the request there, or ask for at-least-once or at-most-once delivery", w.Key.Type)
	case p.ownership.isIncomplete:
		return replica.Errorf(replica.KindStorage,
			"member %v lost its data of partition %d, and can't tell yet whether the exactly-once request was already applied",
			p.view.Self, p.id)
	case requestTime.After(now.Add(p.x.config.MaxSkew)):
		return replica.Invalid("request_id", "has a timestamp %v in the future: correct the client's clock",
			requestTime.Sub(now).Round(time.Second))
	case requestTime.After(p.history.ClosedUpTo()):
		return nil
	case requestTime.After(now.Add(-window)):
		// The request is recent, yet older than this vnode's cutoff (ClosedUpTo), which was set
		// while the clock was ahead. Return KindNotOwner, because another owner may still take the
		// request.
		return replica.Errorf(replica.KindNotOwner,
			"member %v can't take exactly-once requests until its clock reaches %v again: the clock has gone back",
			p.view.Self, p.history.ClosedUpTo().Add(window).UTC())
	default:
		return replica.Invalid("request_id",
			"has expired: it was generated %v ago, and ids are remembered for %v (once_window). This attempt had no effect, and it is unknown whether an earlier one had",
			now.Sub(requestTime).Round(time.Second), window)
	}
}

// mayBeVoid reports whether w may be a retry of a write that was already applied and then
// overwritten. A merge would drop such a retry. Any exactly-once write may be one, and so may a
// write that is old enough for its client to have resent it.
func (p *partition) mayBeVoid(w *replica.Write) bool {
	if w.Once {
		return true
	}
	age := p.view.TimeOfDay.Sub(w.Request.Time())
	return age >= replica.ResendAfterMin && age < p.x.config.OnceWindow && (w.Change == crdt.Put || w.Change == crdt.Assign)
}

// checkRequestsKept returns an error if w is an exactly-once request, and the key can't remember another request id.
func (p *partition) checkRequestsKept(w replica.Write, before causal.Object) error {
	if !w.Once || slices.ContainsFunc(before.Spent, w.Request.Supersedes) {
		return nil
	}
	what := "the key remembers"
	kept := len(before.Spent)
	limit := p.x.config.OnceIDsMax
	if p.view.IsIncrement(w.Key) {
		if err := p.awaitSummary(w.Key); err != nil {
			return err
		}
		increments, err := p.counters.Increments(w.Key)
		if err != nil {
			return err
		}
		what = "the counter remembers"
		kept = increments
		limit = p.x.config.OnceRecordsMax
	}
	if kept < limit {
		return nil
	}
	e := replica.Errorf(replica.KindOverloaded,
		"%s %d exactly-once requests, which is the limit (once_ids_max, once_records_max): they are forgotten after %v. Wait, use at-least-once delivery, or raise the setting",
		what, kept, p.x.config.OnceWindow)
	e.RetryAfter = time.Minute
	return e
}

// closeExpired makes the vnode refuse exactly-once requests whose ids are older than Config.OnceWindow.
// It does nothing if it did so recently.
func (p *partition) closeExpired() {
	window := p.x.config.OnceWindow
	if window == 0 {
		return
	}
	if upTo := p.view.TimeReached.Add(-window); upTo.Sub(p.history.ClosedUpTo()) > window/closingsPerWindow {
		p.history.CloseUpTo(upTo)
	}
}

// closedByAll returns the cutoff for forgetting the ids of exactly-once requests. If a request was
// created up to that time, the vnode has merged all attempts of that request, and no longer needs
// the request's id.
func (p *partition) closedByAll(class int) time.Time {
	if p.ownership.isIncomplete {
		return time.Time{}
	}
	return p.history.ClosedByAll(class)
}

// awaitSummary computes the summary of k's counter in a shared job, so that concurrent increments
// don't each read all of the counter's records.
func (p *partition) awaitSummary(k replica.Key) error {
	if p.counters.HasSummary(k) {
		return nil
	}
	return p.x.runJob(p.id, "summary "+string(records.DataKey(p.id, counters.Of(k))), func() error {
		_, err := p.counters.Increments(k)
		return err
	})
}
