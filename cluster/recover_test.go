package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// allOwned is like owned, and waits until all members have the ring.
func allOwned(t *testing.T, f *fakeNet, n int) []*host {
	t.Helper()
	hosts := owned(t, f, n)
	for _, h := range hosts {
		h.await("it has the ring", func() bool { return h.node.State().Ring.HasOwners() })
	}
	return hosts
}

// mustFollow waits until h takes part in the log of s, and has no other log.
func mustFollow(t *testing.T, h *host, s *state.State) {
	t.Helper()
	h.await("it has the state of the recovery", func() bool { return h.node.State().Log() == s.Log() })
	for ctx := within(t); ; {
		if _, ok := h.node.consensus.leader(); ok && h.node.consensus.raft.Load().Name() == s.Log() {
			break
		}
		if !clock.Sleep(ctx, retryEvery) {
			t.Fatalf("%s: the log that was recovered has no leader", h.name)
		}
	}
	h.await("it has removed its other logs", func() bool {
		logs, err := filepath.Glob(filepath.Join(h.path, datadir.RaftDir+"*"))
		return err == nil && slices.Equal(logs, []string{filepath.Join(h.path, datadir.LogDir(s.Log()))})
	})
}

// leaderless waits until h knows of no leader.
func leaderless(t *testing.T, h *host) {
	t.Helper()
	for ctx := within(t); ; {
		if _, ok := h.node.consensus.leader(); !ok {
			return
		}
		if !clock.Sleep(ctx, retryEvery) {
			t.Fatalf("%s: there is a leader", h.name)
		}
	}
}

// recoverAt recovers at h. It tries again while h names a leader, as the error tells an operator to: on a busy machine,
// h may handle a message of the lost leader late.
func recoverAt(t *testing.T, h *host) Recovered {
	t.Helper()
	for ctx := within(t); ; {
		got, err := h.node.Recover(ctx, true)
		if err == nil {
			return got
		}
		if !strings.Contains(err.Error(), "the members have a leader") || !clock.Sleep(ctx, retryEvery) {
			t.Fatal(err)
		}
	}
}

// createType has a bucket type agreed on, through h.
func createType(t *testing.T, h *host, name string) {
	t.Helper()
	bt := replica.NewBucketType(name, 2)
	for ctx := within(t); ; {
		err := h.node.Apply(ctx, state.Command{CreateBucketType: &bt})
		if err == nil || replica.KindOf(err) == replica.KindPrecondition {
			return // now, or by an attempt before
		}
		if replica.KindOf(err) != replica.KindUnknown || !clock.Sleep(ctx, retryEvery) {
			t.Fatal(err)
		}
	}
}

func hasType(h *host, name string) func() bool {
	return func() bool { _, ok := h.node.State().BucketType(name); return ok }
}

// TestRecover: three of five voters are gone. A recovery at one of the other two begins a new generation, with
// changes that only the second one knew. Later changes reach both, and also the lost voters when they come
// back.
func TestRecover(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := allOwned(t, f, 5)
	one, other := hosts[3], hosts[4]
	mustAgree(t, hosts[0], state.Command{Stage: &state.Stage{Changes: map[ring.MemberID]state.Change{hosts[1].node.ID(): {Weight: 2}}}})
	for _, h := range hosts {
		h.await("it knows what is staged", func() bool { return len(h.node.State().Staged) == 1 })
	}
	for _, h := range hosts[:3] {
		h.stop()
	}
	for _, h := range hosts[3:] {
		leaderless(t, h)
	}
	// Only the second member knows of this change. It follows the last change that either member has applied.
	last := other.node.State()
	if s := one.node.State(); s.NewerThan(last) {
		last = s
	}
	newer, err := last.Apply(state.Command{CreateBucketType: newBucketType("lately", 2)})
	if err != nil {
		t.Fatal(err)
	}
	if err := other.node.serve(newer); err != nil {
		t.Fatal(err)
	}
	if _, err := one.node.Recover(within(t), false); replica.KindOf(err) != replica.KindInvalid {
		t.Errorf("without accepting the loss: %v", err)
	}
	before := one.node.State()
	got := recoverAt(t, one)
	if s := got.State; s.Ring.Epoch().Generation != 2 || s.Version <= newer.Version || len(s.Staged) > 0 || len(got.Reached) != 1 {
		t.Errorf("generation %v, version %d, staged %v, reached %v", s.Ring.Epoch(), s.Version, s.Staged, got.Reached)
	}
	if p := ring.PartitionID(0); got.State.Ring.OwnersChanged(p) != got.State.Ring.Epoch() || !slices.Equal(got.State.Ring.Owners(p), before.Ring.Owners(p)) {
		t.Errorf("partition 0 has the owners %v since %v", got.State.Ring.Owners(p), got.State.Ring.OwnersChanged(p))
	}
	if !hasType(one, "lately")() {
		t.Error("what the other one knew was lost")
	}
	mustFollow(t, one, got.State)
	mustFollow(t, other, got.State)
	createType(t, other, "after")
	one.await("it sees what was agreed on", hasType(one, "after"))

	// Two lost voters come back with the old state.
	for i, h := range hosts[:2] {
		h.start()
		h.started()
		mustFollow(t, h, got.State)
		createType(t, h, fmt.Sprint("returned", i))
	}
	other.await("it has a vote among those that are there", func() bool { return len(other.node.Roles()) == 5 })

	// After a restart, all go on with the new log.
	for _, h := range []*host{one, other, hosts[0], hosts[1]} {
		h.stop()
	}
	for _, h := range []*host{one, other, hosts[0], hosts[1]} {
		h.start()
	}
	for _, h := range []*host{one, other, hosts[0], hosts[1]} {
		h.started()
		h.await("it knows all", hasType(h, "returned1"))
	}
}

