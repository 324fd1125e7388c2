// Package liveness is the failure detector for the leaders of strict keys. It tells an owner that is slow from one that has failed.
//
// A write that goes to a second owner makes the two outbid each other. If the first one was only slow, that multiplies the work
// just when disks or links have no room for it. So a member whose write is late pings all owners of the key, and replaces the
// awaited one in three cases only:
//
//   - It is silent, while a majority of the owners answers much faster.
//   - Its disk hangs, while the disk of another owner is much faster.
//   - It has had half of the write's time. That covers what pings don't show, such as an owner that is cut off from the others.
//
// A slow network, slow disks everywhere, and a pause of the waiting member delay all owners alike, and so replace none. A write
// that is answered in time causes no ping, and late writes share their pings. Once these have shown a failure, further writes
// pass that owner at their first check.
//
// The same pings tell the [Health] of all owners of a key, and so whether a late request is worth more time.
//
// The package does no I/O. Its caller sends the pings, and reports their outcomes.
package liveness
