// Package memberindex stores a member's indexes of keys and of terms. Each index is one sorted list
// for all partitions, so a scan costs one seek. Package indexes decides which entries a vnode writes.
//
// The entries of different partitions interleave, so no range deletion can remove those of one vnode.
// Instead, each entry carries a [Generation]. To empty its share of an index, a vnode retires the
// generation and begins another. Readers skip the old entries, and a [Sweep] deletes them later.
//
// The keyspace has three kinds of records. Each key ends with a partition and a generation:
//
//	bucket type, index, bucket, name  -> an entry
//	"", "retired", bucket type, index -> nothing; marks a generation for the sweep
//	"", "status"                      -> a vnode's present generations, and how far they are built
//
// Invariant: a vnode never writes to a retired generation. So the sweep needs no word with the
// vnodes, and can't delete an entry that is in use.
package memberindex
