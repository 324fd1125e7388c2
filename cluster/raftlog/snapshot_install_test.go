package raftlog

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

func TestStartCompletesTheInstallationOfSnapshots(t *testing.T) {
	for name, c := range map[string]struct {
		entries, snapshots []uint64
		conflicting        uint64 // an entry of another term
		applied, wantFirst uint64
	}{
		"the member's own snapshot":    {entries: []uint64{2, 3, 4}, snapshots: []uint64{3}, applied: 3, wantFirst: 2},
		"a gap":                        {entries: []uint64{1, 2, 4}, snapshots: []uint64{3}, applied: 3, wantFirst: 4},
		"a gap at the older snapshot":  {entries: []uint64{1, 4, 5}, snapshots: []uint64{3, 5}, applied: 5, wantFirst: 4},
		"a conflict":                   {entries: []uint64{2, 4}, conflicting: 3, snapshots: []uint64{3}, applied: 3, wantFirst: 4},
		"a snapshot that raft skipped": {entries: []uint64{1, 2}, snapshots: []uint64{1, 3}, applied: 1, wantFirst: 1},
	} {
		log := newLogStore(t, c.entries...)
		if c.conflicting > 0 {
			check(t, log.StoreLog(&raft.Log{Index: c.conflicting, Term: 2}))
		}
		in := must(newSnapshotInstaller(log, newSnapshots(t, c.snapshots...), c.applied))
		wantEqual(t, name+": first entry", must(log.FirstIndex()), c.wantFirst)
		wantEqual(t, name+": restored snapshot", in.index, c.applied)
	}
}

func TestOnlyEntriesRightAfterTheSnapshotSkipTheCheck(t *testing.T) {
	in := snapshotInstaller{index: 3, term: 2}
	for _, c := range []struct{ previous, term, wantPrevious, wantCommit uint64 }{
		{3, 2, 0, 4}, {3, 1, 3, 4}, {4, 2, 4, 5}, {9, 2, 9, 9},
	} {
		request := &raft.AppendEntriesRequest{PrevLogEntry: c.previous, PrevLogTerm: c.term, LeaderCommitIndex: 9}
		request.Entries = []*raft.Log{{Index: c.previous + 1}}
		in.pass(t.Context(), raft.RPC{Command: request}, make(chan raft.RPC, 1))
		wantEqual(t, "previous entry", request.PrevLogEntry, c.wantPrevious)
		wantEqual(t, "commit index", request.LeaderCommitIndex, c.wantCommit)
	}
}

// A new leader may send a commit index beyond the entries that it compares. The follower's later
// entries may still be those of a deposed leader.
func TestFollowerCommitsOnlyWhatTheLeaderHasCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, follower := pair(t)
		to := follower.self.String()
		send := func(request raft.AppendEntriesRequest) {
			request.ProtocolVersion = raft.ProtocolVersionMax
			var response raft.AppendEntriesResponse
			check(t, leader.trans.AppendEntries(raft.ServerID(to), raft.ServerAddress(to), &request, &response))
			wantEqual(t, "success", response.Success, true)
		}
		entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogNoop}, {Index: 2, Term: 1, Type: raft.LogNoop}}
		send(raft.AppendEntriesRequest{Term: 1, Entries: entries})
		send(raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, LeaderCommitIndex: 2})
		wantEqual(t, "commit index", follower.raft.CommitIndex(), 1)
	})
}