// TestRecoverBesideTheOldMajority: the lost voters are alive, and go on with the old log. Gossip still sees
// them, but they get no vote in the new one. Once they can be reached, they follow the new log.
func TestRecoverBesideTheOldMajority(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := allOwned(t, f, 5)
	lost, left := hosts[:3], hosts[3:]
	warnings := make(lines, 1000)
	lost[0].stop()
	lost[0].start(func(c *Config) {
		c.Logger = slog.New(slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	lost[0].started()
	for _, h := range left {
		h.stop()
	}
	for _, h := range lost {
		f.setCut(h.addr, true)
	}
	for _, h := range left {
		h.start()
	}
	left[0].await("gossip sees all", func() bool { return len(left[0].node.Alive()) == 5 })
	got := recoverAt(t, left[0])
	if len(got.Reached) != 1 {
		t.Fatalf("it reached %v", got.Reached)
	}
	for _, h := range left {
		mustFollow(t, h, got.State)
		h.started()
	}
	createType(t, left[1], "new")
	// Give the leader time to check several times who may vote.
	voting(left[0], 2)
	for range 3 {
		if !clock.Sleep(within(t), updateServersEvery) {
			t.Fatal("no time")
		}
	}
	createType(t, left[1], "newer")
	createType(t, lost[0], "old")
	for _, h := range lost {
		f.setCut(h.addr, false)
	}
	for _, h := range lost {
		mustFollow(t, h, got.State)
		h.await("it knows what was agreed on since", hasType(h, "newer"))
		if hasType(h, "old")() {
			t.Errorf("%s knows what the old generation agreed on", h.name)
		}
	}
	for warning := ""; !strings.Contains(warning, "bucket_type=old n=2"); {
		select {
		case warning = <-warnings:
		case <-within(t).Done():
			t.Fatal("no warning names the lost bucket type")
		}
	}
	voting(left[0], 5)
}

// TestRecoverRefused: a recovery is refused if there is a leader, and if the caller does not wait long enough
// to be sure.
func TestRecoverRefused(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := allOwned(t, f, 3)
	_, err := hosts[2].node.Recover(within(t), true)
	mustSay(t, err, "the members have a leader")
	// A member that was cut off knows no leader, and learns of it from those that it reaches.
	hosts[2].stop()
	f.setCut(hosts[2].addr, true)
	hosts[2].start()
	f.setCut(hosts[2].addr, false)
	hosts[2].await("the others are in no election", func() bool {
		_, err = hosts[2].node.recovery.adoptNewest(within(t))
		return err != nil
	})
	mustSay(t, err, "the members have a leader")
	mustNotHaveChanged(t, hosts[2])

	hosts[0].stop()
	hosts[1].stop()
	ctx, cancel := context.WithCancel(within(t))
	leaderless(t, hosts[2])
	cancel()
	if _, err := hosts[2].node.Recover(ctx, true); replica.KindOf(err) != replica.KindUnavailable {
		t.Errorf("the caller left: %v", err)
	}
	mustNotHaveChanged(t, hosts[2])
}

func mustNotHaveChanged(t *testing.T, h *host) {
	t.Helper()
	if g := h.node.State().Ring.Epoch().Generation; g != 1 || h.node.State().Recovery != nil {
		t.Errorf("%s is in generation %d", h.name, g)
	}
}

// TestRecoverTwice: two members that can't reach each other begin the same generation. Once they can, both
// follow the same one of the two logs.
func TestRecoverTwice(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := allOwned(t, f, 5)
	for _, h := range hosts[:3] {
		h.stop()
	}
	pair := hosts[3:]
	f.setCut(pair[0].addr, true)
	var states []*state.State
	for i, h := range pair {
		got := recoverAt(t, h)
		if len(got.Reached) != 0 {
			t.Fatalf("it reached %v", got.Reached)
		}
		createType(t, h, fmt.Sprint("by", i))
		states = append(states, got.State)
	}
	wins := 0
	if states[1].NewerThan(states[0]) {
		wins = 1
	}
	f.setCut(pair[0].addr, false)
	for _, h := range pair {
		mustFollow(t, h, states[wins])
		h.await("it knows what the one agreed on", hasType(h, fmt.Sprint("by", wins)))
		if hasType(h, fmt.Sprint("by", 1-wins))() {
			t.Errorf("%s knows what the other agreed on", h.name)
		}
	}
	createType(t, pair[1-wins], "together")
	pair[wins].await("it knows what both agree on", hasType(pair[wins], "together"))
}

// TestRecoverCutShort: after a crash at any step of a recovery, the member has either the old generation or the
// new one. Another recovery is possible.
func TestRecoverCutShort(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	hosts := allOwned(t, f, 3)
	h := hosts[2]
	for _, other := range hosts {
		other.stop()
	}
	again := func() *state.State {
		t.Helper()
		if err := h.try(); err != nil {
			t.Fatal(err)
		}
		return h.node.State()
	}
	// The crash comes before the state is saved, so the note about the new log has no meaning.
	s := again()
	next, err := s.Recover(h.node.ID(), s.Members[h.node.ID()].JoinedAt)
	if err != nil {
		t.Fatal(err)
	}
	if err := h.dir.SetMustBegin(next.Log()); err != nil {
		t.Fatal(err)
	}
	h.stop()
	if s = again(); s.Log() != "" {
		t.Fatalf("the state is of the log %q", s.Log())
	}
	mustNotHaveChanged(t, h)
	// The crash comes before the log is begun.
	b, err := next.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if err := datadir.ReplaceFile(h.dir.Path(datadir.StateFile), b); err != nil {
		t.Fatal(err)
	}
	h.stop()
	if s = again(); s.Log() != next.Log() {
		t.Fatalf("the state is of the log %q", s.Log())
	}
	mustFollow(t, h, next)
	h.started()
	createType(t, h, "first")
	// The member loses its log after the recovery. It does not begin that log again.
	h.stop()
	if h.dir.MustBegin(next.Log()) {
		t.Error("it would begin the log again")
	}
	if err := os.RemoveAll(filepath.Join(h.path, datadir.LogDir(next.Log()))); err != nil {
		t.Fatal(err)
	}
	again()
	got, err := h.node.Recover(within(t), true)
	if err != nil {
		t.Fatal(err)
	}
	if g := got.State.Ring.Epoch().Generation; g != 3 || !hasType(h, "first")() {
		t.Errorf("generation %d", g)
	}
	mustFollow(t, h, got.State)
}

// TestChangesSayThatThereIsNoLeader: a change without a leader fails before the caller's deadline, so that the
// caller learns the reason.
func TestChangesSayThatThereIsNoLeader(t *testing.T) { synctest.Test(t, testChangesWithoutALeader) }

func testChangesWithoutALeader(t *testing.T) {
	hosts := logOf(t, 3)
	wantEqual(t, "roles", hosts[0].updateServers(hosts[0].node.State(), true)["voter"], 2)
	for _, h := range hosts[1:] {
		h.stop()
	}
	leaderless(t, hosts[0])
	ctx, cancel := context.WithTimeout(t.Context(), 3*retryEvery)
	defer cancel()
	bt := replica.NewBucketType("t", 2)
	if err := hosts[0].node.Apply(ctx, state.Command{CreateBucketType: &bt}); !errors.Is(err, errNoLeader) || ctx.Err() != nil {
		t.Errorf("%v; its caller is there: %v", err, ctx.Err() == nil)
	}
	if err := hosts[0].node.Change(ctx, func(*state.State) (state.Command, error) { return state.Command{}, nil }); !errors.Is(err, errNoLeader) || ctx.Err() != nil {
		t.Errorf("%v; its caller is there: %v", err, ctx.Err() == nil)
	}
}

// TestChangeThatAMemberCannotSave: if a member can't save the state after a change, the outcome is unknown to
// the caller, because the others have the change.
func TestChangeThatAMemberCannotSave(t *testing.T) {
	hosts := newCluster(t, newFakeNet(), 3)
	voting(hosts[0], 3)
	other := follower(t, hosts)
	leader, _ := other.node.consensus.leader()
	for _, h := range hosts {
		if h != other && h.node.id != leader {
			continue
		}
		// A directory is in the place of the file that the state is written to.
		err := os.Mkdir(filepath.Join(h.path, datadir.StateFile+".new"), 0o700)
		for ctx := within(t); errors.Is(err, os.ErrExist) && clock.Sleep(ctx, retryEvery); { // it is being written
			err = os.Mkdir(filepath.Join(h.path, datadir.StateFile+".new"), 0o700)
		}
		if err != nil {
			t.Fatal(err)
		}
		for i := range 2 {
			bt := replica.NewBucketType(fmt.Sprint(h.name, i), 2)
			var e *replica.Error
			if err := h.node.Apply(within(t), state.Command{CreateBucketType: &bt}); !errors.As(err, &e) || !e.MaybeApplied {
				t.Errorf("%s, which leads: %v: %v", h.name, h.node.id == leader, err)
			}
		}
	}
}
