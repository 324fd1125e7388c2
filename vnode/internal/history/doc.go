// Package history records which writes a vnode has merged, and names new writes with dots and timestamps. It also keeps
// what the other owners of the partition reported about their own histories.
//
// The central value is the version vector *seen*. If seen covers a write that the vnode does not hold, then the write was
// replaced or deleted. A seen that covers too much therefore deletes data. So the caller must add writes to seen only after
// it has put them into the batch, and must call [History.Forget] when records are lost.
//
// The caller ends each step with [Group.SaveActors].
package history
