// Package pass copies the objects of a shared bucket type between two sites. A [Session] is the
// state machine at one end of a connection. It does no I/O: a member drives it, and so does the
// simulation.
//
// Both ends run the same code, whichever of them has dialled. A write reaches the other site this way:
//
//  1. The driver reports that a partition has changed at the session's *anchor*, the one owner that it reads from.
//  2. The session reads a page of the anchor's change log, and sends it as a replica.Import (follow.go).
//  3. The other session gives the page to all owners at its site, and answers when it is durable (receive.go).
//  4. Now and then, the sender sends a *goal*: the version vectors that the acknowledged pages
//     cover. The other end's anchor merges the goal into its stored version vectors, called
//     *known*. Any later session resumes from those.
//
// If the change log does not reach back far enough, the session instead compares all keys of the
// cell, a subset of the keys (compare.go). ../DESIGN.md explains why no write is lost and no
// deleted value returns.
//
// On a one-way link, comparisons never undo writes made at the receiving site. An audit finds the
// keys with such writes (audit.go). The receiver counts them after each comparison (count.go), and
// an operator can have the writes discarded (mend.go).
//
// The caller must deliver one Answered event for each VnodeRequest, even if the vnode never
// replies. It must end the session if the connection loses a message.
package pass
