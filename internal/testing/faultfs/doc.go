// Package faultfs is a file system that loses what was not synced, fails, is slow, lies and fills up
// on demand. FUSE mounts it over a member's data directory, and another directory stores its content.
// It needs root and /dev/fuse.
//
// # What a crash loses
//
// FS.Crash removes what POSIX allows a power failure to remove:
//
//   - Of a file: everything that was written or cut off since its last successful fsync or fdatasync
//     began. These calls sync the content and the size only. They don't sync the entry of a new file
//     in its directory, although ext4, XFS and Btrfs do so.
//   - Of a directory: the entries that were created, renamed or removed since its last fsync. A crash
//     never loses an earlier change of a directory while it keeps a later one, as with a journal. A
//     rename from one directory to another is one change of both, so the file is always in one of them.
//   - Attributes such as modes and times are kept, since no user of this package depends on them.
//
// Loss says how much a crash loses: everything, or a part that a seed decides. The part consists of
// pages of 4 KiB of each file, its size, and the last changes of each directory. A page is never torn:
// it has either its last content or the synced one. Of the pages that were appended, earlier ones may
// be lost while later ones are kept. Lost pages contain zeros.
//
// Pebble's own crash tests (vfs.MemFS.CrashClone) assume the same: anything that was not synced may be
// gone, entries of directories included, each independently of the others.
//
// A failed fsync leaves the data unsynced, and a later successful one covers it. (Linux may drop the
// data after the failure. This package does not.)
//
// # The process
//
// The file system runs in the process that mounts it, and ends with it. After that, its users get
// errors, and the mount stays until RemoveAbandoned removes it. The mount's name contains the process
// id for that. The process itself must not map files of the file system into memory: a page fault would
// stop the garbage collector, and the answer to the fault would wait for the collector.
//
// If a process is started in a mount namespace of its own, as ip netns exec does, it only sees the file
// system if that was mounted before. It keeps the file system busy until it ends.
package faultfs
