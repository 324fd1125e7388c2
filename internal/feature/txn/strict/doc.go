// Package strict executes clients' transactions over strict (linearizable) keys, and handles
// ordinary reads and writes that find such a key locked. Package txn implements the commit
// protocol, and package register applies each of its steps at the key's Paxos leader.
//
// The package does no I/O, and starts no goroutine. It blocks only in the methods of a [Member], or of a
// [QueueingMember] and its queues.
package strict
