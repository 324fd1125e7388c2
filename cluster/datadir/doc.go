// Package datadir is a member's data directory. It locks the directory, and reads and writes the small
// files in it: who the member is, how often it has started, the saved cluster state, where its peers
// were last seen, and how far it has written. names.go lists the files. The raft log and the store have
// directories of their own, which packages raftlog and pebblestore fill.
//
// A member calls [Open] before it touches any file, and [Dir.Close] after it has closed all others. A
// setter of [Dir] returns once the change is durable, so the caller must tell no other member of the
// change before that. [Read] and [OpenSalvage] inspect a directory without changing it, and [SetAside]
// clears the directory of a member that has left its cluster.
package datadir
