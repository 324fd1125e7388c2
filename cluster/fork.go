package cluster

import (
	"context"
	"sync"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// A raft log forks if a majority of its voters forgets committed entries, as when the members are
// restored from disk snapshots of different moments. A member that sees proof of a fork doubts its
// state, and tells the leader. The leader then begins a new generation, which all members follow as
// after any recovery. DESIGN.md has the reasons.

const (
	// forkEndsWithin is how long a starting member stays out of a forked log. After that time, the
	// others may well need its vote to get a leader.
	forkEndsWithin = 2 * recoverAfter
	// forkRoundsMax is for how many comparisons a member that has seen a fork waits for a majority to
	// confirm its state. Members on the other side of the fork may never do so.
	forkRoundsMax = disputeRoundsMax / 2
)

// hasForked reports whether the log of s is known to have forked.
func (b *nodeBase) hasForked(s *state.State) bool {
	log := b.forkedLog.Load()
	return log != nil && *log == s.Log()
}

// noteFork records that the log of s has forked, unless the member has left that log, or is a gateway.
func (b *nodeBase) noteFork(s *state.State) {
	if s.SharesLog(b.State()) && !b.hasForked(s) && !b.isGateway() {
		b.forkedLog.Store(new(s.Log()))
		event.StateForked.Report(b.log, "version", s.Version)
		b.doubt()
	}
}

// detectFork notes a fork if s and the served state prove one, and reports whether they do. A file
// without a checksum proves nothing.
func (b *nodeBase) detectFork(s *state.State) bool {
	served := b.State()
	if served == b.unchecked || !haveForked(served, s) {
		return false
	}
	b.noteFork(served)
	return true
}

// checkLogIsComplete returns an error, and notes a fork, if this member leads a log that lacks the
// served state. A leader's log has every committed entry, unless a majority has forgotten one.
func (cs *consensus) checkLogIsComplete() error {
	served := cs.State()
	if !served.NewerThan(cs.logged.Load()) {
		return nil
	}
	logged, isLeader := cs.committedState()
	if !isLeader {
		return errNoLeader
	}
	if logged.SharesLog(served) && logged.Version < served.Version {
		cs.noteFork(served)
		return errStateInDoubt
	}
	return nil
}

// committedState returns the state after all committed entries, if this member leads and has applied them.
func (cs *consensus) committedState() (_ *state.State, isLeader bool) {
	if err := cs.confirmLead(cs.ctx); err != nil {
		return nil, false
	}
	logged := cs.logged.Load()
	return logged, logged != nil && cs.cannotFollow.Load() == nil
}

// askAboutFork tells the member at addr whether this one knows of a fork. The answer may prove a fork,
// or bring the generation that has ended it.
func (b *nodeBase) askAboutFork(ctx context.Context, addr string) error {
	served := b.hashedServed()
	q := callRequest{Served: &state.Fingerprint{ID: served.id, Hash: served.hash()}, Forked: b.hasForked(served.State)}
	a, err := b.ask(ctx, addr, callFork, q)
	if err != nil {
		return err
	}
	return b.adoptFrom(a)
}

func (b *nodeBase) askAllAboutFork(ctx context.Context, addrs []string) {
	var all sync.WaitGroup
	for _, addr := range addrs {
		all.Go(func() { _ = b.askAboutFork(ctx, addr) }) // The caller repeats it while the fork lasts.
	}
	all.Wait()
}

// answerAboutFork answers callFork. It sends the served state if that belongs to another log, or
// else this member's state of the caller's version, if that differs and may count as proof.
func (b *nodeBase) answerAboutFork(q callRequest) (callResponse, error) {
	if q.Served == nil {
		return callResponse{}, replica.Invalid("served", "is missing")
	}
	s := b.State()
	if s.Log() == q.Served.Log {
		if q.Forked && !isGatewayIn(s, q.From) {
			b.noteFork(s)
		}
		own, _ := b.ownState(q.Served.ID)
		if own == nil || own.hash() == q.Served.Hash || s == b.unchecked {
			return callResponse{}, nil
		}
		s = own.State
	}
	encoded, err := s.Encode()
	return callResponse{State: encoded}, err
}

// awaitEndOfFork keeps a starting member from running raft on a forked log. Its entries may have a
// later term than the others', so it could be elected, and overwrite what they have committed.
func (sc *startRecorder) awaitEndOfFork(ctx context.Context, addrs []string) {
	ctx, cancel := context.WithTimeout(ctx, forkEndsWithin)
	defer cancel()
	sc.askAllAboutFork(ctx, addrs)
	for sc.hasForked(sc.State()) && clock.Sleep(ctx, retryEvery) {
		sc.askAllAboutFork(ctx, addrs)
	}
}

// ruleOutCorruptLog reports whether the member may go on to share a fork. If the proof is its own log,
// and a majority confirms the served state, it discards that log instead, and returns the error with
// which it ends.
func (c *stateComparer) ruleOutCorruptLog(round int) (bool, error) {
	served := c.hashedServed()
	if !c.hasForked(served.State) || !haveForked(served.State, c.consensus.logged.Load()) {
		return true, nil
	}
	verdict := c.judge(served)
	if verdict == stateRight && c.State() == served.State {
		return false, c.discard(true, false)
	}
	return verdict == stateWrong || round >= forkRoundsMax, nil
}

// shareFork exchanges what is known of a fork with the leader, or else with some storage members.
func (c *stateComparer) shareFork() {
	if leader, ok := c.consensus.leader(); ok && leader != c.id {
		addr, _ := c.peers.resolve(leader)
		if c.askAboutFork(c.ctx, addr) == nil {
			return
		}
	}
	c.askAllAboutFork(c.ctx, c.otherAddrs())
}

// endFork begins a new generation if this member leads the forked log. It returns an error if the
// member must end.
func (c *stateComparer) endFork(round int) error {
	first, isLeader := c.consensus.committedState()
	if !isLeader {
		return nil
	}
	mayBeCorrupt := c.contradictsLog() || haveForked(first, c.State())
	switch verdict := c.judge(newHashedState(first)); {
	case verdict == stateWrong: // What looks like a fork is a fault of this member's log.
		return c.discard(false, false)
	case verdict != stateRight && (mayBeCorrupt || round < forkRoundsMax):
		return nil
	}
	served := c.State()
	if !c.hasForked(served) || !served.SharesLog(first) {
		return nil
	}
	if served.NewerThan(first) && mayLeadTo(first, served) {
		first = served // The log has recorded no start since the restore, so the latest snapshot can win.
	}
	_, err := c.beginGeneration(first, nil)
	if state.IsRefusal(err) {
		c.log.Debug("this member can't begin a new generation", "error", err)
		return nil
	}
	return err
}
