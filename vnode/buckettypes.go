package vnode

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/crdt"
	"github.com/ringd/ringd/replica"
)

// bucketType is what the vnodes need to know of a bucket type.
type bucketType struct {
	class         int
	isCounter     bool
	hasParts      bool // it has a data type
	separator     string
	isStrict      bool
	lastWriteWins bool
	isShared      bool
	homeElsewhere bool
	feed          replica.Feed // zero if the type never had one
	indexes       []string
}

// bucketTypes are the bucket types that an executor has learned of, by name.
type bucketTypes map[string]bucketType

// install takes over the bucket types of a newer agreed state.
//
// A type that a recovery has dropped from the agreed state keeps its class and its data type: its objects may still be
// stored, with entries in the hash trees.
func (types bucketTypes) install(e Installed) {
	for name, t := range types {
		types[name] = bucketType{class: t.class, isCounter: t.isCounter}
	}
	for name, t := range e.BucketTypes {
		types[name] = bucketType{
			class: replica.ClassesOf(e.Ring).Of(t), isCounter: t.Data.Kind == crdt.Counter, isStrict: t.Linearizable,
			lastWriteWins: t.LastWriteWins, feed: t.Feed, indexes: t.Indexes.Names(),
			hasParts: t.Data.Kind != crdt.None, separator: t.Separator,
			isShared: t.IsShared(), homeElsewhere: t.Sharing.HomeElsewhere,
		}
	}
	types.installDeprecated(e)
}

// installTypes takes over the bucket types of a newer agreed state, and notes whether their indexes have changed.
func (x *Executor) installTypes(e Installed) {
	x.types.install(e)
	for name, deleted := range e.DeletedTypes {
		if slices.Contains(deleted.Holders, x.config.Self) {
			x.types[name] = bucketType{class: deleted.Class} // the hash trees count its keys until they are removed
		} else if _, isReused := e.BucketTypes[name]; !isReused {
			delete(x.types, name)
		}
	}
	var indexes []indexID
	for _, bucketType := range slices.Sorted(maps.Keys(x.types)) {
		for _, name := range x.types[bucketType].indexes {
			indexes = append(indexes, indexID{bucketType, name})
		}
	}
	if !slices.Equal(indexes, x.indexes) {
		x.indexes = indexes
		x.indexChanges++
	}
}

// hasShared reports whether some type has or had a link to another site.
func (types bucketTypes) hasShared() bool {
	for _, t := range types {
		if t.isShared {
			return true
		}
	}
	return false
}

// withFeeds returns the names of the types that have or had a change feed, in order.
func (types bucketTypes) withFeeds() []string {
	var names []string
	for name, t := range types {
		if t.feed != (replica.Feed{}) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
