// Package raftlog runs hashicorp/raft for one log of the cluster state. It holds all that stands between
// that library and the member:
//   - The files: a bbolt file with checksums, and snapshots. A log that is corrupt, or has gone back in
//     time, is replaced by an empty one before raft sees it (storage.go).
//   - The transport, which saves wakeups, paces large clusters, and works around faults of the library.
//   - The choice of voters (servers.go).
//
// The caller decides which log the member takes part in, and what a command does. It owes a [Log] these things:
//   - It shuts the member down when [Disk.Failed] is called. Raft can't go on after such an error.
//   - If [Log.MayVote] is false, it calls [Log.RegainVote], but only once the log has every entry that the
//     member may have acknowledged before.
//   - It calls [Log.UpdateServers] and [Log.PauseWhileHanging] periodically.
//   - It calls [Log.Close] before it starts another log, and before [Log.SetAside] or [Replay].
//
// cluster/DESIGN.md has the reasons.
package raftlog
