package cluster

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/replica"
)

// loneLeader returns a member that is the only voter of a new log. It compares no states by itself.
func loneLeader(t *testing.T) *host {
	h := survivor(t)
	h.node.running.Go(h.node.consensus.announceCommits)
	must(h.node.Recover(within(t), true))
	return h
}

// knows plays member n, whose log has given the states. It serves the last one.
func knows(n byte, states ...*state.State) script {
	return func(_ context.Context, kind string, q callRequest) (callResponse, error) {
		a := callResponse{From: memberID(n)}
		if kind == callState && q.VoteOn == nil {
			a.State = must(states[len(states)-1].Encode())
		}
		for _, s := range states {
			if q.VoteOn != nil && *q.VoteOn == state.IDOf(s) {
				a.Vote = stateVote{Hash: contentHash(s), IsLogged: true}
			}
		}
		return a, nil
	}
}

// majorityKnows lets m1, m2 and m3 know the states.
func (h *host) majorityKnows(states ...*state.State) {
	for i, addr := range []string{"m1:1", "m2:1", "m3:1"} {
		h.net.play(addr, knows(byte(i+1), states...))
	}
}

func TestEachSourceRevealsAFork(t *testing.T) {
	for name, reveal := range map[string]func(h *host, otherSide *state.State){
		"a state that is sent": func(h *host, s *state.State) { _ = h.node.Adopt(must(s.Encode())) },
		"an entry":             func(h *host, _ *state.State) { _ = h.applyEntry(create("c")) },
		"a snapshot":           func(h *host, s *state.State) { _ = h.restore(s) },
		"another member": func(h *host, s *state.State) {
			h.handle(callFork, callRequest{Served: &state.Fingerprint{ID: state.IDOf(s), Hash: contentHash(s)}, Forked: true})
		},
	} {
		h := idleHost(t)
		first := h.node.State()
		check(t, h.restore(first))
		h.adopt(after(first, create("a"), create("b")))
		reveal(h, after(first, create("c")))
		wantEqual(t, "a fork by "+name, h.node.hasForked(first), true)
	}
}

func TestForkOfAFormerLogRaisesNoDoubt(t *testing.T) {
	h := idleHost(t)
	former := h.node.State()
	h.adopt(recoveredBy(former, 1))
	h.node.noteFork(former)
	wantEqual(t, "doubt", h.node.DoubtsState(), false)
}

func TestDiscardIsReportedAsDamage(t *testing.T) {
	t.Parallel()
	h := follower(t, newCluster(t, newFakeNet(), 3))
	wantEqual(t, "end", h.node.consensus.discardState(h.node.State(), false), ErrStateDiscarded)
	h.stop()
	var log logLines
	h.start(log.collect)
	h.started()
	wantEqual(t, "a damaged state is reported", log.has(event.FileDamaged.Text), true)
	wantEqual(t, "a damaged log is reported", log.has(event.RaftLogDamaged.Text), true)
}

// serveOtherSide lets the member serve the bucket types a and b, while its log goes on with c.
func (h *host) serveOtherSide() {
	h.adopt(after(h.node.State(), create("a"), create("b")))
	check(h.t, h.applyEntry(create("c")))
}

// A corrupt log looks like a fork, so the member first waits for the votes.
func TestForkThatOnlyTheOwnLogProvesIsSharedLate(t *testing.T) {
	h := idleHost(t)
	check(t, h.restore(h.node.State()))
	h.serveOtherSide()
	wantEqual(t, "shared at once", must(h.node.comparer.ruleOutCorruptLog(1)), false)
	wantEqual(t, "shared in the end", must(h.node.comparer.ruleOutCorruptLog(forkRoundsMax)), true)
}

func TestWhenALeaderEndsAFork(t *testing.T) {
	noteFork := func(h *host) { h.node.noteFork(h.node.State()) }
	for name, c := range map[string]struct {
		prepare func(*host)
		round   int
		isEnded bool
	}{
		"the votes may still come": {noteFork, 1, false},
		"no votes have come":       {noteFork, forkRoundsMax, true},
		"no fork is known":         {func(*host) {}, forkRoundsMax, false},
		"its log has an entry that it can't apply": {func(h *host) {
			noteFork(h)
			h.node.consensus.cannotFollow.Store(&datadir.ErrLaterState)
		}, forkRoundsMax, false},
		"its log contradicts its state": {func(h *host) {
			h.adopt(withWrongSeed(after(h.node.State(), create("a"))))
			wantKind(h.t, h.applyEntry(create("a")), replica.KindUnknown)
			noteFork(h)
		}, forkRoundsMax, false},
		"its log has another history than its state": {(*host).serveOtherSide, forkRoundsMax, false},
	} {
		virtually(t, name, func(t *testing.T) {
			h := loneLeader(t)
			before := h.node.State()
			c.prepare(h)
			check(t, h.node.comparer.endFork(c.round))
			wantEqual(t, "a new generation", !h.node.State().SharesLog(before), c.isEnded)
		})
	}
}

func TestConfirmedLogOfALeaderWinsOverALaterVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := loneLeader(t)
		h.serveOtherSide()
		h.majorityKnows(h.node.consensus.logged.Load())
		check(t, h.node.comparer.endFork(1))
		wantEqual(t, "the types b and c", []bool{hasType(h, "b")(), hasType(h, "c")()}, []bool{false, true})
	})
}

func TestOutvotedLeaderEndsNoFork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := loneLeader(t)
		h.node.noteFork(h.node.State())
		h.majorityKnows(withWrongSeed(h.node.State()))
		wantEqual(t, "end", h.node.comparer.endFork(forkRoundsMax), ErrStateDiscarded)
	})
}
