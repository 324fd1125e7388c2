package cluster

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// mustAgree has commands agreed on, through h.
func mustAgree(t *testing.T, h *host, cs ...state.Command) {
	t.Helper()
	for _, c := range cs {
		// While one leader gives way to another, the fate of a command is unknown, and it is tried again. None of
		// those here is refused at first, so a refusal then says that an earlier attempt has taken effect.
		ctx := within(t)
		for again := false; ; again = true {
			err := h.node.Apply(ctx, c)
			kind := replica.KindOf(err)
			if again && (kind == replica.KindPrecondition || kind == replica.KindNotFound || kind == replica.KindAborted) {
				if c.RemoveMember != nil && c.RemoveMember.ID == h.node.ID() {
					break // it has left, and nobody tells it anything any more
				}
				err = h.node.Refresh(ctx)
				kind = replica.KindOf(err)
			}
			if err == nil {
				break
			}
			if kind != replica.KindUnknown && kind != replica.KindUnavailable || !clock.Sleep(ctx, retryEvery) {
				t.Fatal(err)
			}
		}
	}
}

// decided repeats a change while an election leaves its fate unknown. It is for changes that have to be refused.
func decided(t *testing.T, change func(context.Context) error) error {
	for ctx := within(t); ; {
		if err := change(ctx); replica.KindOf(err) != replica.KindUnknown || !clock.Sleep(ctx, retryEvery) {
			return err
		}
	}
}

// mustCommit carries out the present plan, through h.
func mustCommit(t *testing.T, h *host) {
	t.Helper()
	s := h.node.State()
	for ctx := within(t); ; {
		changed, err := h.node.Commit(ctx, s.Ring.Epoch(), s.Revision, false)
		if changed || h.node.State().Revision > s.Revision {
			return
		}
		// As in mustAgree, the fate of an attempt may be unknown.
		if kind := replica.KindOf(err); err == nil || kind != replica.KindUnknown && kind != replica.KindUnavailable || !clock.Sleep(ctx, retryEvery) {
			t.Fatalf("nothing was committed: %v", err)
		}
		_ = h.node.Refresh(ctx)
	}
}

// owned has members that all vote, of which the first three own all slots. The first one leads.
func owned(t *testing.T, f *fakeNet, n int, options ...func(*Config)) []*host {
	t.Helper()
	hosts := newCluster(t, f, n, options...)
	// On a busy machine, an election may have ended the founder's lead.
	leader := slices.Index(hosts, leaderOf(t, hosts))
	hosts[0], hosts[leader] = hosts[leader], hosts[0]
	s := hosts[0].node.State()
	c := state.CommitPlan{Epoch: s.Ring.Epoch(), Revision: s.Revision}
	for range s.Ring.Partitions() {
		c.Slots = append(c.Slots, []ring.MemberID{hosts[0].node.ID(), hosts[1].node.ID(), hosts[2].node.ID()})
	}
	mustAgree(t, hosts[0], state.Command{CommitPlan: &c})
	return hosts
}

// handOver stages and commits a change of the member from, with a plan that moves all its slots to another
// member. It then reports the moves as finished.
func handOver(t *testing.T, h *host, change state.Change, from, to ring.MemberID) {
	t.Helper()
	mustAgree(t, h, state.Command{Stage: &state.Stage{Changes: map[ring.MemberID]state.Change{from: change}}})
	s := h.node.State()
	var moves []state.PlannedMove
	for p := range s.Ring.Partitions() {
		if slot, ok := s.Ring.SlotOf(ring.PartitionID(p), from); ok {
			moves = append(moves, state.PlannedMove{Partition: ring.PartitionID(p), Slot: slot, From: from, To: to})
		}
	}
	mustAgree(t, h, state.Command{CommitPlan: &state.CommitPlan{Epoch: s.Ring.Epoch(), Revision: s.Revision, Moves: moves}})
	var numbers []uint64
	for _, m := range h.node.State().Moves {
		numbers = append(numbers, m.Number)
	}
	mustAgree(t, h, state.Command{FinishMoves: &state.FinishMoves{Numbers: numbers}})
}

func leaderOf(t *testing.T, hosts []*host) *host {
	t.Helper()
	return awaitHost(t, hosts, true)
}

