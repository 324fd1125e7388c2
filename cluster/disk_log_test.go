package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/testing/wait"
)

// fullLog is a log whose disk can be full. A write then takes a while to fail.
type fullLog struct {
	raft.LogStore
	full *atomic.Bool
	// refused counts the writes that failed.
	refused *atomic.Int64
}

// StoreLogs implements raft.LogStore.
func (l fullLog) StoreLogs(logs []*raft.Log) error {
	if l.full.Load() {
		time.Sleep(20 * time.Millisecond)
		l.refused.Add(1)
		return errors.New("no space left on device")
	}
	return l.LogStore.StoreLogs(logs)
}

// agree makes a change at the leader, and returns the version of the state that has it.
func agree(t *testing.T, hosts []*host, name string) uint64 {
	t.Helper()
	mustAgree(t, hosts[0], state.Command{CreateBucketType: newBucketType(name, 1)})
	return hosts[0].node.State().Version
}

// follows waits until the member's own log has reached a version.
func (h *host) follows(version uint64) {
	h.t.Helper()
	wait.Until(h.t, fmt.Sprintf("%s follows the log to version %d", h.name, version), func() bool {
		s := h.node.consensus.logged.Load()
		return s != nil && s.Version >= version
	})
}

// TestFollowsAfterFailedWrites: a follower whose disk was full follows the log again once there is room, each time.
func TestFollowsAfterFailedWrites(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	var refused atomic.Int64
	f := newFakeNet()
	hosts := newCluster(t, f, 2)
	h := newHost(t, f, "full")
	h.start(joining(hosts[0].addr), func(c *Config) {
		c.wrapLogs = func(s raft.LogStore) raft.LogStore { return fullLog{s, &full, &refused} }
	})
	h.started()
	// Changes keep coming, so that there is something to send at any moment.
	ctx, cancel := context.WithCancel(within(t))
	var changing sync.WaitGroup
	defer changing.Wait()
	defer cancel()
	for i := range 4 {
		changing.Go(func() {
			for j := 0; ctx.Err() == nil; j++ {
				_ = hosts[0].node.Apply(ctx, state.Command{CreateBucketType: newBucketType(fmt.Sprintf("t%d-%d", i, j%10), 1)})
			}
		})
	}
	for range 20 {
		before := refused.Load()
		full.Store(true)
		for refused.Load() == before && clock.Sleep(ctx, time.Millisecond) {
		}
		full.Store(false)
		raft := h.node.consensus.raft.Load().Raft()
		for last := hosts[0].node.consensus.raft.Load().Raft().LastIndex(); raft.AppliedIndex() < last; {
			if !clock.Sleep(ctx, time.Millisecond) {
				t.Fatal("the follower gets no entries any more")
			}
		}
	}
	cancel()
}

// damage breaks the newest snapshot of a member.
func damage(t *testing.T, h *host) {
	t.Helper()
	all := h.snapshots()
	if len(all) == 0 {
		t.Fatal("no snapshots")
	}
	if err := os.Truncate(filepath.Join(h.path, datadir.RaftDir, snapshotsDir, all[0].ID, "state.bin"), all[0].Size/2); err != nil {
		t.Fatal(err)
	}
}

// shorten deletes the log of a stopped member up to its newest snapshot, as the first release did. The older
// snapshot then lacks the entries that follow it.
func shorten(t *testing.T, h *host) {
	t.Helper()
	store := h.openLogFile()
	last, err := store.LastIndex()
	if err := errors.Join(err, store.DeleteRange(0, last-1), store.Close()); err != nil {
		t.Fatal(err)
	}
}

const fewChanges = 5

func fewTrailing(c *Config) { c.snapshotAfter = fewChanges }

// snapshotAfterChanges makes a leader take a snapshot after some changes.
func snapshotAfterChanges(t *testing.T, h *host, name string) {
	t.Helper()
	for i := range 2 * fewChanges {
		agree(t, []*host{h}, fmt.Sprint(name, i))
	}
	if err := h.node.consensus.raft.Load().Raft().Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
}

// TestDamagedSnapshot: the only member of a cluster loses nothing if its newest snapshot is damaged, each time.
func TestDamagedSnapshot(t *testing.T) {
	t.Parallel()
	h := newHost(t, newFakeNet(), "m")
	h.start(begin, fewTrailing)
	h.started()
	for i := range 3 {
		snapshotAfterChanges(t, h, fmt.Sprint("t", i, "-"))
		version := h.node.State().Version
		h.stop()
		damage(t, h)
		h.start(fewTrailing)
		h.started()
		h.follows(version + 1)
		if !h.node.consensus.raft.Load().MayVote() {
			t.Fatal("it lost its log")
		}
	}
}

// TestSnapshotDamagedAtTheLeader: the leader sends a joining member the older snapshot, and the log that
// follows it.
func TestSnapshotDamagedAtTheLeader(t *testing.T) {
	t.Parallel()
	h := newHost(t, newFakeNet(), "m")
	h.start(begin, fewTrailing)
	h.started()
	for i := range 3 {
		snapshotAfterChanges(t, h, fmt.Sprint("t", i, "-"))
	}
	damage(t, h)
	other := newHost(t, h.net, "n")
	other.start(joining(h.addr))
	other.started()
	other.follows(h.node.State().Version)
}

