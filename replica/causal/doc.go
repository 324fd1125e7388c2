// Package causal tracks which writes of a key knew of which others, without comparing clocks. It
// has dots, version vectors, objects with siblings, and the sealed contexts that clients carry from
// a read to their next write.
//
// Everything here is a pure value or function. Time and randomness are arguments.
package causal
