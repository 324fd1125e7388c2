package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
)

// A wrong state is kept in discardedStateFile. The next start reports it, and renames it to damagedStateFile.
const (
	discardedStateFile = datadir.StateFile + ".discarded"
	damagedStateFile   = datadir.StateFile + ".damaged"
)

// ErrStateDiscarded is delivered by Node.Failed after the member has discarded a cluster state that
// differed from the majority's. Its next start uses the state of the majority.
var ErrStateDiscarded = errors.New("this member's cluster state differed from that of the majority: start the member again, and it takes theirs")

// discard replaces the files that are not to be kept, and returns the error with which the member
// ends. It does nothing, and returns nil, if it finds no state to replace a wrong one.
func (c *stateComparer) discard(keepsState, keepsLog bool) error {
	if keepsState {
		return c.consensus.discardState(nil, keepsLog)
	}
	if right := c.findRightState(); right != nil {
		return c.consensus.discardState(right, keepsLog)
	}
	return nil
}

// findRightState returns a state that a majority confirms and that is no older than the served one, or nil.
func (c *stateComparer) findRightState() *state.State {
	isRight := func(s *state.State) bool {
		return !c.State().NewerThan(s) && c.judge(newHashedState(s)) == stateRight
	}
	if s := c.consensus.logged.Load(); isRight(s) {
		return s
	}
	for _, addr := range c.otherAddrs() {
		if s, err := c.readState(addr, false); err == nil && isRight(s) {
			return s
		}
	}
	return nil
}

// readState returns the state of the member at addr, even if this member's own contradicts it.
// With isConfirmed, that member must be the leader, and first confirms its lead.
func (b *nodeBase) readState(addr string, isConfirmed bool) (*state.State, error) {
	ctx, cancel := context.WithTimeout(b.ctx, commitWithin)
	defer cancel()
	a, err := b.ask(ctx, addr, callState, callRequest{omitsServed: true, Confirmed: isConfirmed})
	if err != nil {
		return nil, err
	}
	return state.Decode(a.State)
}

// discardForLeaders replaces the saved state by the leader's, and returns the error with which the member ends.
func (cs *consensus) discardForLeaders() error {
	s, err := cs.readState(cs.leaderAddr(), false)
	if err != nil {
		return fmt.Errorf("the version in %s is too high, and the leader has not sent its state: %w: start the member again",
			cs.config.Dir.Path(datadir.StateFile), err)
	}
	return cs.discardState(s, true)
}

// discardState stops raft, saves the replacement unless that is nil, and sets the log aside unless
// it is to be kept. It returns the error with which the member ends: vnodes and requests in flight
// can't follow a state that is replaced without a new version.
func (cs *consensus) discardState(replacement *state.State, keepsLog bool) error {
	cs.isDiscarded.Store(true)
	event.StateDiscarded.Report(cs.log, "version", cs.State().Version, "keeps_state_file", replacement == nil, "keeps_log", keepsLog)
	err := cs.stop()
	if err == nil && replacement != nil {
		err = cs.replaceStateFile(replacement)
	}
	if l := cs.raft.Load(); err == nil && l != nil && !keepsLog {
		err = l.SetAside()
	}
	if err != nil {
		return fmt.Errorf("discarding a cluster state that differs from that of the majority: %w", err)
	}
	return ErrStateDiscarded
}

// replaceStateFile keeps a copy of the served state, and then saves s in its place with one rename.
func (b *nodeBase) replaceStateFile(s *state.State) error {
	b.serving.Lock()
	defer b.serving.Unlock()
	wrong, err := b.State().Encode()
	if err != nil {
		return err
	}
	if err := datadir.ReplaceFile(b.config.Dir.Path(discardedStateFile), wrong); err != nil {
		return err
	}
	// Even the version of a wrong state may be wrong.
	if err := b.progress.TakeBack(func(p *datadir.Progress) { p.State = state.Fingerprint{} }); err != nil {
		return err
	}
	return b.saveLocked(s)
}

// reportDiscardedState reports, once, that the member has replaced its state before this start.
func (b *nodeBase) reportDiscardedState() {
	kept := b.config.Dir.Path(damagedStateFile)
	if err := os.Rename(b.config.Dir.Path(discardedStateFile), kept); err == nil {
		event.FileDamaged.Report(b.log, "error", fmt.Errorf("the cluster state differed from that of the majority, and is kept in %s", kept))
	}
}
