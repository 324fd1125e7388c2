package pods

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/member/elastic"
	"github.com/ringd/ringd/internal/member/kube"
	"github.com/ringd/ringd/internal/member/stoppolicy"
)

// decideEvery is how often a terminating member reads its StatefulSet, asks the other members, and
// decides whether it may stop.
const decideEvery = 500 * time.Millisecond

// Terminator decides when a member in a pod may stop after SIGTERM, and tracks its progress.
type Terminator struct {
	config Config
	begun  atomic.Bool
	// waitsFor says why the member has not stopped yet. It is nil unless the member waits.
	waitsFor atomic.Pointer[string]
	// unready is set once the member may stop. From then on, it fails readiness probes but still
	// serves.
	unready atomic.Bool
}

// NewTerminator returns a terminator that does nothing until PrepareStop is called.
func NewTerminator(config Config) *Terminator { return &Terminator{config: config} }

// HasBegun reports whether PrepareStop has been called.
func (t *Terminator) HasBegun() bool { return t.begun.Load() }

// MayStop reports whether the member has decided to stop. It must then fail its readiness probes.
func (t *Terminator) MayStop() bool { return t.unready.Load() }

// WaitReason returns the reason why the stop is delayed, or "" if it is not.
func (t *Terminator) WaitReason() string {
	if why := t.waitsFor.Load(); why != nil {
		return *why
	}
	return ""
}

// PrepareStop returns when the member may be closed, or when ctx ends. The member serves meanwhile.
// Package stoppolicy makes the decisions. Config.Pod must not be nil.
func (t *Terminator) PrepareStop(ctx context.Context) {
	t.begun.Store(true)
	d, ok := t.awaitStop(ctx)
	t.waitsFor.Store(nil)
	if !ok {
		return
	}
	t.unready.Store(true)
	t.config.EndKeepAlives()
	event.StopDecided.Report(t.config.Logger, "name", t.config.Name, "reason", d.Reason)
	if d.Action == stoppolicy.Stop {
		clock.Sleep(ctx, t.config.StopTimes.Proxies)
	} else if t.config.Left() {
		// The member has left, but the process keeps running until it is removed from raft, which may take
		// half a minute. Stop serving now, because its ring is outdated during that time.
		t.config.StopServing()
	}
}

// awaitStop returns the decision to stop, or false if ctx ends first.
func (t *Terminator) awaitStop(ctx context.Context) (stoppolicy.Decision, bool) {
	f := stoppolicy.DecisionInput{Self: t.config.Self, Times: t.config.StopTimes}
	began, logged := clock.Now(), ""
	var unreadySince time.Time
	// inCluster is cancelled as soon as the member has left the cluster, so that it stops taking
	// requests without delay.
	inCluster, left := context.WithCancel(ctx)
	defer left()
	t.config.Node.OnChange(func() {
		if t.config.Left() {
			left()
		}
	})
	for {
		unread := t.readPlace(inCluster, &f)
		t.config.Stops.Collect(inCluster, &f)
		if ctx.Err() != nil {
			return stoppolicy.Decision{}, false
		}
		now := clock.Now()
		// Count the unready time from the first check that fails, not from the last that passed.
		// Seconds can lie between two checks if another member does not answer.
		f.Waited = now.Sub(began)
		f.Unready = 0
		if _, err := t.config.Ready(); err == nil {
			unreadySince = time.Time{}
		} else {
			unreadySince = cmp.Or(unreadySince, now)
			f.Unready = now.Sub(unreadySince)
		}

		d := stoppolicy.Decide(f)
		if d.Action == stoppolicy.Stop || d.Action == stoppolicy.StopNow {
			return d, true
		}
		if err := t.carryOut(inCluster, d, f.State); err != nil {
			d.Reason += ", but: " + err.Error()
		} else if d.Action != stoppolicy.Wait {
			continue
		}
		if unread != nil {
			d.Reason += "; " + unread.Error()
		}
		if d.Reason != logged && inCluster.Err() == nil {
			logged = d.Reason
			t.waitsFor.Store(&d.Reason)
			event.StopWaits.Report(t.config.Logger, "name", t.config.Name, "reason", d.Reason)
		}
		clock.Sleep(inCluster, decideEvery)
	}
}

// readPlace reads the StatefulSet. It records in f.Place whether the set still includes this pod,
// and in f.Refused whether the API server denied access. After an error, f.Place is unchanged.
func (t *Terminator) readPlace(ctx context.Context, f *stoppolicy.DecisionInput) error {
	pod := t.config.Pod
	set, err := pod.StatefulSet(ctx)
	f.Refused = errors.Is(err, kube.ErrRefused)
	switch {
	case err != nil:
	case set.Replicas == 0 || pod.NamespaceDeleted(ctx):
		f.Place = stoppolicy.AllEnd
	case set.HasPlace(pod.Ordinal):
		f.Place = stoppolicy.Kept
	default:
		f.Place = stoppolicy.Dropped
	}
	return err
}

// carryOut proposes the change that d calls for. The given cluster state must be the one on which d
// was based.
func (t *Terminator) carryOut(ctx context.Context, d stoppolicy.Decision, clusterState *state.State) error {
	ctx, cancel := context.WithTimeout(ctx, elastic.ChangeWithin)
	defer cancel()
	switch d.Action {
	case stoppolicy.Take:
		return t.config.Node.Apply(ctx, state.Command{
			TakeTurn: &state.TakeTurn{ID: t.config.Self, After: clusterState.Turn.Number},
		})
	case stoppolicy.Leave:
		if err := t.beginLeave(ctx); err != nil {
			return err
		}
		t.config.EndKeepAlives()
		event.StopLeaves.Report(t.config.Logger, "name", t.config.Name, "reason", d.Reason)
	}
	return nil
}

// beginLeave starts decommissioning this member, with a single raft command.
func (t *Terminator) beginLeave(ctx context.Context) error {
	return t.config.Node.Change(ctx, func(s *state.State) (state.Command, error) {
		leave, err := s.LeaveOf(t.config.Self)
		return state.Command{Leave: &leave}, err
	})
}
