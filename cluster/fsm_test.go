package cluster

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

func (h *host) applyEntry(c state.Command) error {
	return (*fsm)(h.node.consensus).Apply(&raft.Log{Data: must(c.Encode())}).(applyResult).err
}

func (h *host) restore(s *state.State) error {
	return (*fsm)(h.node.consensus).Restore(io.NopCloser(bytes.NewReader(must(s.Encode()))))
}

func (h *host) snapshotVersion() uint64 {
	return must(state.Decode(must((*fsm)(h.node.consensus).Snapshot()).(fsmSnapshot))).Version
}

// TestLogBehindTheServedState checks that a member which has adopted a newer state still applies entries to the
// log's own state, takes snapshots of that, and never serves or saves an older state.
func TestLogBehindTheServedState(t *testing.T) {
	h := idleHost(t)
	s := h.node.State()
	h.adopt(after(s, create("a"), create("b")))
	check(t, h.restore(s))
	check(t, h.applyEntry(create("a")))
	wantKind(t, h.applyEntry(create("a")), replica.KindPrecondition)
	h.adopt(s)
	reported, _ := h.node.consensus.logVersion()
	wantEqual(t, "reported", reported, s.Version+1)
	wantEqual(t, "snapshot", h.snapshotVersion(), s.Version+1)
	wantEqual(t, "served", h.node.State().Version, s.Version+2)
	wantEqual(t, "saved", must(state.Decode(must(h.dir.ReadBytes(datadir.StateFile)))).Version, s.Version+2)

	// After a recovery, a command of the old log has no effect, so it must not be acknowledged.
	h.adopt(recoveredBy(s, 1))
	wantKind(t, h.applyEntry(create("b")), replica.KindUnavailable)
	check(t, h.failure())
}

// TestStateThatCannotBeSaved checks that a failed restore changes nothing, and that a failed entry ends the member.
func TestStateThatCannotBeSaved(t *testing.T) {
	h := idleHost(t)
	s := h.node.State()
	check(t, h.restore(s))
	mend := h.breakFile(datadir.StateFile)
	mustSay(t, h.restore(after(s, create("a"))), datadir.StateFile)
	wantEqual(t, "snapshot", h.snapshotVersion(), s.Version)
	wantKind(t, h.applyEntry(create("a")), replica.KindUnknown)
	mustSay(t, h.failure(), datadir.StateFile)
	mend()
	wantKind(t, h.applyEntry(create("b")), replica.KindUnknown)
	wantEqual(t, "served", h.node.State().Version, s.Version)
}

// brokenSink is a snapshot file that can't be written.
type brokenSink struct {
	raft.SnapshotSink
}

func (brokenSink) Write([]byte) (int, error) { return 0, io.ErrShortWrite }

// TestUnwrittenSnapshotIsDropped checks that a failed write leaves no snapshot behind.
func TestUnwrittenSnapshotIsDropped(t *testing.T) {
	dir := t.TempDir()
	s := must(raft.NewFileSnapshotStore(dir, 1, io.Discard))
	sink := must(s.Create(1, 5, 1, raft.Configuration{}, 0, nil))
	mustSay(t, fsmSnapshot("state").Persist(brokenSink{sink}), io.ErrShortWrite.Error())
	wantEqual(t, "files", len(must(os.ReadDir(filepath.Join(dir, snapshotsDir)))), 0)
}
