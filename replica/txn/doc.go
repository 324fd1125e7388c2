// Package txn is two-phase commit with locks, on top of strict keys. It commits the transactions that
// package joint can't. It serves package strict, which executes the transactions of clients, and the
// Redis port. DESIGN.md has the reasons.
//
// Each key has a [Ledger] of its locks, which are called intents, and of the commits that it has
// decided. An [Attempt] goes through these steps:
//
//  1. It locks one key, the primary, and then all others concurrently. The intents get the writes,
//     which nobody sees yet.
//  2. It commits at the primary, if its intent is still there. That one write decides, and leaves a commit record.
//  3. It finishes the other keys, which then have their new values.
//  4. It has the primary forget the commit record.
//
// A request that finds a key locked uses a [Waiter], which looks up the transaction's status at its
// primary key. The Waiter applies the staged write if the transaction has committed, and removes
// the lock if it has aborted. It aborts a transaction that has stopped renewing its lease, or that
// may be in a deadlock.
//
// The package does no I/O, and starts no goroutine. It blocks only in the methods of a [Host].
package txn
