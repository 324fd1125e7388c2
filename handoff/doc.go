// Package handoff has the state machines that bring data from one vnode to another. Each of them is
// an [Op]:
//
//   - [Delivery] gives an owner the hints that a fallback kept for it (hinted handoff).
//   - [Session] compares two owners of a partition, and sends each what it lacks (anti-entropy).
//   - [Move] brings the data of a slot to its new owner.
//   - [Restore] replaces a corrupt record by what the other owners have.
//   - [Salvage] gives an owner objects that were found on the disk of a former member.
//   - [Verify] compares all owners of a partition, and changes nothing.
//
// An op does no I/O. Its Step takes an event, and returns what to send and when to call again.
// internal/member runs the ops with goroutines and the connections between members.
//
// All ops but Restore and Verify send objects through a [Sender]. It limits the messages in flight,
// asks the throttle before each of them, and counts what was sent. The vnode that receives an
// object merges it by the rule of causal.Receive.
package handoff
