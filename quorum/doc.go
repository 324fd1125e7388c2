// Package quorum carries out clients' requests. For each request it decides which owners are asked,
// how many answers are enough, what the merged answer is, and which owners are repaired.
//
// Every request is a state machine ([Op]). Step(now, event) returns what to send, when to call
// again, and the answer to the client. The machine has no clock and sends nothing itself. It knows
// the cluster only from the [View] that it was given. [NewView] builds that view from the cluster
// state. internal/member drives the machines with goroutines and the peer transport;
// internal/testing/sim drives them in one thread.
//
// # The way of a write
//
// This section follows a put or a delete through this package and package vnode. The key is not
// strict, and its coordinator is an owner. docs/design.md defines the terms, and CONTRIBUTING.md
// shows how the request gets here from the client.
//
//	client       Put              own vnode       other owners' vnodes
//	  |-- write ->|                   |                   |
//	  |           |--- Coordinate --->|                   |      steps 1 and 2
//	  |           |<-- Prepared ------|                   |      steps 3 to 5
//	  |           |--- Store ---------------------------->|      steps 6 and 7
//	  |           |                 sync                sync
//	  |           |<-- Committed -----|                   |      step 8
//	  |           |<-- StoreAnswer -----------------------|
//	  |<- Result -|                                              step 9
//
// The steps are:
//
//  1. [NewWrite] chooses the coordinator. An owner runs a [Put]. Another member runs a [Forward],
//     which sends the write to an owner.
//  2. If the write needs the key's current object, for example to check a condition, the Put first
//     reads it from a majority. Put.begin then refuses the write if too few members are up.
//     Otherwise it sends [replica.Coordinate] to this member's own vnode.
//  3. The vnode's executor checks the request (Executor.serve in package vnode). The request waits
//     if its ring is newer than the executor's. It is refused if the partition's owners have
//     changed since its ring, or if the vnode does not serve its replica slot. If the key's record
//     is not in memory, the request is parked until a reader has fetched the record.
//  4. The vnode computes the new object (partition.coordinate). It checks the size limits, gives the
//     write the next dot of its actor, and drops the siblings that the client's context covers. If
//     it needs to know more, it saves nothing and says so, as with [replica.AskOthers]. The Put then
//     reads from the other owners and tries again, or hands the write to one of them.
//  5. The vnode adds the object and its derived data to the open batch (objectStore.save). It answers
//     [replica.Prepared] with the object at once, and holds [replica.Committed] back.
//  6. Put.replicate sends the object to the other owners as [replica.Store], so that all disks sync
//     at the same time. If an owner is down, fails, or has not acknowledged after View.SloppyAfter,
//     the next fallback gets the object as a hint for that owner.
//  7. Each other owner checks the request as in step 3. It merges the object with its own
//     (partition.store), saves the result as in step 5, and holds its [replica.StoreAnswer] back.
//  8. At each member, the executor's step ends with one batch for all the requests that it has
//     handled. The driver applies the batch, waits for the sync, and reports it as a Synced event.
//     The executor then releases the answers that it held back. They are the acknowledgements.
//  9. Put.decide answers the client once the acknowledgements reach W, PW and DW. The coordinator's
//     own need not be among them. The write fails if too few members are left that could
//     acknowledge, or if the deadline passes.
//  10. The Put goes on until no acknowledgement is pending, or until the deadline. So an owner that
//     fails after the client's answer is still replaced by a fallback. Read repair and anti-entropy
//     deliver whatever is missing after that.
//
// These invariants hold on the way:
//
//   - An acknowledgement follows the sync. It waits for every batch that has changed the key, even
//     if its own request changed nothing. Prepared is not an acknowledgement.
//   - No dot is issued twice. The object leaves the coordinator before it is durable there, so after
//     a crash the other owners may have a dot that the coordinator has lost. The vnode therefore
//     writes under a new actor after a crash.
//   - One batch has the object, its derived data, and at the coordinator the actor's counter. So a
//     crash keeps all of them or none.
//   - A Store may arrive late, twice or out of order. It carries an object, not an operation, and
//     the owner merges it.
//   - Each replica slot counts once, even if both its owner and a fallback acknowledge. A fallback
//     counts only if the write is sloppy, and too few owners are in service (see sloppy.go).
//   - A failed write is not rolled back. Its error has MaybeApplied set, unless no member can have
//     applied the write.
//   - After a failed batch, an executor fails the answers that it held back, and refuses all further
//     requests. Its memory may have writes that its disk lacks.
//
// Other writes leave this way. A write to a strict key runs Paxos (strict_write.go). A sloppy write
// that reaches no owner is coordinated by a fallback (vnode/hint_coordinate.go). new_ring.go says
// how a write goes on if the owners change meanwhile.
package quorum
