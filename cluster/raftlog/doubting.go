package raftlog

import (
	"io"

	"github.com/hashicorp/raft"
)

// doubtingTransport is a raft transport that copies no state to a follower while the leader doubts
// its own: neither a snapshot, nor the log from its beginning. Later entries must pass, because
// followers compute their votes in the comparison only once they learn of a commit.
type doubtingTransport struct {
	pacedAppendTransport
	checkState func() error // see Config.CheckState
}

// AppendEntries implements raft.Transport.
func (t doubtingTransport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	if request.PrevLogEntry == 0 && len(request.Entries) > 0 {
		if err := t.checkState(); err != nil {
			return err
		}
	}
	return t.pacedAppendTransport.AppendEntries(id, target, request, response)
}

// InstallSnapshot implements raft.Transport.
func (t doubtingTransport) InstallSnapshot(
	id raft.ServerID,
	target raft.ServerAddress,
	request *raft.InstallSnapshotRequest,
	response *raft.InstallSnapshotResponse,
	content io.Reader,
) error {
	if err := t.checkState(); err != nil {
		return err
	}
	return t.pacedAppendTransport.InstallSnapshot(id, target, request, response, content)
}
