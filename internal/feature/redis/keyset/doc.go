// Package keyset decides what happens to a keyset: one Redis key, or all keys with the same {tag}. A
// keyset is stored as one strict key. The package does no I/O, so members and the exhaustive model
// run the same code.
//
// A member sends its queued operations ([Step]) for a keyset, as one [Batch], to the keyset's runner:
// the owner that executes them in a [Round]. If they change the keyset, the runner must store it
// with a conditional write before it answers. Otherwise it must first confirm with a majority that
// its copy is current. The sender uses [BatchAttempts] to decide whether an answer is final.
//
// See ../store/DESIGN.md for why each batch takes effect at most once.
package keyset
