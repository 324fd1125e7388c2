// Package unsettled knows which keys of one vnode hold state of an unfinished transaction. It lists
// them for the member, which cleans them up, and for backups, which must not split a transaction.
//
// The caller reports every change of an object with [Keys.Change] and [Keys.UpdateWatches]. The index
// may list a key that is settled or gone, so [Keys.List] checks each key against its record.
package unsettled
