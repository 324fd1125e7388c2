package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
)

func TestStateFileOfAnotherTimeOrClusterIsNotServed(t *testing.T) {
	h := idleHost(t)
	s, path := *h.node.State(), h.dir.Path(datadir.StateFile)
	older := must(os.ReadFile(path))
	h.adopt(after(&s, create("b")))
	h.stop()
	check(t, os.WriteFile(path, older, 0o600))
	check(t, h.prepare())
	wantEqual(t, "an older copy is served", h.node.State() != nil, false)
	h.stop()
	s.ClusterID = "another"
	check(t, os.WriteFile(path, must(s.Encode()), 0o600))
	mustSay(t, h.prepare(), "has the state of cluster another")
}

// writeLog gives the member a log that begins with its state, and goes on with the commands.
func (h *host) writeLog(commands ...state.Command) *logStorage {
	storage := must(newLogStorage(h.node.nodeBase, ""))
	f := must(storage.open())
	check(h.t, f.SetUint64(keyTerm, 2))
	for i, c := range append([]state.Command{{Bootstrap: h.node.State()}}, commands...) {
		check(h.t, f.StoreLog(&raft.Log{Index: uint64(i + 1), Term: 2, Data: must(c.Encode())}))
	}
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
		h.node.progress.Advance(func(p *datadir.Progress) {
			p.Log = noted
			change(&p.Log)
		})
		mustSay(t, must(storage.findDamage()), words)
	}
}

func TestEmptyLogOfAStartedMemberIsDamaged(t *testing.T) {
	h := idleHost(t)
	storage := must(newLogStorage(h.node.nodeBase, ""))
	check(t, errors.Join(createLogFile(storage.filePath(), nil), h.dir.SetStarts(state.StartRecord{Count: 1})))
	mustSay(t, must(storage.findDamage()), "is empty")
}

func TestImplausibleEntryWithoutChecksumIsDamage(t *testing.T) {
	h := idleHost(t)
	storage := h.writeLog()
	servers := func(s raft.Server) []byte {
		return raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{s}})
	}
	invalid := *h.node.State()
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
		rewrite(t, filepath.Join(must(s.finished())[0].path, snapshotMetaFile), func(content []byte) []byte {
			withoutChecksum, _, _ := bytes.Cut(content, []byte("\n"))
			return flipAfter(field)(withoutChecksum)
		})
		wantEqual(t, "snapshots with a wrong "+field, len(must(s.List())), 0)
		check(t, fsmSnapshot("state").Persist(must(s.Create(1, 7, 1, raft.Configuration{}, 0, nil))))
		wantEqual(t, "snapshots on the disk", len(must(s.finished())), 1)
	}
}

// The member has last saved the state with the type b. Later entries may never have been committed.
func TestWhenTheLogProvesALostState(t *testing.T) {
	for name, c := range map[string]struct {
		second string
		// noted is by how many transactions the progress is ahead of the log's file.
		noted    int
		isProven bool
	}{
		"the log has that state":           {"b", 0, true},
		"it has another of that version":   {"x", 0, false},
		"an earlier release has run since": {"b", -1, false},
	} {
		h := idleHost(t)
		h.writeLog(create(c.second), create("c"))
		h.adopt(after(h.node.State(), create("b")))
		h.node.progress.Advance(func(p *datadir.Progress) { p.Log.Transaction += uint64(c.noted) })
		s, isProven, err := h.node.consensus.replayLog()
		check(t, err)
		wantEqual(t, name, isProven, c.isProven)
		wantEqual(t, name+": the saved state", contentHash(s) == contentHash(h.node.State()), c.isProven)
	}
}

func TestLostStateComesFromNoOutdatedLog(t *testing.T) {
	for name, outdate := range map[string]func(*host){
		"the log lacks the last state": func(h *host) { h.adopt(after(h.node.State(), create("b"))) },
		"the log is an older copy":     func(h *host) { h.node.progress.Advance(func(p *datadir.Progress) { p.Log.Transaction++ }) },
	} {
		virtually(t, name, func(t *testing.T) {
			h := idleHost(t)
			h.writeLog()
			outdate(h)
			h.stop()
			check(t, os.Remove(h.dir.Path(datadir.StateFile)))
			check(t, h.prepare())
			mustSay(t, h.node.starts.regainState(t.Context()), "start the others")
		})
	}
}

// Other members may have that log already, and two logs would then have one name.
func TestFounderDoesNotBeginALostLogAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		recovered := must(h.node.beginGeneration(h.node.State(), nil))
		check(t, must(newLogStorage(h.node.nodeBase, recovered.Log())).discard())
		check(t, h.node.consensus.enterLog())
		wantEqual(t, "entries", must(h.node.consensus.raft.Load().store.LastIndex()), 0)
	})
}
