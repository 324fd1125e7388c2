// Package joint holds the rules of a joint write, which commits transactions in one phase if all their
// keys have the same three owners. It does no I/O. DESIGN.md says why the rules are safe.
//
// One of the owners is the coordinator (see ring.JointOwners). A joint write takes these steps:
//
//  1. The coordinator's vnodes hold the keys: other requests for them wait.
//  2. They execute the transactions, and sync the new states as one pending record ([Execution]).
//  3. The coordinator offers the states to the two other owners. Each holds and checks all keys, and
//     then accepts all states by syncing one decided record, or accepts none.
//  4. After one acceptance, the coordinator replaces its pending record by a decided one. The clients are
//     answered when two owners have a durable decided record.
//  5. Each owner stores and releases the keys of its decided record, and deletes it. A restart repeats
//     this step before the keys are served.
//
// Without an acceptance, or after a restart with a pending record, the coordinator keeps the keys held
// until a [Recovery] has found the outcome.
//
// Package quorum drives the steps, package vnode has the holds and the records, and package register has
// the rules for a single key.
package joint
