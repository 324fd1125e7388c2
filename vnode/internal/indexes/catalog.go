package indexes

import (
	"cmp"
	"slices"

	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/view"
)

// indexID names a member-wide index, or its local copy.
type indexID struct {
	bucketType, name string
	isLocal          bool
}

// Catalog lists the indexes that the cluster state defines. The vnodes of one executor share it.
type Catalog struct {
	view   *view.View
	random func() uint64
	// types has the bucket types with indexes, in the order of their last changes. byName has the same.
	types  []*indexedType
	byName map[string]*indexedType
	// changes counts how often the list of indexes has changed.
	changes int
}

// indexedType lists the indexes that one bucket type should have.
type indexedType struct {
	name   string
	wanted []indexID
	// since is the value that Catalog.changes got when the list last changed.
	since int
}

// NewCatalog returns a Catalog whose list of indexes is empty until Update is called.
func NewCatalog(v *view.View, random func() uint64) *Catalog {
	return &Catalog{view: v, random: random}
}

// Update reads from the view which indexes should exist. Call it whenever the cluster state has changed.
func (g *Catalog) Update() {
	byName := make(map[string]*indexedType, len(g.byName))
	var kept, changed []*indexedType
	for _, t := range g.types {
		if slices.Equal(t.wanted, g.indexesOf(t.name)) {
			kept = append(kept, t)
			byName[t.name] = t
		}
	}
	for name := range g.view.Types {
		if byName[name] != nil {
			continue
		}
		if wanted := g.indexesOf(name); len(wanted) > 0 {
			byName[name] = &indexedType{name: name, wanted: wanted, since: g.changes + 1}
			changed = append(changed, byName[name])
		}
	}
	if len(changed) > 0 || len(kept) < len(g.types) {
		g.changes++
	}
	slices.SortFunc(changed, func(a, b *indexedType) int { return cmp.Compare(a.name, b.name) })
	g.types = append(kept, changed...)
	g.byName = byName
}

// changedAfter returns the bucket types that have got their indexes since Catalog.changes had the given value.
func (g *Catalog) changedAfter(changes int) []*indexedType {
	first := len(g.types)
	for first > 0 && g.types[first-1].since > changes {
		first--
	}
	return g.types[first:]
}

// indexesOf returns the indexes that a bucket type should have. Local copies serve the queries within
// a collection.
func (g *Catalog) indexesOf(bucketType string) (ids []indexID) {
	t := g.view.Types[bucketType]
	if t.IsOrdered {
		ids = append(ids, indexID{bucketType: bucketType, name: memberindex.Keys})
	}
	for _, name := range t.Indexes {
		ids = append(ids, indexID{bucketType: bucketType, name: name})
		if t.Separator != "" {
			ids = append(ids, indexID{bucketType: bucketType, name: name, isLocal: true})
		}
	}
	return ids
}

func (g *Catalog) wants(id indexID) bool {
	t := g.byName[id.bucketType]
	return t != nil && slices.Contains(t.wanted, id)
}
