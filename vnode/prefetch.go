package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Updating a record must not be interrupted by a disk read (errFetching). So for each kind of
// update, this file has a function that prefetches the data it needs. A handler calls these
// functions for all its keys, and then calls EndReads. If one of them omits something, the executor
// blocks on the disk, which the tests and the simulation treat as a failure.

// prefetchSave prefetches the data that save needs to replace the given object of k.
func (st *objectStore) prefetchSave(k replica.Key, before causal.Object) {
	if !st.batch.Reads.MayFetch() {
		return
	}
	t := st.view.Types[k.Type]
	if len(before.Context) > 0 && !before.Live() {
		st.trees.PrefetchEntry(t.Class, k)
	}
	if len(t.Indexes) > 0 {
		st.batch.PrefetchValues(k, before)
	}
	if t.Feed.IsOn() {
		st.logs.Prefetch(k.Type)
	}
}

// prefetchMerge prefetches the record of k, and the data that save needs to replace it.
func (st *objectStore) prefetchMerge(k replica.Key) { st.prefetchSave(k, st.batch.PrefetchObject(k)) }

// prefetchPart prefetches the data that prepare needs for k, one key of a multi-key write.
func (st *objectStore) prefetchPart(k replica.Key) {
	o := st.batch.PrefetchObject(k)
	st.batch.PrefetchValues(k, o)
	st.prefetchSave(k, o)
}

// prefetchRepublish prefetches the data that republish needs after k was saved.
func (st *objectStore) prefetchRepublish(k replica.Key) {
	st.trees.PrefetchEntry(st.view.Types[k.Type].Class, k)
}

// prefetchCheck prefetches what checkObject reads.
func (st *objectStore) prefetchCheck(k replica.Key, o causal.Object) {
	t := st.view.Types[k.Type]
	st.trees.PrefetchRepair(t.Class, k, o)
	st.batch.Prefetch(records.GraveKey(st.id, k))
	if last := records.LastExpiry(o); last > 0 {
		st.batch.Prefetch(records.ExpiryKey(st.id, last, k))
	}
	if len(t.Indexes) > 0 {
		st.batch.PrefetchValues(k, o)
	}
}

// prefetchCorrupt prefetches what removeCorrupt reads.
func (st *objectStore) prefetchCorrupt(k replica.Key) {
	st.trees.PrefetchEntry(st.view.Types[k.Type].Class, k)
	st.batch.PrefetchRange(records.ValueRange(st.id, k))
}

// awaitDrop prefetches what dropObjects needs in order to skip empty ranges, and then calls
// EndReads.
func (p *partition) awaitDrop() error {
	for _, r := range storage.HeldRanges(uint32(p.id)) {
		p.batch.PrefetchFirst(r.Lower, r.Upper)
	}
	return p.batch.Reads.EndReads()
}

// awaitUnread prefetches those objects in the given page that the background read found missing or
// corrupt. It returns errFetching until they are in memory.
func (p *partition) awaitUnread(page *objectPageTask) error {
	for _, item := range page.items {
		if item.Object == nil {
			p.x.cache.Forget(records.DataKey(p.id, item.Key)) // a copy in memory would hide the corruption
			p.batch.PrefetchWhole(item.Key)
		}
	}
	return p.batch.Reads.Check()
}
