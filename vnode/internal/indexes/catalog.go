package indexes

import (
	"maps"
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
	wanted []indexID
	// changes counts how often the list of indexes (wanted) has changed.
	changes int
}

// NewCatalog returns a Catalog whose list of indexes is empty until Update is called.
func NewCatalog(v *view.View, random func() uint64) *Catalog {
	return &Catalog{view: v, random: random}
}

// Update reads from the view which indexes should exist. Call it whenever the cluster state has changed.
func (g *Catalog) Update() {
	var wanted []indexID
	for _, bucketType := range slices.Sorted(maps.Keys(g.view.Types)) {
		wanted = append(wanted, g.indexesOf(bucketType)...)
	}
	if !slices.Equal(wanted, g.wanted) {
		g.wanted = wanted
		g.changes++
	}
}

// indexesOf returns the indexes that a bucket type should have. Local copies serve the queries within
// a collection, and those of members that run an older release.
func (g *Catalog) indexesOf(bucketType string) (ids []indexID) {
	t := g.view.Types[bucketType]
	if t.IsOrdered {
		ids = append(ids, indexID{bucketType: bucketType, name: memberindex.Keys})
	}
	for _, name := range t.Indexes {
		ids = append(ids, indexID{bucketType: bucketType, name: name})
		if t.Separator != "" || !g.view.MemberIndexes {
			ids = append(ids, indexID{bucketType: bucketType, name: name, isLocal: true})
		}
	}
	return ids
}

func (g *Catalog) wants(id indexID) bool { return slices.Contains(g.indexesOf(id.bucketType), id) }
