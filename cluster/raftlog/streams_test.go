package raftlog

import (
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/ring"
)

func noServers() []raft.Server { return nil }

// TestStreamsEnd: shutdown closes all connections, and allows no more.
func TestStreamsEnd(t *testing.T) {
	h := idleHost(t)
	s := newStreamLayer(t.Context(), h.config(), noServers)
	mine, theirs := net.Pipe()
	if _, err := s.register(mine); err != nil {
		t.Fatal(err)
	}
	s.shutdown()
	if _, err := theirs.Read(make([]byte, 1)); err == nil {
		t.Error("a connection is open")
	}
	other, _ := net.Pipe()
	if _, err := s.register(other); err == nil {
		t.Error("a connection began")
	}
	if _, err := s.Dial(raft.ServerAddress(ring.MemberID{1}.String()), raftDial); err == nil {
		t.Error("it dials a member that it does not know")
	}
}

// TestStreamsPause checks that a pause closes dialed and accepted connections and refuses new ones until it ends.
func TestStreamsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := idleHost(t)
		s := newStreamLayer(t.Context(), h.config(), noServers)
		connect := func(want int) (dialed, accepted net.Conn) {
			go func() { accepted, _ = s.Accept() }()
			dialed, _ = s.Dial(raft.ServerAddress(s.Addr().String()), time.Second)
			synctest.Wait()
			wantEqual(t, "open connections", len(s.mu.open), want)
			return dialed, accepted
		}
		dialed, _ := connect(2)
		s.pause(false)
		connect(4)
		s.pause(true)
		_, err := dialed.Write([]byte{1})
		wantEqual(t, "write", err, io.ErrClosedPipe)
		connect(0)
		s.pause(false)
		dialed, accepted := connect(2)
		check(t, errors.Join(dialed.Close(), accepted.Close()))
		wantEqual(t, "open connections", len(s.mu.open), 0)
	})
}

func TestOnlyNonvotersOfLargeLogsArePaced(t *testing.T) {
	servers := []raft.Server{{ID: "voter", Suffrage: raft.Voter}}
	for i := range 99 {
		servers = append(servers, raft.Server{ID: raft.ServerID(fmt.Sprint(i)), Suffrage: raft.Nonvoter})
	}
	wantEqual(t, "a voter", paceOf(servers, "voter"), 0)
	wantEqual(t, "a small log", paceOf(servers[:pacedAbove], "1"), 0)
	wantEqual(t, "a large log", paceOf(servers, "1"), time.Second/2)
}

// TestDoubtingLeaderCopiesNoState checks that neither a snapshot nor the beginning of the log is sent.
func TestDoubtingLeaderCopiesNoState(t *testing.T) {
	doubt := errors.New("in doubt")
	leader := doubtingTransport{checkState: func() error { return doubt }}
	wantEqual(t, "a snapshot", leader.InstallSnapshot("", "", nil, nil, nil), doubt)
	wantEqual(t, "the first entry", leader.AppendEntries("", "", &raft.AppendEntriesRequest{Entries: []*raft.Log{{Index: 1}}}, nil), doubt)
}
