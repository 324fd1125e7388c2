package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
)

// regainState replaces a saved cluster state that is missing, corrupt or outdated. It takes the
// state from the member's own raft log, or else from the other members, for which it waits. If none
// sends a state, the end of the log has to do. Should that never be committed, it counts as a fork.
func (sc *startRecorder) regainState(ctx context.Context) error {
	event.FileDamaged.Report(sc.log, "error", sc.stateLost)
	replayed, isProven, err := sc.consensus.replayLog()
	if err != nil {
		sc.log.Debug("the raft log does not yield the cluster state", "error", err)
	}
	if isProven {
		if err := sc.serve(replayed); err != nil {
			return err
		}
	}
	for began := clock.Now(); sc.State() == nil; {
		asked, err := sc.rejoin(ctx)
		if err != nil || sc.State() != nil {
			return err
		}
		if len(asked) == 0 || clock.Now().Sub(began) > joinWithin || !clock.Sleep(ctx, retryEvery) {
			if ctx.Err() == nil && replayed != nil && !sc.isOutdated(replayed) {
				return sc.serve(replayed)
			}
			return fmt.Errorf("%w; this member has no state of its cluster, and no other member has sent one: start the others, and then this one with --join and their addresses",
				sc.stateLost)
		}
	}
	return nil
}

// replayLog computes the state that this member saved last from its raft log, while raft is not
// running. The log may end with entries that were never committed. So a state is only proven if it has
// the fingerprint in the member's progress, or if there is no other member.
func (cs *consensus) replayLog() (_ *state.State, isProven bool, _ error) {
	if cs.isGateway() {
		return nil, false, errors.New("a gateway has no log")
	}
	noted := cs.progress.Get().State
	s, isFound, err := raftlog.Replay(cs.disk(), func(s *state.State) bool {
		return s.Version == noted.Version && savedFingerprint(s) == noted
	})
	if err != nil {
		return nil, false, err
	}
	isAlone := s != nil && len(s.Members) == 1 && s.Members[cs.id].ID == cs.id
	return s, isFound || isAlone, nil
}
