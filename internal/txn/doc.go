// Package txn is the commit protocol of all transactions: two-phase commit with locks, on top of strict keys. It serves
// package strict, which carries out the transactions of clients, and the Redis port. DESIGN.md has the reasons.
//
// Each key has a [Ledger] of its locks, which are called intents, and of the commits that it has decided. An [Attempt] goes
// through these steps:
//
//  1. It locks one key, the primary, and then all others side by side. The intents get the writes, which nobody sees yet.
//  2. It commits at the primary, if its intent is still there. That one write decides, and leaves a note.
//  3. It finishes the other keys, which then have their new values.
//  4. It has the primary forget the note.
//
// Whoever meets an intent uses a [Waiter], which asks the primary. It finishes an intent whose transaction is committed, and
// removes one whose transaction is over. It aborts a transaction that shows no sign of life, or that may be in a deadlock.
//
// The package does no I/O, and starts no goroutine. Its calls block in those of a [Host].
package txn
