package indexes

import (
	"slices"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/memberindex"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// index is the status of an index at one vnode.
type index struct {
	indexID
	// next is the storage key of the first object that the build has not indexed yet. It is empty
	// once the index is completely built.
	next       []byte
	generation memberindex.Generation
	// needsSweep is set once the generation has had an entry in a member-wide index.
	needsSweep bool
}

func (s *index) isBuilding() bool { return len(s.next) > 0 }

func (s *index) isBuilt() bool { return s != nil && !s.isBuilding() }

func (s *index) hasTerms() bool { return s.name != memberindex.Keys }

// Indexes are the indexes of one vnode. Every write updates all of them. So an index needs no rebuild
// if it was removed from the cluster state and added again before the vnode noticed.
type Indexes struct {
	group *Catalog
	view  *view.View
	batch *records.Batch
	// all lists the indexes in the order in which they are built. byType has the same by bucket type.
	all    []*index
	byType map[string][]*index
	// lastGeneration is the generation that the vnode has begun last, or 0 if it knows of none.
	lastGeneration memberindex.Generation
	// followed is the value that Catalog.changes had when Follow last brought the list up to date.
	followed int
}

// New returns the indexes of the vnode that b belongs to. Call Load before anything else.
func (g *Catalog) New(b *records.Batch) *Indexes {
	return &Indexes{group: g, view: g.view, batch: b, byType: make(map[string][]*index), followed: -1}
}

// HasTerms reports whether the vnode keeps a secondary index, whose upkeep has to read values.
func (ix *Indexes) HasTerms() bool { return slices.ContainsFunc(ix.all, (*index).hasTerms) }

// Covers reports whether the vnode keeps any index of a bucket type.
func (ix *Indexes) Covers(bucketType string) bool { return len(ix.byType[bucketType]) > 0 }

// IsCurrent reports whether the vnode's set of indexes matches the cluster state, so that
// Indexes.Follow need not be called.
func (ix *Indexes) IsCurrent() bool { return ix.followed == ix.group.changes }

// Follow deletes the indexes that the cluster state no longer lists, and sets up newly listed ones
// for Build to fill. Its only error is readset.ErrFetching.
func (ix *Indexes) Follow() error {
	if ix.IsCurrent() {
		return nil
	}
	added := slices.DeleteFunc(slices.Clone(ix.group.wanted), func(id indexID) bool { return ix.find(id) != nil })
	for _, id := range added {
		if id.isLocal {
			ix.batch.PrefetchFirst(ix.localRange(id))
		}
		ix.batch.PrefetchFirst(ix.objectsRange(id))
	}
	if err := ix.batch.Reads.Check(); err != nil {
		return err
	}
	ix.followed = ix.group.changes
	for _, id := range added {
		s := &index{indexID: id}
		ix.add(s)
		ix.begin(s)
	}
	if len(added) > 0 || slices.ContainsFunc(ix.all, ix.isObsolete) {
		ix.pruneAndSave()
	}
	return nil
}

// Reset empties all indexes, so that Build fills them anew.
func (ix *Indexes) Reset() { ix.restart(ix.all, ix.begin) }

// Empty empties all indexes, after the caller has removed all objects.
func (ix *Indexes) Empty() { ix.restart(ix.all, ix.empty) }

// EmptyType is like Empty for one bucket type.
func (ix *Indexes) EmptyType(name string) { ix.restart(ix.byType[name], ix.empty) }

func (ix *Indexes) restart(list []*index, how func(*index)) {
	for _, s := range list {
		how(s)
	}
	if len(list) > 0 {
		ix.pruneAndSave()
	}
}

// begin empties an index, and has it built unless the bucket type has no objects.
func (ix *Indexes) begin(s *index) {
	ix.empty(s)
	if lower, upper := ix.objectsRange(s.indexID); !ix.batch.IsKnownEmpty(lower, upper) {
		s.next = lower
		ix.reportWork()
	}
}

// empty discards the entries of an index, and begins a new generation.
func (ix *Indexes) empty(s *index) {
	ix.discard(s)
	if ix.lastGeneration == 0 {
		// The status may have been lost, so begin far from the generations that it had.
		ix.lastGeneration = memberindex.Generation(ix.group.random())
	}
	ix.lastGeneration++
	*s = index{indexID: s.indexID, generation: ix.lastGeneration}
}

// discard deletes the entries of an index, or leaves them to the sweep.
func (ix *Indexes) discard(s *index) {
	switch {
	case s.isLocal:
		ix.batch.Clear(ix.localRange(s.indexID))
	case s.needsSweep:
		ix.batch.Set(ix.share(s).RetiredKey(), nil)
		ix.reportWork()
	}
}

// isObsolete reports whether the vnode can do without an index. A local copy answers the queries
// until the member-wide index is built.
func (ix *Indexes) isObsolete(s *index) bool {
	wide := indexID{bucketType: s.bucketType, name: s.name}
	isBeingConverted := s.isBuilt() && ix.group.wants(wide) && !ix.find(wide).isBuilt()
	return !ix.group.wants(s.indexID) && !isBeingConverted
}

// pruneAndSave removes the obsolete indexes, and saves the status of the others.
func (ix *Indexes) pruneAndSave() {
	var kept []*index
	for _, s := range ix.all {
		if ix.isObsolete(s) {
			ix.discard(s)
		} else {
			kept = append(kept, s)
		}
	}
	ix.all = nil
	clear(ix.byType)
	ix.add(kept...)
	ix.save()
}

func (ix *Indexes) add(list ...*index) {
	for _, s := range list {
		ix.all = append(ix.all, s)
		ix.byType[s.bucketType] = append(ix.byType[s.bucketType], s)
	}
}

// find returns an index, or nil if the vnode does not keep it.
func (ix *Indexes) find(id indexID) *index {
	for _, s := range ix.byType[id.bucketType] {
		if s.indexID == id {
			return s
		}
	}
	return nil
}

// reportWork tells the member that there may be an index to build or to sweep.
func (ix *Indexes) reportWork() { ix.batch.Report(records.Event{Kind: records.Unindexed}) }

func (ix *Indexes) share(s *index) memberindex.Share {
	return memberindex.Share{Type: s.bucketType, Index: s.name, Partition: ix.batch.ID, Generation: s.generation}
}

func (ix *Indexes) localRange(id indexID) (lower, upper []byte) {
	return storage.TermsRange(uint32(ix.batch.ID), id.bucketType, id.name)
}

func (ix *Indexes) objectsRange(id indexID) (lower, upper []byte) {
	return storage.TypeRange(uint32(ix.batch.ID), []byte(id.bucketType))
}
