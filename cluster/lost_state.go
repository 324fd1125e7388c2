package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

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
	noted := cs.progress.Get()
	storage, err := newLogStorage(cs.nodeBase, cmp.Or(noted.Log.Name, cs.config.Dir.RecoveredLog()))
	if err != nil {
		return nil, false, err
	}
	if damage, err := storage.findDamage(); damage != nil || err != nil {
		return nil, false, cmp.Or(damage, err)
	}
	f, err := openLogFile(storage.filePath(), true)
	if err != nil {
		return nil, false, err
	}
	defer f.Close()
	s, index, err := storage.snapshots.newestState()
	if err != nil {
		return nil, false, err
	}
	isCurrent := f.transaction == noted.Log.Transaction // not so after a downgrade
	isFound := func() bool {
		return isCurrent && s != nil && s.Version == noted.State.Version && savedFingerprint(s) == noted.State
	}
	err = f.eachEntry(index+1, func(e *raft.Log) error {
		if e.Type != raft.LogCommand || isFound() {
			return nil
		}
		c, err := state.DecodeCommand(e.Data)
		if err == nil {
			s, _ = s.Apply(c) // A refused command leaves the state as it is.
		}
		return err
	})
	if err != nil {
		return nil, false, err
	}
	isAlone := s != nil && len(s.Members) == 1 && s.Members[cs.id].ID == cs.id
	return s, isFound() || isAlone, nil
}

// newestState returns the state in the newest intact snapshot, and the index of its last entry. The
// state is nil if there is no such snapshot.
func (s snapshotStore) newestState() (*state.State, uint64, error) {
	all, err := s.List()
	if err != nil || len(all) == 0 {
		return nil, 0, err
	}
	_, content, err := s.Open(all[0].ID)
	if err != nil {
		return nil, 0, err
	}
	defer content.Close()
	encoded, err := io.ReadAll(content)
	if err != nil {
		return nil, 0, err
	}
	newest, err := state.Decode(encoded)
	return newest, all[0].Index, err
}
