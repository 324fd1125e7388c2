// Package backups has only a test, which "make backup-test" runs. It breaks scheduled backups, and judges them as a user
// would. It needs SeaweedFS' program weed, and the build tag seaweed.
//
// Each scenario has three real members that make a backup every few seconds, while clients put, replace and delete keys. A
// proxy for each member stands before SeaweedFS. It tells the steps of a run apart, and injects faults at them.
//
// After each fault, the checker demands with ringctl alone what docs/backup.md promises:
//
//   - Every listed backup is intact, and restores into another cluster.
//   - It has each write that was acknowledged before its start, unless a later one has replaced or deleted that. It has
//     nothing that was written after its end.
//   - "restore --before" brings nothing that was written after the given time, and chooses the newest such backup.
//   - A backup vanishes only if two newer full ones are listed, and a newer one is older than backup_keep.
//   - Backups go on.
//
// Times are those of the test's clock, which is also the store's. Only the members' clocks are shifted.
package backups
