package raftlog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// snapshotInstaller passes messages to raft's main loop, and completes the installation of the
// leader's snapshots. The library leaves out two steps:
//
//   - It keeps the entries from before the snapshot, even if they were never committed. As a leader,
//     it would send them to a follower, which would apply them.
//   - It looks for the snapshot's last entry in the log, which lacks that entry. So it may refuse the
//     entries that follow, and the leader would send the snapshot again and again.
//
// Only one goroutine at a time may use a snapshotInstaller.
type snapshotInstaller struct {
	log raft.LogStore
	// index and term identify the last entry of the snapshot that raft has last restored.
	index, term uint64
}

// newSnapshotInstaller completes the installation of the snapshots up to the index that raft has
// applied. A crash may have interrupted it, or an earlier release may have installed them.
func newSnapshotInstaller(log raft.LogStore, snapshots raft.SnapshotStore, applied uint64) (*snapshotInstaller, error) {
	all, err := snapshots.List()
	if err != nil {
		return nil, err
	}
	in := &snapshotInstaller{log: log}
	for _, s := range slices.Backward(all) {
		if s.Index > applied {
			continue
		}
		if err := in.complete(s.Index, s.Term); err != nil {
			return nil, err
		}
	}
	return in, nil
}

// complete is called with the last entry of a snapshot that raft has restored. Unless the log has
// that entry, it deletes the entries that the snapshot covers. Raft replaces later ones if they conflict.
func (in *snapshotInstaller) complete(index, term uint64) error {
	in.index = index
	in.term = term
	first, err := in.log.FirstIndex()
	if err != nil || first == 0 || first > index {
		return err
	}
	var entry raft.Log
	err = in.log.GetLog(index, &entry)
	if err == nil && entry.Term == term {
		return nil
	}
	if err == nil || errors.Is(err, raft.ErrLogNotFound) {
		err = in.log.DeleteRange(first, index)
	}
	if err != nil {
		return fmt.Errorf("deleting the entries before the snapshot at index %d: %w", index, err)
	}
	return nil
}

// pass sends rpc to raft's main loop, unless ctx ends first.
func (in *snapshotInstaller) pass(ctx context.Context, rpc raft.RPC, mainLoop chan<- raft.RPC) {
	switch request := rpc.Command.(type) {
	case *raft.InstallSnapshotRequest:
		in.install(ctx, rpc, request, mainLoop)
		return
	case *raft.AppendEntriesRequest:
		// Raft would commit up to the end of its own log. But the entries after those of the request
		// may conflict with the leader's.
		request.LeaderCommitIndex = min(request.LeaderCommitIndex, request.PrevLogEntry+uint64(len(request.Entries)))
		if request.PrevLogEntry == in.index && request.PrevLogTerm == in.term {
			request.PrevLogEntry = 0 // Without a previous entry, raft checks none.
		}
	}
	sendRPC(ctx, rpc, mainLoop)
}

// install lets raft install a snapshot, and completes that before the leader gets the answer.
func (in *snapshotInstaller) install(
	ctx context.Context, rpc raft.RPC, request *raft.InstallSnapshotRequest, mainLoop chan<- raft.RPC,
) {
	answers := make(chan raft.RPCResponse, 1)
	sendRPC(ctx, raft.RPC{Command: request, Reader: rpc.Reader, RespChan: answers}, mainLoop)
	select {
	case answer := <-answers:
		if response, ok := answer.Response.(*raft.InstallSnapshotResponse); ok && response.Success {
			answer.Error = in.complete(request.LastLogIndex, request.LastLogTerm)
		}
		rpc.RespChan <- answer
	case <-ctx.Done():
	}
}

func sendRPC(ctx context.Context, rpc raft.RPC, to chan<- raft.RPC) {
	select {
	case to <- rpc:
	case <-ctx.Done():
	}
}
