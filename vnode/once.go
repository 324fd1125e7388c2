package vnode

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/counters"
	"github.com/ringd/ringd/vnode/internal/history"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// The id of an exactly-once request is stored with its effect: in the sibling, later in
// Object.Spent, or in the key of a counter's increment. The id may be forgotten once this vnode has
// merged every attempt of the request that can still arrive. No fixed waiting time ensures that.
// Instead, each owner stores a cutoff, its *closed time*, and refuses requests that were created up
// to then (an id contains its creation time). Owner A advances its cutoff when owner B begins
// anti-entropy with A. Afterwards, B has everything that A will ever write for requests up to that
// cutoff. So ids may be forgotten up to the earliest cutoff of all owners.

// onceGuard decides whether a vnode may carry out an exactly-once request, and when it may forget
// the request's id. It advances the vnode's cutoff, which the history stores.
//
// Invariant: while the vnode lacks data, it takes no such request and forgets no id.
type onceGuard struct {
	id        ring.PartitionID
	view      *view.View
	ownership *ownership // read-only
	history   *history.History
	counters  *counters.Counters
	// settings is the executor's current cluster state, and is read-only. maxSkew is Config.MaxSkew.
	settings *Installed
	maxSkew  time.Duration
	// runJob runs a job of this vnode (see Executor.runJob).
	runJob func(name string, job func() error) error
}

// closingsPerWindow limits how often an owner advances its cutoff for old exactly-once requests,
// because each advance writes to disk. The limit applies per Installed.OnceWindow.
const closingsPerWindow = 8

// checkNotExpired refuses an exactly-once request if the vnode can't tell whether an earlier
// attempt was applied, for example because the request's id is too old.
func (g *onceGuard) checkNotExpired(w replica.Write) error {
	if !w.Once {
		return nil
	}
	requestTime := w.Request.Time()
	now := g.view.TimeOfDay
	window := g.settings.OnceWindow
	switch {
	case g.view.Types[w.Key.Type].HomeElsewhere && g.view.IsIncrement(w.Key):
		return replica.Invalid("delivery",
			"only the home site of bucket type %q takes increments that count exactly once: send the request there, or ask for at-least-once or at-most-once delivery", w.Key.Type)
	case g.ownership.isIncomplete:
		return replica.Errorf(replica.KindStorage,
			"member %v lost its data of partition %d, and can't tell yet whether the exactly-once request was already applied",
			g.view.Self, g.id)
	case requestTime.After(now.Add(g.maxSkew)):
		return replica.Invalid("request_id", "has a timestamp %v in the future: correct the client's clock",
			requestTime.Sub(now).Round(time.Second))
	case requestTime.After(g.history.ClosedUpTo()):
		return nil
	case requestTime.After(now.Add(-window)):
		// The request is recent, yet older than this vnode's cutoff (ClosedUpTo), which was set
		// while the clock was ahead. Return KindNotOwner, because another owner may still take the
		// request.
		return replica.Errorf(replica.KindNotOwner,
			"member %v can't take exactly-once requests until its clock reaches %v again: the clock has gone back",
			g.view.Self, g.history.ClosedUpTo().Add(window).UTC())
	default:
		return replica.Invalid("request_id",
			"has expired: it was generated %v ago, and ids are remembered for %v (once_window). This attempt had no effect, and it is unknown whether an earlier one had",
			now.Sub(requestTime).Round(time.Second), window)
	}
}

// mayBeVoid reports whether w may be a retry of a write that was already applied and then
// overwritten. A merge would drop such a retry. Any exactly-once write may be one, and so may a
// write that is old enough for its client to have resent it.
func (g *onceGuard) mayBeVoid(w *replica.Write) bool {
	if w.Once {
		return true
	}
	age := g.view.TimeOfDay.Sub(w.Request.Time())
	return age >= replica.ResendAfterMin && age < g.settings.OnceWindow && (w.Change == crdt.Put || w.Change == crdt.Assign)
}

// checkRequestsKept returns an error if w is an exactly-once request, and the key can't remember another request id.
func (g *onceGuard) checkRequestsKept(w replica.Write, before causal.Object) error {
	if !w.Once || slices.ContainsFunc(before.Spent, w.Request.Supersedes) {
		return nil
	}
	what := "the key remembers"
	kept := len(before.Spent)
	limit := g.settings.OnceIDsMax
	if g.view.IsIncrement(w.Key) {
		if err := g.awaitSummary(w.Key); err != nil {
			return err
		}
		increments, err := g.counters.Increments(w.Key)
		if err != nil {
			return err
		}
		what = "the counter remembers"
		kept = increments
		limit = g.settings.OnceRecordsMax
	}
	if kept < limit {
		return nil
	}
	e := replica.Errorf(replica.KindOverloaded,
		"%s %d exactly-once requests, which is the limit (once_ids_max, once_records_max): they are forgotten after %v. Wait, use at-least-once delivery, or raise the setting",
		what, kept, g.settings.OnceWindow)
	e.RetryAfter = time.Minute
	return e
}

// closeExpired makes the vnode refuse exactly-once requests whose ids are older than Config.OnceWindow.
// It does nothing if it did so recently.
func (g *onceGuard) closeExpired() {
	window := g.settings.OnceWindow
	if window == 0 {
		return
	}
	if upTo := g.view.TimeReached.Add(-window); upTo.Sub(g.history.ClosedUpTo()) > window/closingsPerWindow {
		g.history.CloseUpTo(upTo)
	}
}

// closedByAll returns the cutoff for forgetting the ids of exactly-once requests. If a request was
// created up to that time, the vnode has merged all attempts of that request, and no longer needs
// the request's id.
func (g *onceGuard) closedByAll(class int) time.Time {
	if g.ownership.isIncomplete {
		return time.Time{}
	}
	return g.history.ClosedByAll(class)
}

// awaitSummary computes the summary of k's counter in a shared job, so that concurrent increments
// don't each read all of the counter's records.
func (g *onceGuard) awaitSummary(k replica.Key) error {
	if g.counters.HasSummary(k) {
		return nil
	}
	return g.runJob("summary "+string(records.DataKey(g.id, counters.Of(k))), func() error {
		_, err := g.counters.Increments(k)
		return err
	})
}
