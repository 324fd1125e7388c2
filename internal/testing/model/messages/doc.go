// Package messages explores exhaustively how messages get from one entity to another. The package
// has only tests.
//
// A sender sends three messages. Two copies of the receiver take deliveries step by step, and may
// pause or crash anywhere. Answers are late or lost, the inbox is pruned, an operator removes a
// message, and the records of both entities expire whenever their mailboxes are empty. The model has
// no clock. Each message must take effect once and in order, and both mailboxes must be able to
// become empty.
//
// Package mailbox decides what is handled and what is forgotten. The model has its own version of
// the order of reads and writes, whose real code is tested in internal/feature/entity.
package messages
