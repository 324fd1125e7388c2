// Package liveness is the failure detector for the leaders of strict keys. It distinguishes an owner that
// is slow from one that has failed.
//
// If a write is retried at a second owner, the two owners compete with ever higher Paxos ballots. If the
// first owner was only slow, that multiplies the work just when disks or links are saturated. So a
// member whose write is late pings all owners of the key, and gives up on the awaited owner in only
// three cases:
//
//   - It is silent, while a majority of the owners answers much faster.
//   - Its disk hangs, while the disk of another owner is much faster.
//   - It has used up half of the write's timeout. That covers what pings don't show, such as an
//     owner that is isolated from the others.
//
// A slow network, slow disks everywhere, or a pause of the waiting member delays all owners
// equally, and so causes no failover. A write that is answered in time causes no ping, and late
// writes share their pings. Once pings have shown that an owner has failed, later writes skip it at
// their first check.
//
// The same pings determine the [Health] of a key's owners, which shows whether a late request is
// worth waiting for.
//
// The package does no I/O. Its caller sends the pings, and reports their outcomes.
package liveness
