package site

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

// The lag of a link that is down is the time since it last caught up. All members learn that time
// whenever the links' status is collected. To survive a restart of all members, the time is also
// saved in the cluster state. After such a restart, the lag is overstated by at most
// recordProgressEvery, and never understated.
const (
	recordProgressEvery = 5 * time.Minute
	// stuckAfter is the lag above which progress is recorded without waiting for the usual interval.
	stuckAfter = 30 * time.Second
)

func joinProgress(a, b state.LinkProgress) state.LinkProgress {
	return state.LinkProgress{Outgoing: joinFlows(a.Outgoing, b.Outgoing), Incoming: joinFlows(a.Incoming, b.Incoming)}
}

func joinFlows(a, b state.FlowProgress) state.FlowProgress {
	out := state.FlowProgress{
		CaughtUp: latestPast(a.CaughtUp, b.CaughtUp),
		Compared: latestPast(a.Compared, b.Compared),
	}
	for _, f := range []state.FlowProgress{a, b} {
		if f.CaughtUp.Equal(out.CaughtUp) {
			out.RelayLag = max(out.RelayLag, f.RelayLag)
		}
	}
	return out
}

// latestPast returns the latest of the given times. It ignores times in the future: they come from
// a wrong clock, and would hide replication lag.
func latestPast(times ...time.Time) (latest time.Time) {
	limit := wallTime().Add(clock.SkewMax)
	for _, t := range times {
		if t.After(latest) && t.Before(limit) {
			latest = t
		}
	}
	return latest
}

// recordProgress writes the progress of all links into the cluster state, if any link is due for an
// update.
func (s *Service) recordProgress() {
	var notes []state.NoteProgress
	clusterState, isDue := s.config.Cluster.State(), false
	for _, link := range clusterState.Links {
		for name, noted := range link.Types {
			p := s.statuses.advance(linkedTypeIDOf(clusterState, link, name), noted.Progress)
			notes = append(notes, state.NoteProgress{ClusterID: link.ClusterID, Type: name, Progress: p})
			// Tombstones can't be removed until the recorded progress has passed them (see
			// vnode.Installed.HeardUpTo). Record it often enough that a healthy link does not delay their
			// removal.
			every := min(recordProgressEvery, clusterState.BucketTypes[name].Feed.Retention/2)
			isDue = isDue || isWorthRecording(noted.Progress.Outgoing, p.Outgoing, every) ||
				isWorthRecording(noted.Progress.Incoming, p.Incoming, every)
		}
	}
	if isDue {
		ctx, cancel := context.WithTimeout(s.ctx, collectStatusEvery)
		defer cancel()
		// After an error, the next status collection retries.
		_ = s.config.Cluster.Change(ctx, func(newest *state.State) (state.Command, error) {
			if newest.Ring.Epoch() != clusterState.Ring.Epoch() {
				return state.Command{}, nil // a data loss may have invalidated the progress
			}
			return state.Command{NoteProgress: &notes}, nil
		})
	}
}

func isWorthRecording(noted, reached state.FlowProgress, every time.Duration) bool {
	gain := reached.CaughtUp.Sub(latestPast(noted.CaughtUp))
	if gain > every {
		return true
	}
	return gain > stuckAfter && wallTime().Sub(reached.CaughtUp) > stuckAfter
}
