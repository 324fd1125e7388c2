// Package indexes keeps one vnode's entries in the secondary indexes, and in the indexes of the keys
// of ordered types. A secondary index has an entry for each term of each stored value, even if a read
// would hide that value. The entries change in the same batch as their object. They are never sent to
// another vnode, because each vnode derives its own.
//
// All indexes are member-wide (package memberindex). Where queries ask single partitions, a secondary
// index also has a *local* copy among the partition's own keys.
//
// Invariant: each entry of the present generation follows from a stored object, and a completely built
// index has all such entries. If a record is corrupt or lost, the vnode can't keep this invariant, and
// builds its indexes anew.
//
// The caller passes every change of an object to [Indexes.Change]. Before that, it calls
// [Indexes.Follow] if the cluster state may have changed.
package indexes
