// Package tree keeps the Merkle trees of one vnode. Two owners compare their trees to find the keys
// that differ. There is one tree for each *class*: the keys with the same replication factor. A
// key's hash chooses its *leaf*, and the hash of a leaf is the *sum*, by XOR, of a hash for each of its
// keys. The *root* is the sum of all leaves. An *entry* is a record that lists one key under its leaf.
//
// A tree *counts* every object that has a value, and every deletion that has an entry. A *dense*
// tree has an entry for each key that it counts. A *sparse* tree leaves most entries out, and scans
// the objects when it needs them.
//
// The caller reports every change of an object, and ends each step with [ExecutorState.SaveRoots]. A method
// that finds records missing returns a [*DataLossError]. The caller has to act on it in the same step.
package tree