// TestLostLog: a member whose log is damaged gets it again from the others, and does not vote before that.
func TestLostLog(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*testing.T, *host){
		"shortened": func(t *testing.T, h *host) {
			h.follows(agree(t, []*host{h}, "before"))
			if err := h.node.consensus.raft.Load().Raft().Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
			h.stop()
			shorten(t, h)
			damage(t, h)
		},
		"removed": func(t *testing.T, h *host) {
			h.stop()
			if err := os.RemoveAll(filepath.Join(h.path, datadir.RaftDir)); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hosts := newCluster(t, newFakeNet(), 3)
			h, others := hosts[2], hosts[:2]
			lose(t, h)
			version := agree(t, others, "meanwhile")
			for _, other := range others {
				other.stop()
			}
			h.start()
			if h.node.consensus.raft.Load().MayVote() {
				t.Error("it votes without its log")
			}
			for _, other := range others {
				other.start()
			}
			h.started()
			h.follows(version)
			wait.Until(t, "it votes again", func() bool { return h.node.consensus.raft.Load().MayVote() })
		})
	}
}

// TestLostLogOfAll: if no member has the log any more, a recovery begins another one, with the whole state.
func TestLostLogOfAll(t *testing.T) {
	t.Parallel()
	h := newHost(t, newFakeNet(), "m")
	h.start(begin, fewTrailing, func(c *Config) { c.Replicas = 1 })
	h.started()
	p := h.node
	s, _, err := p.Plan()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Commit(within(t), s.Ring.Epoch(), s.Revision, false); err != nil {
		t.Fatal(err)
	}
	snapshotAfterChanges(t, h, "t")
	version := h.node.State().Version
	h.stop()
	shorten(t, h)
	damage(t, h)
	h.start(fewTrailing)
	got, err := h.node.Recover(within(t), true)
	if err != nil {
		t.Fatal(err)
	}
	if got.State.Version <= version || len(got.State.BucketTypes) != 2*fewChanges+1 {
		t.Errorf("it goes on at version %d with %d bucket types", got.State.Version, len(got.State.BucketTypes))
	}
	h.started()
	agree(t, []*host{h}, "more")
}

// hangingLog is a log whose disk does not answer while hangs is locked.
type hangingLog struct {
	raft.LogStore
	hangs *sync.Mutex
}

// StoreLogs implements raft.LogStore.
func (l hangingLog) StoreLogs(logs []*raft.Log) error {
	l.hangs.Lock()
	defer l.hangs.Unlock()
	return l.LogStore.StoreLogs(logs)
}

// TestLeaderWhoseDiskHangs: if the leader's disk does not answer, another member takes the lead.
func TestLeaderWhoseDiskHangs(t *testing.T) {
	t.Parallel()
	f := newFakeNet()
	var hangs sync.Mutex
	h := newHost(t, f, "hangs")
	h.start(begin, func(c *Config) {
		c.wrapLogs = func(s raft.LogStore) raft.LogStore { return hangingLog{s, &hangs} }
		c.hangsAfter = time.Second
	})
	h.started()
	var others []*host
	for _, name := range []string{"b", "c"} {
		other := newHost(t, f, name)
		other.start(joining(h.addr))
		other.started()
		others = append(others, other)
	}
	voting(h, 3)
	hangs.Lock()
	var asked sync.WaitGroup
	asked.Go(func() { _ = h.node.consensus.propose(state.Command{CreateBucketType: newBucketType("lost", 1)}) })
	defer asked.Wait()
	led := func() bool {
		id, ok := others[0].node.consensus.leader()
		return ok && id != h.node.ID()
	}
	if !wait.Holds(led) {
		hangs.Unlock()
		t.Fatal("nobody else leads")
	}
	version := agree(t, others, "meanwhile")
	hangs.Unlock()
	h.follows(version)
}

// said is the output of a log. It notices messages about a full disk.
type said chan bool

// Write implements io.Writer.
func (s said) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "no space left") {
		select {
		case s <- true:
		default:
		}
	}
	return len(line), nil
}

// TestAgreedOnWithAFullDisk: a member that can't save the state because its disk is full goes on serving the
// last one. It follows again once there is room.
func TestAgreedOnWithAFullDisk(t *testing.T) {
	t.Parallel()
	hosts := newCluster(t, newFakeNet(), 2)
	h := newHost(t, hosts[0].net, "full")
	said := make(said, 1)
	h.start(joining(hosts[0].addr), func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(said, nil)) })
	h.started()
	before := h.node.State().Version
	next := filepath.Join(h.path, datadir.StateFile+".new")
	if err := os.Symlink("/dev/full", next); err != nil {
		t.Fatal(err)
	}
	version := agree(t, hosts, "full")
	select {
	case <-said:
	case err := <-h.node.Failed():
		t.Fatal(err)
	case <-within(t).Done():
		t.Fatal("it does not say that its disk is full")
	}
	if got := h.node.State().Version; got != before {
		t.Errorf("it serves version %d, which is not saved", got)
	}
	if err := os.Remove(next); err != nil {
		t.Fatal(err)
	}
	h.await("it serves what was agreed on", func() bool { return h.node.State().Version >= version })
}
