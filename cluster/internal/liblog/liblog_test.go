package liblog

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/base/event"
)

// Real errors of the libraries become events. Their complaints about a member that is away don't.
func TestErrorsOfLibrariesAreEvents(t *testing.T) {
	bus := event.NewBus(slog.New(slog.DiscardHandler))
	defer bus.Close()
	raftLog, gossipLog := ForRaft(bus.Logger()), ForMemberlist(bus.Logger())
	raftLog.Info("entering follower state")
	raftLog.Warn("heartbeat timeout reached, starting election")
	raftLog.Error("failed to heartbeat to", "peer", "b")
	raftLog.Error("failed to take snapshot", "error", errors.New("disk [full]"))
	gossipLog.Print("[INFO] memberlist: Suspect b has failed, no acks received")
	gossipLog.Print("[ERR] memberlist: Failed fallback TCP ping: timeout")
	gossipLog.Print("[WARN] memberlist: Was able to connect to b over TCP but UDP probes failed")
	gossipLog.Print("[ERR] memberlist: Error reading UDP packet: broken")
	var got []string
	events, _, _ := bus.Since(0)
	for _, e := range events {
		got = append(got, e.Kind.Name+": "+e.Field("detail"))
	}
	want := []string{
		`raft_error: failed to take snapshot: error="disk [full]"`,
		"gossip_error: Was able to connect to b over TCP but UDP probes failed",
		"gossip_error: Error reading UDP packet: broken",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
