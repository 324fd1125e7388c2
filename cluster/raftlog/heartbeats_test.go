package raftlog

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

var errNoFollower = errors.New("no follower")

// noFollowers is a raft.StreamLayer whose dials fail at once.
type noFollowers struct {
	ctx    context.Context
	cancel context.CancelFunc
}

func (noFollowers) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, errNoFollower
}
func (n noFollowers) Accept() (net.Conn, error) { <-n.ctx.Done(); return nil, net.ErrClosed }
func (n noFollowers) Close() error              { n.cancel(); return nil }
func (noFollowers) Addr() net.Addr              { return memberIDAddr{} }

func TestOnlyHeartbeatsWaitForATick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // its time begins at a tick
		const tick = raftHeartbeat / ticksPerHeartbeatTimeout
		ctx, cancel := context.WithCancel(t.Context())
		inner := raft.NewNetworkTransportWithLogger(noFollowers{ctx, cancel}, 1, time.Second, hclog.NewNullLogger())
		trans := alignedHeartbeatTransport{inner, ctx, tick}
		send := func(r raft.AppendEntriesRequest, want error) time.Duration {
			began := time.Now()
			if err := trans.AppendEntries("", "", &r, new(raft.AppendEntriesResponse)); !errors.Is(err, want) {
				t.Errorf("the error is %v, want %v", err, want)
			}
			return time.Since(began)
		}
		time.Sleep(tick / 5)
		wantEqual(t, "the wait of the first entry", send(raft.AppendEntriesRequest{Entries: []*raft.Log{{}}}, errNoFollower), 0)
		wantEqual(t, "the wait of a commit", send(raft.AppendEntriesRequest{PrevLogEntry: 1, LeaderCommitIndex: 1}, errNoFollower), 0)
		wantEqual(t, "the wait of a heartbeat", send(raft.AppendEntriesRequest{}, errNoFollower), tick-tick/5)
		inner.Close()
		wantEqual(t, "the wait at a closed log", send(raft.AppendEntriesRequest{}, raft.ErrTransportShutdown), 0)
	})
}
