package cluster

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

func TestEachDifferenceRaisesADoubt(t *testing.T) {
	for name, show := range map[string]func(h *host, wrong *state.State){
		"the log":              func(h *host, s *state.State) { check(t, h.restore(s)) },
		"a state that is sent": func(h *host, s *state.State) { mustSay(t, h.node.Adopt(must(s.Encode())), "differs") },
		"a caller": func(h *host, s *state.State) {
			h.handle(callState, callRequest{Served: &state.Fingerprint{ID: state.IDOf(s), Hash: contentHash(s)}})
		},
		"a member that is called": func(h *host, s *state.State) {
			h.net.play("m1:1", func(ctx context.Context, kind string, q callRequest) (callResponse, error) {
				if q.Served != nil && q.Served.Hash != contentHash(s) {
					return refuses(replica.KindUnavailable, fieldStateHash)(ctx, kind, q)
				}
				return callResponse{}, nil
			})
			_ = h.node.Fetch(within(t), memberID(1))
		},
	} {
		h := idleHost(t)
		show(h, withWrongSeed(h.node.State()))
		wantEqual(t, "doubt because of "+name, h.node.DoubtsState(), true)
	}
}

// A leader with a wrong state may refuse a command that the others accept.
func TestRefusalByALeaderInDoubtIsNotFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := loneLeader(t)
		check(t, h.node.consensus.propose(create("b")))
		h.node.history.add(withWrongSeed(h.node.State()), h.node.State())
		wantKind(t, h.node.consensus.propose(create("b")), replica.KindUnknown)
	})
}

// The leader learns only with the command that it has another state than the caller.
func TestLeaderComparesStatesAgainAfterACommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := loneLeader(t)
		callers := &state.Fingerprint{ID: state.IDOf(after(h.node.State(), create("b"))), Hash: "another"}
		a := h.handle(callApply, callRequest{From: memberID(1), Command: must(create("b").Encode()), Served: callers})
		wantEqual(t, "the outcome is unknown", a.Err != nil && a.Err.Kind == replica.KindUnknown && a.State == nil, true)
	})
}

func TestLogBehindTheServedStateIsComparedToo(t *testing.T) {
	h := idleHost(t)
	first := h.node.State()
	served := after(first, create("b"))
	h.adopt(served)
	check(t, h.restore(withWrongSeed(first)))
	h.net.play("m1:1", knows(1, first, served))
	wantEqual(t, "settled against one member", must(h.node.comparer.compare(1)), false)
	h.majorityKnows(first, served)
	h.node.doubt()
	wantEqual(t, "end", h.compareOnce(), ErrStateDiscarded)
}

// The member's log has passed the served state, and contradicts it.
func TestContradictionEndsOnlyIfOneSideIsConfirmed(t *testing.T) {
	h := idleHost(t)
	served := h.node.State()
	check(t, h.restore(withWrongSeed(served)))
	wantKind(t, h.applyEntry(create("b")), replica.KindUnknown)
	logged := h.node.consensus.logged.Load()
	for n := range byte(3) {
		h.net.play(fmt.Sprintf("m%d:1", n+1), func(_ context.Context, _ string, q callRequest) (callResponse, error) {
			a := callResponse{From: memberID(n + 1)}
			if q.VoteOn != nil && *q.VoteOn == state.IDOf(served) {
				a.Vote.Hash = contentHash(served)
			}
			return a, nil
		})
	}
	wantEqual(t, "settled by copies of the served state", must(h.node.comparer.compare(1)), false)
	h.majorityKnows(logged)
	wantEqual(t, "end", h.compareOnce(), ErrStateDiscarded)
	wantEqual(t, "the state for the next start", contentHash(must(h.dir.SavedState())), contentHash(logged))
}

// Votes don't decide between the sides of a fork.
func TestOutvotedMemberKeepsItsStateIfAForkMayBeTheCause(t *testing.T) {
	for name, duringVote := range map[string]func(h *host, recovered *state.State){
		"it has not asked about a fork yet": nil,
		"it learns of the fork":             func(h *host, _ *state.State) { h.node.noteFork(h.node.State()) },
		"the fork ends":                     func(h *host, recovered *state.State) { _ = h.node.serve(recovered) },
	} {
		h := idleHost(t)
		theirs := withWrongSeed(h.node.State())
		recovered := recoveredBy(theirs, 1)
		h.majorityKnows(theirs, recovered)
		if duringVote != nil {
			h.node.doubt()
			h.net.play("m1:1", func(ctx context.Context, kind string, q callRequest) (callResponse, error) {
				if q.VoteOn != nil {
					duringVote(h, recovered)
				}
				return knows(1, theirs, recovered)(ctx, kind, q)
			})
		}
		wantEqual(t, name, h.compareOnce(), nil)
	}
}

func TestStateOfAnotherVersionIsNoVote(t *testing.T) {
	h := idleHost(t)
	h.net.play("m1:1", leads(after(h.node.State(), create("b"))))
	wantEqual(t, "vote", h.node.comparer.askForVote(memberID(1), state.IDOf(h.node.State())), stateVote{})
}

func TestLongReplayDoesNotHideAContradiction(t *testing.T) {
	h := idleHost(t)
	served := h.node.State()
	check(t, h.restore(withWrongSeed(served)))
	for i := range historyMax + 1 {
		wantKind(t, h.applyEntry(create(fmt.Sprint("t", i))), replica.KindUnknown)
	}
	wantEqual(t, "the state is kept", h.node.State() == served, true)
}

// Otherwise the next start, after a crash, could take a replacement with a lower version for an outdated file.
func TestProgressIsTakenBackBeforeAStateIsReplaced(t *testing.T) {
	h := idleHost(t)
	right := h.node.State()
	h.adopt(after(right, create("b")))
	h.breakFile(datadir.StateFile)
	mustSay(t, h.node.replaceStateFile(right), datadir.StateFile)
	wantEqual(t, "the noted state", datadir.LoadProgress(h.dir).Get().State, state.Fingerprint{})
}

func TestLeaderInALastingDisputeGivesUpTheLead(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 3)
	leader := awaitHost(t, hosts, true)
	for _, h := range hosts {
		if h != leader {
			h.net.play(h.addr, answers(callResponse{From: h.node.ID(), Vote: stateVote{Hash: "another"}}))
		}
	}
	leader.node.doubt()
	leader.await("it does not lead", func() bool {
		id, _ := leader.node.consensus.leader()
		return id != leader.node.ID()
	})
}

// compareOnce holds one round of votes, and returns the error with which the member has to end.
func (h *host) compareOnce() error {
	_, err := h.node.comparer.compare(1)
	return err
}
