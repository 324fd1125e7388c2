package cluster

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/raftlog"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
)

// snapshotDisk copies the files that commands change, and returns a function that puts them back. It
// stops only raft meanwhile, because a restart would be counted.
func (h *host) snapshotDisk() (restore func()) {
	cs, log := h.node.consensus, h.t.TempDir()
	check(h.t, cs.stop())
	copyDir(h.t, h.dir.Path(datadir.RaftDir), log)
	files := make(map[string][]byte)
	for _, name := range []string{datadir.ProgressFile, datadir.StateFile} {
		files[name] = must(os.ReadFile(h.dir.Path(name)))
	}
	cs.logged.Store(nil)
	config := cs.logConfig("")
	config.Begin = false
	cs.raft.Store(must(raftlog.Start(cs.ctx, config)))
	return func() {
		copyDir(h.t, log, h.dir.Path(datadir.RaftDir))
		for name, content := range files {
			check(h.t, os.WriteFile(h.dir.Path(name), content, 0o600))
		}
	}
}

// restoredCluster returns three stopped members. The last has a later disk snapshot than the others,
// with the bucket types "late0" to "late3".
func restoredCluster(t *testing.T) []*host {
	hosts := allOwned(t, newFakeNet(), 3)
	converge(t, hosts, "first")
	restores := []func(){hosts[0].snapshotDisk(), hosts[1].snapshotDisk()}
	for i := range 4 {
		createType(t, hosts[2], fmt.Sprint("late", i))
	}
	hosts[2].await("it has the last type", hasType(hosts[2], "late3"))
	for _, h := range hosts {
		h.stop()
	}
	for _, restore := range restores {
		restore()
	}
	return hosts
}

// TestLaterSnapshotStartsLast checks that the changes since a restore outlast the return of a member
// with another history, whether that is longer or shorter.
func TestLaterSnapshotStartsLast(t *testing.T) {
	t.Parallel()
	for _, changes := range []int{1, 2, historyMax + 4} {
		t.Run(fmt.Sprint(changes), func(t *testing.T) {
			t.Parallel()
			hosts := restoredCluster(t)
			hosts[0].start()
			hosts[1].start()
			hosts[0].started()
			hosts[1].started()
			for i := range changes {
				createType(t, hosts[0], fmt.Sprint("new", i))
			}
			hosts[2].start()
			converge(t, hosts, "second")
			wantEqual(t, "a new generation", hosts[2].node.State().Recovery != nil, true)
			wantEqual(t, "the last change is kept", hasType(hosts[2], fmt.Sprint("new", changes-1))(), true)
			wantEqual(t, "the other history is kept", hasType(hosts[2], "late0")(), false)
		})
	}
}

// TestLeaderLacksTheServedState lets two members adopt the state of a later snapshot, and then elect one of themselves.
func TestLeaderLacksTheServedState(t *testing.T) {
	t.Parallel()
	hosts := restoredCluster(t)
	check(t, hosts[2].prepare())
	hosts[0].start()
	hosts[1].start()
	hosts[2].stop()
	converge(t, hosts[:2], "second")
	hosts[2].start()
	converge(t, hosts, "third")
	wantEqual(t, "the later changes are kept", hasType(hosts[0], "late3")(), true)
}

// flipTypeName changes one bit in the name of the bucket type "intact", so that the type seems lost.
func flipTypeName(b []byte) []byte { return bytes.ReplaceAll(b, []byte("intact"), []byte("intacu")) }

// clusterWithCorruptLog returns three members. The last is stopped. Its saved state is right, but its
// log has a fault that no checksum covers, and that looks like a fork.
func clusterWithCorruptLog(t *testing.T) []*host {
	hosts := allOwned(t, newFakeNet(), 3)
	createType(t, hosts[0], "intact")
	converge(t, hosts, "first")
	h := hosts[2]
	h.await("its log has the type", func() bool { return !h.node.State().NewerThan(h.node.consensus.logged.Load()) })
	h.stop()
	h.asEarlierRelease(datadir.WithChecksumLine, flipTypeName)
	return hosts
}

