package vnode

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/vnode/internal/view"
)

// updateTypes copies the bucket types from e, a newer cluster state, into the given map.
//
// If a recovery of the cluster has removed a type from the cluster state, the map keeps the type's
// Class and IsCounter: its objects may still be stored, with entries in the Merkle trees.
func updateTypes(types map[string]view.BucketType, e Installed) {
	for name, t := range types {
		types[name] = view.BucketType{Class: t.Class, IsCounter: t.IsCounter}
	}
	for name, t := range e.BucketTypes {
		types[name] = view.BucketType{
			Class: replica.ClassesOf(e.Ring).Of(t), IsCounter: t.Data.Kind == crdt.Counter, IsStrict: t.Linearizable,
			LastWriteWins: t.LastWriteWins, Feed: t.Feed, Indexes: t.Indexes.Names(),
			HasParts: t.Data.Kind != crdt.None, Separator: t.Separator, IsOrdered: t.Ordered,
			IsShared: t.IsShared(), HomeElsewhere: t.Sharing.HomeElsewhere,
		}
	}
}

// installTypes adopts the bucket types of a newer cluster state.
func (x *Executor) installTypes(e Installed) {
	updateTypes(x.view.Types, e)
	for name, deleted := range e.DeletedTypes {
		if slices.Contains(deleted.Holders, x.view.Self) {
			// The deleted type's keys stay in the Merkle trees until they are removed.
			x.view.Types[name] = view.BucketType{Class: deleted.Class}
		} else if _, isReused := e.BucketTypes[name]; !isReused {
			delete(x.view.Types, name)
		}
	}
	x.indexes.Update()
}
