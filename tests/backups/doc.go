// Package backups has only tests, which judge backups as a user would. They need the build tag
// nightly, and "make backup-test" runs them. The flag -backups.programs names the ringd and ringctl
// of another build.
//
// # TestModel
//
// One client writes keys of every kind, and keeps a model of them. Each round has an operator's
// change, such as a drop or a link, then a fault with further writes, and then a backup. Six rounds
// have each change and each fault once.
//
// The backup has to restore exactly the model into an empty cluster of another size. After further
// writes, it is restored into the live cluster with --overwrite, which has to follow the table in
// docs/backup-reference.md. The seed decides all but the timing.
//
// # TestBank
//
// Clients transfer money over HTTP, by MULTI and by scripts, while the members make backups. Each
// backup has to restore the exact total. That also holds if members are killed.
//
// # TestBackups
//
// This test breaks scheduled backups, and needs SeaweedFS' program weed.
//
// Each scenario has three real members that make a backup every few seconds, while clients put,
// replace and delete keys. A proxy for each member sits in front of SeaweedFS. It tells the steps
// of a run apart, and injects faults at them.
//
// After each fault, the checker demands with ringctl alone what docs/backup-reference.md promises:
//
//   - Every listed backup is intact, and restores into another cluster.
//   - It has each write that was acknowledged before its start, unless a later one has replaced or
//     deleted that. It has nothing that was written after its end.
//   - "restore --before" brings nothing that was written after the given time, and chooses the newest such backup.
//   - A backup vanishes only if two newer full ones are listed, and a newer one is older than backup_keep.
//   - Backups go on.
//
// Times are those of the test's clock, which is also the store's. Only the members' clocks are shifted.
package backups
