// Package wire encodes and decodes the messages that members send to each other. It does no I/O:
// package peer carries the bytes between members, package site between sites, and the simulation
// over its own network.
//
// The messages are the types of package replica, and their bytes follow peerpb/peer.proto. An
// envelope holds one message with its id, partition and deadline. A frame holds several envelopes,
// or one piece of a large envelope.
//
// The table in messages.go has a row for each type of message, which says all that the transport
// needs to know about it. The row names the type's functions, whose names follow one pattern:
//
//	sizeOfX          returns an upper bound for the encoded size, on top of envelopeBytes
//	packX, unpackX   translate to and from the generated type in peerpb
//	appendX, parseX  write and read the bytes by hand instead, for the most frequent messages
//	checkX           refuses a message that breaks a limit, at both the sender and the receiver
//
// Encoding fails with [ErrUnsendable], and decoding with [ErrMalformed]. No input causes a panic.
package wire
