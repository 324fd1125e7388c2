// Package changelog keeps the change logs of one vnode, and reads them for change feeds and for
// other sites. A log lists the keys of one bucket type in the order in which they changed at this
// vnode. internal/feature/feed/DESIGN.md says why a reader misses no change.
//
// Each entry is named by a dot of the vnode's own actor. The caller appends the entry in the same
// batch as the change. It calls [Logs.DropAll] whenever the vnode's version vector may have lost
// these dots, as after a loss of data.
package changelog
