package cluster

import (
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/raftlog"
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

// writeLog gives the member a log that begins with its state, and goes on with the commands.
func (h *host) writeLog(commands ...state.Command) {
	f := h.openLogFile()
	check(h.t, f.SetUint64(keyTerm, 2))
	for i, c := range append([]state.Command{{Bootstrap: h.node.State()}}, commands...) {
		check(h.t, f.StoreLog(&raft.Log{Index: uint64(i + 1), Term: 2, Data: must(c.Encode())}))
	}
	check(h.t, f.Close())
	// Starting the log adds the checksums, and notes the progress. Without servers, raft commits nothing.
	check(h.t, must(raftlog.Start(h.t.Context(), h.node.consensus.logConfig(""))).Close())
}