func TestCorruptLogOfAFollowerIsNoFork(t *testing.T) {
	t.Parallel()
	hosts := clusterWithCorruptLog(t)
	createType(t, hosts[0], "second")
	h := hosts[2]
	h.start()
	h.await("it acts", func() bool { return h.node.isDiscarded.Load() || h.node.State().Recovery != nil })
	wantEqual(t, "a new generation", h.node.State().Recovery != nil, false)
}

// TestCorruptLogOfALeaderDoesNotWin leaves one member down, so that no majority can outvote the leader.
func TestCorruptLogOfALeaderDoesNotWin(t *testing.T) {
	t.Parallel()
	hosts := clusterWithCorruptLog(t)
	hosts[0].stop()
	hosts[1].stop()
	var log eventLog
	h := hosts[2]
	h.start(leadsFirst, log.attach)
	hosts[1].start(waitsLong)
	h.await("it acts", func() bool { return log.has(event.StateDiffers.Text) || h.node.State().Recovery != nil })
	wantEqual(t, "the type is kept", hasType(h, "intact")(), true)
}

func TestFileWithoutChecksumProvesNoForkToOthers(t *testing.T) {
	h := idleHost(t)
	s := h.node.State()
	h.stop()
	check(t, os.WriteFile(h.dir.Path(datadir.StateFile), must(s.Encode()), 0o600))
	check(t, h.prepare())
	a := h.handle(callFork, callRequest{Served: &state.Fingerprint{ID: state.IDOf(s), Hash: "another"}})
	wantEqual(t, "an empty answer", a.Err == nil && a.State == nil, true)
}

// TestDeposedLeaderSeesNoFork lets a member propose a command while its log lags behind an adopted state.
func TestDeposedLeaderSeesNoFork(t *testing.T) {
	h := idleHost(t)
	check(t, h.restore(h.node.State()))
	h.adopt(after(h.node.State(), create("b")))
	mustSay(t, h.node.consensus.propose(create("c")), errNoLeader.Message)
	wantEqual(t, "doubt", h.node.DoubtsState(), false)
}

// TestWhatProvesAFork compares the states of one history with each other, and with those of a
// history that has left it.
func TestWhatProvesAFork(t *testing.T) {
	first := idleHost(t).node.State()
	history := []*state.State{first}
	add := func(s *state.State) *state.State {
		history = append(history, s)
		return s
	}
	s := add(after(first, startMember(memberID(1), 0, "m1:1")))
	s = add(after(s, create("b")))
	s = add(after(s, addMember(4)))
	s = add(afterCommit(s, stageChange(4, state.Change{Join: true})))
	s = add(after(s, state.Command{FinishMoves: &state.FinishMoves{Numbers: []uint64{s.Moves[0].Number}}}))
	s = add(after(s, state.Command{CancelMoves: &state.CancelMoves{}}))
	s = add(after(s, addMember(5)))
	for i, before := range history[:len(history)-1] {
		other := *before
		other.Version += 100
		wantEqual(t, fmt.Sprint("a fork without step ", i+1), haveForked(history[i+1], &other), true)
	}
	add(after(s, removeMember(memberID(5))))
	add(recoveredBy(first, 1))
	for i, a := range history {
		for j, b := range history {
			wantEqual(t, fmt.Sprint("a fork between the steps ", i, j), haveForked(a, b), false)
		}
	}
}

func TestDeletedTypeIsNoFork(t *testing.T) {
	upgrade := startMember(memberID(1), 0, "m1:1")
	upgrade.StartMember.WireVersion = 7
	upgrade.StartMember.Capabilities = state.ReleaseCapabilities
	created := after(firstState(t), upgrade, create("b"))
	deleted := after(created, state.Command{DeleteBucketType: &state.DeleteBucketType{Name: "b"}})
	wantEqual(t, "a fork by the deletion", haveForked(created, deleted), false)
	wantEqual(t, "a fork by reusing the name", haveForked(deleted, after(deleted, create("b"))), false)
	wantEqual(t, "a fork without the deletion", haveForked(deleted, after(created, create("c"), create("d"))), true)
}