// awaitHost waits for a host that leads, or for one that follows a leader. On a busy machine, there may be an
// election at any time.
func awaitHost(t *testing.T, hosts []*host, leads bool) *host {
	t.Helper()
	var found int
	wait.Until(t, "a member knows a leader", func() bool {
		found = slices.IndexFunc(hosts, func(h *host) bool {
			id, ok := h.node.consensus.leader()
			return ok && (id == h.node.ID()) == leads
		})
		return found >= 0
	})
	return hosts[found]
}

// rolesAre waits for a condition on the roles in the log, as h sees them. Only the leader is told when they
// change, so rolesAre looks again and again.
func rolesAre(h *host, what string, ok func(map[ring.MemberID]string) bool) {
	h.t.Helper()
	if !wait.Holds(func() bool { return ok(h.node.Roles()) }) {
		h.t.Fatalf("%s: never: %s; roles %v", h.name, what, h.node.Roles())
	}
}

// TestLeaderLeaves: a leader that leaves the cluster keeps its vote until it is out. Then another member takes
// the lead and removes it from the log, and it ends with ErrLeft.
func TestLeaderLeaves(t *testing.T) {
	t.Parallel()
	hosts := owned(t, newFakeNet(), 4)
	leader := leaderOf(t, hosts)
	id := leader.node.ID()
	other, heir := hosts[(slices.Index(hosts, leader)+1)%3], hosts[3]
	if leader == heir {
		// On a busy machine, the lead may have gone to the member that owns nothing.
		heir = hosts[0]
		handOver(t, leader, state.Change{Weight: 2}, heir.node.ID(), id)
	}
	handOver(t, leader, state.Change{Leave: true}, id, heir.node.ID())
	if got := leader.node.Roles()[id]; !raftlog.Votes(got) {
		t.Errorf("a leader that is leaving is a %s", got)
	}
	mustAgree(t, leader, state.Command{RemoveMember: &state.RemoveMember{ID: id}})
	select {
	case err := <-leader.node.Failed():
		if !errors.Is(err, ErrLeft) {
			t.Errorf("it ended with %v", err)
		}
	case <-within(t).Done():
		t.Fatalf("it does not end; roles %v", leader.node.Roles())
	}
	rolesAre(other, "the one that left is out of the log", func(roles map[ring.MemberID]string) bool {
		_, in := roles[id]
		return !in && len(roles) == 3
	})
	leader.stop()
	mustSay(t, leader.try(), "left this cluster", "another name")
	bt := replica.NewBucketType("after", 1)
	mustAgree(t, other, state.Command{CreateBucketType: &bt})
}

// TestGoneMemberHasNoVote: one of three voters is lost, and a new member takes its place. Then another voter is
// lost. The remaining one and the new member are a majority.
func TestGoneMemberHasNoVote(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := owned(t, f, 3)
	gone := follower(t, hosts)
	id := gone.node.ID()
	gone.stop()
	var left []*host
	for _, h := range hosts {
		if h != gone {
			left = append(left, h)
		}
	}
	fresh := newHost(t, f, "fresh")
	fresh.start(joining(left[0].addr))
	fresh.started()
	mustAgree(t, left[0], state.Command{Stage: &state.Stage{Changes: map[ring.MemberID]state.Change{fresh.node.ID(): {Join: true}}}})
	handOver(t, left[0], state.Change{Remove: true}, id, fresh.node.ID())
	if s := left[0].node.State(); !s.Removed[id] || s.Left[id] {
		t.Errorf("removed %v, left %v", s.Removed, s.Left)
	}
	rolesAre(left[0], "the new one votes in the place of the one that is gone", func(roles map[ring.MemberID]string) bool {
		_, in := roles[id]
		return !in && raftlog.Votes(roles[fresh.node.ID()])
	})
	left[1].stop()
	bt := replica.NewBucketType("after", 1)
	mustAgree(t, fresh, state.Command{CreateBucketType: &bt})
	mustSay(t, gone.try(joining(fresh.addr)), "was removed", "another name")
}

