// Package sim runs a cluster in one thread and in virtual time. One seed decides everything: the
// same seed gives the same history, byte for byte.
//
// The members run the product's own state machines: vnode, quorum, handoff, handoff/upkeep and
// cluster/state. Sites add the packages pass, home and mirror. This package supplies the world
// around them:
//
//   - disks that are slow, fail, and forget what was not synced, and a network that loses, delays,
//     doubles and reorders messages (faults.go, net.go). Messages travel as the bytes of the real
//     codec (wire.go);
//   - blocks that several members lose at once, below which older records appear (blocks.go), and
//     ranges that one member loses without noticing (silent_loss.go);
//   - a fake raft log: commands take effect in order, members hear of them late, and a proposer may
//     never learn the outcome (raft_log.go);
//   - an operator who adds, removes and replaces members, recovers a lost log (topology.go), and
//     raises the number of replicas (raise.go);
//   - workloads: contended keys (client.go), counters (counting.go), values that expire
//     (leases.go), and new bucket types of every n, with batches and slow readers (tables.go);
//   - keys with one writer, whose writes don't name what they replace (single_writer.go), and
//     buckets that are dropped (drops.go);
//   - writes that only a hint has, while the owners give up their actor (tombstones.go);
//   - an owner that has missed many changes, and is read before any repair (stale_owner.go);
//   - strict keys (strict.go), with faults that aim at their leaders (strict_faults.go), and
//     transactions over these keys (transactions.go), whose coordinators run as coroutines
//     (transaction_host.go), and may share reads in their member's queues (transaction_queue.go);
//   - change feeds (feeds.go), with readers (feed_reader.go) and keys that are written only a few
//     times (feed_ledger.go);
//   - three such clusters as sites (sites.go), with connections between them (site_conns.go). A
//     site may be restored from a copy of all its disks (site_rollback.go). An operator moves the
//     home (site_homes.go) of counters (site_once.go) or of a strict type (site_strict.go), whose
//     mirrors run in package blocking (site_mirrors.go). Last-write-wins is tested across network
//     partitions (site_last_write_wins.go);
//   - limits that are small enough for these workloads to reach (limits.go).
//
// Checks compare what clients saw with what ringd promises (checker.go, audit.go). They also look
// at the disks: whenever a member drops data (redundancy.go), and after the faults have ended
// (unattended.go), when no tombstone may be left (tombstones.go). The history of each strict key must be linearizable (strict_history.go), and its
// owners must agree in the end (strict_final.go). One order must fit all keys of transactions
// (transaction_order.go), and no ledger may be left. The reader of a feed must be told the states
// of each key in order, and its final state in the end.
//
// A write that its client sent once must take effect once, whoever forwards it, and so must one
// that was resent as the Go client does it. A refused write excuses nothing. The checks end only
// where the promises of docs/promises.md end:
//
//   - a write with an unknown outcome may take effect late or never, and twice if its client repeats it;
//   - reads and writes with fallbacks, or with fewer owners than a majority, are only judged in the end;
//   - a write with fallbacks may miss the value of an own dot;
//   - a listing may show or omit a key that changes meanwhile;
//   - while clients write, a run destroys at most one copy of a key, and then only what two members
//     had must survive. Of a single member, it puts back only copies that another can detect, and
//     it has a corrupt disk read once;
//   - after a recovery that went back, only the final state is judged, and no bucket is dropped;
//   - a site keeps the tombstones of writes that no seen vector covers;
//   - a site with one replica may lose the writes that it has not passed on, and so may a site that is put back;
//   - a strict write may be lost if a promotion, a new link or "site follow" has said so.
//
// One combination is left out because ringd fails it: last-write-wins through a relay that loses data (see runNewest).
//
// The simulation replaces the code that does I/O, so it can't find mistakes in these decisions of
// internal/member and cluster:
//
//   - when a member fetches a newer cluster state, and from whom;
//   - which members a starting or recovering member asks;
//   - how long a member waits for an answer, or for its start to be agreed on;
//   - how a member notices that its store was emptied;
//   - how the readers of a group share the partitions of a feed;
//   - which member opens a connection to another site, how a promotion asks the sites, and when a
//     mirror's source reads its feed;
//   - in which order a clear removes the parts of a counter;
//   - which requests are admitted, and in which order large reads take turns.
package sim
