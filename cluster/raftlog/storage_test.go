package raftlog

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
)

// newSnapshots returns a store with snapshots of term 1 at some indexes.
func newSnapshots(t *testing.T, indexes ...uint64) snapshotStore {
	dir := t.TempDir()
	s := snapshotStore{must(raft.NewFileSnapshotStore(dir, snapshotsKept, io.Discard)), filepath.Join(dir, snapshotsDir)}
	for _, index := range indexes {
		check(t, writeSnapshot(must(s.Create(1, index, 1, raft.Configuration{}, 0, nil))))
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
	s := must(newLogStorage(h.Disk, "2.x"))
	store := must(s.open())
	check(t, errors.Join(store.SetUint64(keyTerm, 7), store.StoreLog(&raft.Log{Index: 1, Term: 7}), store.Close()))
	check(t, writeSnapshot(must(s.snapshots.Create(1, 1, 7, raft.Configuration{}, 0, nil))))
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
		for _, terms := range []*stableStore{running, must(openStableStore(store, nil))} {
			wantEqual(t, "vote", terms.SetUint64([]byte("LastVoteTerm"), 2), want)
			check(t, terms.SetUint64([]byte("CurrentTerm"), 2))
		}
		check(t, running.abstain(false))
	}
}

// writeLog gives the member a log with one entry, its first state.
func (h *host) writeLog() *logStorage {
	storage := must(newLogStorage(h.Disk, ""))
	f := must(storage.open())
	check(h.t, f.SetUint64(keyTerm, 2))
	check(h.t, f.StoreLog(&raft.Log{Index: 1, Term: 2, Data: must(state.Command{Bootstrap: firstState(h.t)}.Encode())}))
	check(h.t, f.Close())
	return storage
}

func TestLogThatContradictsTheProgressIsDamaged(t *testing.T) {
	h := idleHost(t)
	storage := h.writeLog()
	check(t, must(storage.findDamage()))
	noted := storage.noted()
	for words, change := range map[string]func(*datadir.LogSummary){
		"has discarded":         func(s *datadir.LogSummary) { s.Discards++; s.Transaction-- },
		"ends with transaction": func(s *datadir.LogSummary) { s.Transaction++ },
		"its term":              func(s *datadir.LogSummary) { s.Term++ },
	} {
		h.Progress.Advance(func(p *datadir.Progress) {
			p.Log = noted
			change(&p.Log)
		})
		mustSay(t, must(storage.findDamage()), words)
	}
}

func TestEmptyLogOfAStartedMemberIsDamaged(t *testing.T) {
	h := idleHost(t)
	storage := must(newLogStorage(h.Disk, ""))
	check(t, errors.Join(createLogFile(storage.filePath(), nil), h.Dir.SetStarts(state.StartRecord{Count: 1})))
	mustSay(t, must(storage.findDamage()), "is empty")
}

func TestImplausibleEntryWithoutChecksumIsDamage(t *testing.T) {
	h := idleHost(t)
	storage := h.writeLog()
	servers := func(s raft.Server) []byte {
		return raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{s}})
	}
	invalid := *firstState(t)
	invalid.Secret = nil
	for name, c := range map[string]struct {
		entry     raft.Log
		isDamaged bool
	}{
		"a command":                {raft.Log{Term: 2, Data: must(create("b").Encode())}, false},
		"a server":                 {raft.Log{Term: 2, Type: raft.LogConfiguration, Data: servers(raft.Server{ID: "a", Address: "a"})}, false},
		"a server with two names":  {raft.Log{Term: 2, Type: raft.LogConfiguration, Data: servers(raft.Server{ID: "a", Address: "b"})}, true},
		"a term from the future":   {raft.Log{Term: 3, Type: raft.LogNoop}, true},
		"an empty entry with data": {raft.Log{Term: 2, Type: raft.LogNoop, Data: []byte("x")}, true},
		"an invalid first state":   {raft.Log{Term: 2, Data: must(state.Command{Bootstrap: &invalid}.Encode())}, true},
	} {
		f := must(openLogFile(storage.filePath(), false))
		c.entry.Index = 2
		check(t, errors.Join(f.bolt.StoreLog(&c.entry), f.Close()))
		wantEqual(t, name, must(storage.findDamage()) != nil, c.isDamaged)
	}
}

func TestSnapshotWithWrongMetadataIsIgnoredAndThenRemoved(t *testing.T) {
	for _, field := range []string{`"Index":5`, `"Size":5`} {
		s := newSnapshots(t, 5)
		path := filepath.Join(must(s.finished())[0].path, snapshotMetaFile)
		withoutChecksum, _, _ := bytes.Cut(must(os.ReadFile(path)), []byte("\n"))
		wrong := strings.TrimSuffix(field, "5") + "4"
		check(t, os.WriteFile(path, bytes.ReplaceAll(withoutChecksum, []byte(field), []byte(wrong)), 0o600))
		wantEqual(t, "snapshots with a wrong "+field, len(must(s.List())), 0)
		check(t, writeSnapshot(must(s.Create(1, 7, 1, raft.Configuration{}, 0, nil))))
		wantEqual(t, "snapshots on the disk", len(must(s.finished())), 1)
	}
}

// A member that took its lost log for a new one would vote without the entries that it has acknowledged.
func TestMissingLogIsNotNew(t *testing.T) {
	isDamaged := func(s *logStorage) bool { return must(s.findDamage()) != nil }
	h := idleHost(t)
	first, later := must(newLogStorage(h.Disk, "")), must(newLogStorage(h.Disk, "2.x"))
	wantEqual(t, "new logs are damaged", []bool{isDamaged(first), isDamaged(later)}, []bool{false, false})

	check(t, h.Dir.SetStarts(state.StartRecord{Count: 1}))
	wantEqual(t, "damage after a recorded start", isDamaged(first), true)

	store := must(later.open())
	check(t, errors.Join(store.StoreLog(&raft.Log{Index: 1, Term: 7}), store.Close(), os.Remove(later.filePath())))
	wantEqual(t, "damage after a noted entry", isDamaged(later), true)
}