// TestGivenUpThoughAlive: a member that was declared gone, and is alive, learns of it and ends.
func TestGivenUpThoughAlive(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := owned(t, f, 4)
	var h *host
	for _, m := range hosts[:3] {
		if id, _ := m.node.consensus.leader(); id != m.node.ID() {
			h = m
		}
	}
	id := h.node.ID()
	mustAgree(t, hosts[3], state.Command{Stage: &state.Stage{Changes: map[ring.MemberID]state.Change{id: {Remove: true}}}})
	s := hosts[3].node.State()
	var moves []state.PlannedMove
	for p := range s.Ring.Partitions() {
		slot, _ := s.Ring.SlotOf(ring.PartitionID(p), id)
		moves = append(moves, state.PlannedMove{Partition: ring.PartitionID(p), Slot: slot, From: id, To: hosts[3].node.ID()})
	}
	mustAgree(t, hosts[3], state.Command{CommitPlan: &state.CommitPlan{Epoch: s.Ring.Epoch(), Revision: s.Revision, Moves: moves}})
	// It is out although its slots are not rebuilt yet.
	a, err := h.node.ask(within(t), hosts[3].addr, callState, callRequest{})
	mustSay(t, err, "was removed")
	if a.State != nil {
		t.Error("it is still told the state")
	}
	select {
	case err := <-h.node.Failed():
		if !errors.Is(err, ErrRemoved) {
			t.Errorf("it ended with %v", err)
		}
	case <-within(t).Done():
		t.Fatal("it does not end")
	}
	rolesAre(hosts[3], "it is out of the log", func(roles map[ring.MemberID]string) bool {
		_, in := roles[id]
		return !in && len(roles) == 3
	})
}

// TestFlagsThatDontCount: if a member that has slots starts with another weight or zone, nothing changes, and
// the member logs a warning.
func TestFlagsThatDontCount(t *testing.T) {
	t.Parallel()
	hosts := owned(t, newFakeNet(), 3)
	h := hosts[2]
	h.stop()
	var log bytes.Buffer
	h.start(func(c *Config) {
		c.Weight, c.Zone = 7, "east"
		c.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	h.started()
	id := h.node.ID()
	if m := h.node.State().Members[id]; m.Weight != 1 || m.Zone != "" {
		t.Errorf("it is %+v", m)
	}
	h.stop()
	if !strings.Contains(log.String(), "ringctl set-zone") || !strings.Contains(log.String(), "name="+h.name) {
		t.Errorf("it was not said:\n%s", log.String())
	}
}

// TestLeavesWhileCutOff: a member is removed from the log while the network is cut, so the log does not tell
// it. It learns of it from the others once it can reach them, also if it has got the state in which it has left.
func TestLeavesWhileCutOff(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ leaves, hasState bool }{
		"leaves":             {true, false},
		"is removed":         {false, false},
		"has the last state": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFakeNet()
			hosts := owned(t, f, 4, withoutElections)
			leader := leaderOf(t, hosts)
			gone, want := hosts[3], ErrRemoved // it owns nothing
			if c.leaves {
				gone, want = follower(t, hosts[:3]), ErrLeft
			}
			id := gone.node.ID()
			if c.leaves {
				handOver(t, leader, state.Change{Leave: true}, id, hosts[3].node.ID())
				gone.await("it knows that it owns nothing", func() bool { return !slices.Contains(gone.node.State().Ring.Members(), id) })
			}
			f.setCut(gone.addr, true)
			f.sever(gone.addr)
			mustAgree(t, leader, state.Command{RemoveMember: &state.RemoveMember{ID: id}})
			rolesAre(leader, "it is out of the log", func(roles map[ring.MemberID]string) bool {
				_, in := roles[id]
				return !in
			})
			leaderless(t, gone)
			began := clock.Now()
			if c.hasState {
				_ = gone.transport.Close() // a late attempt of raft must not bring the removal
				if err := gone.node.Adopt(must(leader.node.State().Encode())); err != nil {
					t.Fatal(err)
				}
			}
			f.setCut(gone.addr, false)
			select {
			case err := <-gone.node.Failed():
				if !errors.Is(err, want) {
					t.Errorf("it ended with %v", err)
				}
				if c.hasState && clock.Now().Sub(began) > departWithin {
					t.Error("it has waited until its time was up")
				}
			case <-within(t).Done():
				t.Fatal("it does not end")
			}
		})
	}
}
