package raftlog

import (
	"context"

	"github.com/hashicorp/raft"
)

// heartbeatAnsweringTransport is a raft transport that answers the leader's heartbeats itself, and
// then queues them for raft's main loop like any other message.
//
// The library would handle them beside its main loop. A heartbeat of a new leader then changes the
// term under a deposed one, which may go on to append an entry with its successor's term. That
// entry would pass for the successor's entry of the same index. But the main loop can't answer
// heartbeats either: while it waits for slow syncs, the leader's lease would end.
type heartbeatAnsweringTransport struct {
	doubtingTransport
	heartbeats chan raft.RPC // capacity 1; an answered heartbeat that the main loop has yet to see
	messages   chan raft.RPC // read by the main loop
}

func newHeartbeatAnsweringTransport(inner doubtingTransport) *heartbeatAnsweringTransport {
	return &heartbeatAnsweringTransport{
		doubtingTransport: inner,
		heartbeats:        make(chan raft.RPC, 1),
		messages:          make(chan raft.RPC),
	}
}

// Consumer implements raft.Transport.
func (t *heartbeatAnsweringTransport) Consumer() <-chan raft.RPC { return t.messages }

// SetHeartbeatHandler implements raft.Transport. It ignores the library's handler.
func (t *heartbeatAnsweringTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// run answers heartbeats for r, and passes all messages to its main loop, until ctx ends.
func (t *heartbeatAnsweringTransport) run(ctx context.Context, r *raft.Raft, installer *snapshotInstaller) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) { t.answer(r, rpc) })
	for {
		var rpc raft.RPC
		select {
		case rpc = <-t.NetworkTransport.Consumer():
		case rpc = <-t.heartbeats:
		case <-ctx.Done():
			return
		}
		installer.pass(ctx, rpc, t.messages)
	}
}

// answer tells the sender of a heartbeat whether this member knows of a later term. It changes nothing in r.
func (t *heartbeatAnsweringTransport) answer(r *raft.Raft, rpc raft.RPC) {
	term := r.CurrentTerm()
	isCurrent := rpc.Command.(*raft.AppendEntriesRequest).Term >= term
	rpc.Respond(&raft.AppendEntriesResponse{Term: term, LastLog: r.LastIndex(), Success: isCurrent}, nil)
	if !isCurrent {
		return
	}
	rpc.RespChan = make(chan raft.RPCResponse, 1) // takes the main loop's answer, which nobody reads
	select {
	case t.heartbeats <- rpc:
	default:
	}
}
