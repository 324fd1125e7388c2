package raftlog

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/internal/base/clock"
)

// ticksPerHeartbeatTimeout divides raft's heartbeat timeout into the ticks at which heartbeats may
// be sent. The default timeout of 1.5 s gives ticks of 250 ms, which coincide with those of the
// member's other periodic loops.
const ticksPerHeartbeatTimeout = 6

// alignedHeartbeatTransport delays each raft heartbeat until the next tick of the member's periodic
// loops (see clock.UntilTick). Raft sends heartbeats at random times, so each one would otherwise
// cause an extra wakeup of the leader and a follower.
//
// Raft pauses for less than two ticks between heartbeats. So a follower gets one at every second tick or more often.
type alignedHeartbeatTransport struct {
	*raft.NetworkTransport
	ctx  context.Context // canceled when the raft log is closed
	tick time.Duration
}

// AppendEntries implements raft.Transport.
func (t alignedHeartbeatTransport) AppendEntries(
	id raft.ServerID,
	target raft.ServerAddress,
	request *raft.AppendEntriesRequest,
	response *raft.AppendEntriesResponse,
) error {
	isHeartbeat := len(request.Entries) == 0 && request.PrevLogEntry == 0 && request.LeaderCommitIndex == 0
	if isHeartbeat && !clock.Sleep(t.ctx, clock.UntilTick(t.tick)) {
		return raft.ErrTransportShutdown
	}
	return t.NetworkTransport.AppendEntries(id, target, request, response)
}
