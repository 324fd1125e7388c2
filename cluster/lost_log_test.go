package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/clock"
)

// newSnapshots returns a store with snapshots of term 1 at some indexes.
func newSnapshots(t *testing.T, indexes ...uint64) snapshotStore {
	dir := t.TempDir()
	s := snapshotStore{must(raft.NewFileSnapshotStore(dir, snapshotsKept, io.Discard)), filepath.Join(dir, snapshotsDir)}
	for _, index := range indexes {
		check(t, fsmSnapshot("state").Persist(must(s.Create(1, index, 1, raft.Configuration{}, 0, nil))))
	}
	return s
}

// newLogStore returns a log with entries of term 1 at some indexes.
func newLogStore(t *testing.T, indexes ...uint64) *raft.InmemStore {
	store := raft.NewInmemStore()
	for _, index := range indexes {
		check(t, store.StoreLog(&raft.Log{Index: index, Term: 1}))
	}
	return store
}

// TestWhichLogsAreComplete checks combinations of entries, readable snapshots and damaged snapshots.
func TestWhichLogsAreComplete(t *testing.T) {
	for name, c := range map[string]struct {
		entries, snapshots []uint64
		damaged            string // TERM-INDEX-TIME
		complete           bool
	}{
		"empty":                     {},
		"only entries":              {entries: []uint64{1, 2}, complete: true},
		"only a snapshot":           {snapshots: []uint64{3}, complete: true},
		"no first entry":            {entries: []uint64{2, 3}},
		"a hole":                    {entries: []uint64{1, 3}},
		"entries follow a snapshot": {entries: []uint64{4, 5}, snapshots: []uint64{1, 3}, complete: true},
		"a gap after the snapshot":  {entries: []uint64{5}, snapshots: []uint64{3}},
		"older snapshot damaged":    {snapshots: []uint64{3}, damaged: "1-2-0", complete: true},
		"entries cover the damage":  {entries: []uint64{1, 2}, damaged: "1-2-0", complete: true},
		"entries end too early":     {entries: []uint64{1, 2}, damaged: "1-3-0"},
		"entries of another term":   {entries: []uint64{1, 2}, damaged: "2-2-0"},
		"an unfinished snapshot":    {entries: []uint64{1}, damaged: "1-3-0.tmp", complete: true},
	} {
		s := newSnapshots(t, c.snapshots...)
		check(t, os.MkdirAll(filepath.Join(s.dir, c.damaged), 0o700))
		if err := checkLog(newLogStore(t, c.entries...), s, true); (err == nil) != c.complete {
			t.Errorf("%s: %v", name, err)
		}
	}
	check(t, checkLog(newLogStore(t), newSnapshots(t), false))
	mustSay(t, checkLog(damagedLog{read: io.EOF}, newSnapshots(t, 8), true), "entry 9")
}

// TestDiscardedLogMeansNoVote checks that a member which discards its log durably gives up its vote,
// and keeps its term and the old files, even if it is interrupted.
func TestDiscardedLogMeansNoVote(t *testing.T) {
	h := idleHost(t)
	s := must(newLogStorage(h.node.nodeBase, "2.x"))
	store := must(s.open())
	check(t, errors.Join(store.SetUint64(keyTerm, 7), store.StoreLog(&raft.Log{Index: 1, Term: 7}), store.Close()))
	check(t, fsmSnapshot("state").Persist(must(s.snapshots.Create(1, 1, 7, raft.Configuration{}, 0, nil))))
	old := must(os.ReadFile(s.filePath()))
	mend := h.breakFile(datadir.ProgressFile)
	mustSay(t, s.discard(), datadir.ProgressFile)
	mend()
	store = must(s.open())
	defer store.Close()
	wantEqual(t, "last entry and snapshots", []int{int(must(store.LastIndex())), len(must(s.snapshots.finished()))}, []int{0, 0})
	wantEqual(t, "term", must(store.GetUint64(keyTerm)), 7)
	wantEqual(t, "the old file is kept", bytes.Equal(must(os.ReadFile(filepath.Join(s.dir, damagedDir, logFileName))), old), true)
	running := must(openStableStore(store, nil))
	for _, want := range []error{errAbstains, nil} {
		for _, terms := range []*raftStableStore{running, must(openStableStore(store, nil))} {
			wantEqual(t, "vote", terms.SetUint64([]byte("LastVoteTerm"), 2), want)
			check(t, terms.SetUint64([]byte("CurrentTerm"), 2))
		}
		check(t, running.abstain(false))
	}
}

// TestVoteReturnsWithTheLog checks that a member votes again only when its own log contains its current start.
func TestVoteReturnsWithTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		n, l := h.node, &raftLog{terms: must(openStableStore(newLogStore(t), nil))}
		check(t, l.terms.abstain(true))
		n.consensus.raft.Store(l)
		defer n.consensus.raft.Store(nil)
		n.running.Go(func() { n.consensus.regainVote(l) })
		lost := func(when string, want bool) {
			clock.Sleep(t.Context(), time.Minute)
			wantEqual(t, "the log is lost "+when, n.LogLost(), want)
		}
		check(t, h.restore(n.State()))
		lost("before the start is counted", true)
		start := startMember(n.ID(), 0, h.addr)
		h.adopt(after(n.State(), start))
		close(n.starts.committed)
		lost("while it lacks the start", true)
		check(t, h.applyEntry(start))
		lost("once it has the start", false)
	})
}

// TestCompaction checks that the log keeps the last entry of the oldest snapshot, and everything after it.
func TestCompaction(t *testing.T) {
	for _, c := range []struct {
		snapshots []uint64
		to, first uint64
	}{{[]uint64{5}, 5, 1}, {[]uint64{3, 5}, 5, 3}, {[]uint64{3, 5}, 1, 2}, {nil, 6, 0}} {
		e := &raftLogStore{LogStore: newLogStore(t, 1, 2, 3, 4, 5, 6), snapshots: newSnapshots(t, c.snapshots...)}
		check(t, e.DeleteRange(1, c.to))
		wantEqual(t, fmt.Sprint("first entry of ", c), must(e.FirstIndex()), c.first)
	}
}

// TestEarlierWritesLeaveNoTrace checks that a failed write is harmless once the log's deleted end was replaced,
// and that only a write in progress can count as hanging.
func TestEarlierWritesLeaveNoTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &raftLogStore{LogStore: damagedLog{}, log: slog.New(slog.DiscardHandler), failed: func(err error) { t.Fatal(err) }, running: new(atomic.Bool)}
		check(t, errors.Join(e.DeleteRange(8, 9), e.StoreLogs(nil)))
		e.LogStore = damagedLog{write: io.EOF, read: io.EOF}
		wantEqual(t, "write", e.StoreLogs(nil), io.EOF)
		wantEqual(t, "read while raft starts", e.GetLog(1, nil), io.EOF)
		clock.Sleep(t.Context(), time.Minute)
		wantEqual(t, "hangs", e.hangs(time.Second), false)
	})
}
