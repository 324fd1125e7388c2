// Package diskfaults is the test of the paper "Redundancy Does Not Imply Fault Tolerance" (FAST 2017):
// one fault in one file of one member must not harm a cluster of three. "make disk-faults" runs it.
//
// A trial has a victim, whose file is broken, a witness, which has all that the victim had, and a
// stale member, which has missed the later writes and changes of the cluster state.
//
//  1. The victim and the witness start from copies of a prepared cluster, and take further writes.
//  2. The victim is stopped, killed, or killed during an ingestion, and one of its files is broken.
//  3. The victim and the stale member start. In three trials of four, the witness is down meanwhile.
//     Requests may then fail, but no answer may be wrong, and no name is given out twice.
//  4. The witness and the stale member have to serve reads, writes and changes of the cluster state.
//  5. The victim has to come back and finish a scrub. It is restarted whenever it exits. If it keeps
//     refusing to start, the trial does what its message says.
//  6. The two others restart in turn, so that every majority needs the victim.
//  7. All members have to agree on all keys and on the cluster state. None may have panicked.
//
// The trials named "snapshots" break no file. They restore all members from snapshots of different
// moments: see snapshots.go for the time before the restore, and restore.go for the time after it.
package diskfaults
