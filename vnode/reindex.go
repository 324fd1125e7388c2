package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// This file writes the derived data of objects that are already stored, where it may be missing.

// reindexPages bounds the pages of objects that reindex reads in one step, because other requests wait meanwhile.
const reindexPages = 16

// reindex writes the index entries of all objects. If there are too many objects for one request,
// reindex returns an error, and continues when the request is repeated. The objects must not change
// in between.
func (st *objectStore) reindex() error {
	if st.reindexFrom == nil {
		st.reindexFrom, _ = storage.DataRange(uint32(st.id))
	}
	for range reindexPages {
		next, err := st.indexPage(st.reindexFrom, nil)
		if err != nil || next == nil {
			return err
		}
		st.reindexFrom = next
		st.batch.Reads.Release()
	}
	return replica.Errorf(replica.KindOverloaded, "member %v is still rebuilding its indexes of partition %d",
		st.view.Self, st.id)
}

// restartReindex makes the next call of reindex begin with the first object.
func (st *objectStore) restartReindex() { st.reindexFrom = nil }

// indexPage writes the index entries for one page of objects, starting at the given storage key. It
// returns the storage key at which the following page begins, or nil after the last page.
//
// A Merkle tree that has no entry per key can't tell whether its hashes already include the page's
// objects. So indexPage makes such trees recompute their hashes.
func (st *objectStore) indexPage(from []byte, seen causal.Vector) (next []byte, err error) {
	_, upper := storage.DataRange(uint32(st.id))
	objects, isAll, err := st.batch.Collect(from, upper, st.batch.Limit(0), st.indexes.HasTerms())
	if err != nil {
		return nil, err
	}
	for _, f := range objects {
		st.prefetchCheck(f.Key, f.Object)
	}
	if err := st.batch.Reads.EndReads(); err != nil {
		return nil, err
	}
	if len(objects) > 0 {
		st.trees.Invalidate()
	}
	for i, f := range objects {
		if i > 0 && st.batch.IsFull() {
			objects, isAll = objects[:i], false
			break
		}
		if f.Err == nil {
			if _, err := st.checkObject(f.Key, f.Object, seen); err != nil {
				return nil, err
			}
		}
	}
	if isAll {
		return nil, nil
	}
	return storage.Successor(records.DataKey(st.id, objects[len(objects)-1].Key)), nil
}

// checkObject corrects the index entries of an object. It reports whether the Merkle tree or the
// index of tombstones had to be corrected. For a deleted key, the tree entry is optional once the
// vnode's version vector (seen) covers the deletion.
func (st *objectStore) checkObject(k replica.Key, o causal.Object, seen causal.Vector) (wasWrong bool, err error) {
	t, isKnown := st.view.Types[k.Type]
	if !isKnown {
		return false, nil
	}
	_, wrongEntry, err := st.trees.RepairEntry(t.Class, k, o, seen)
	if err != nil {
		return false, err
	}
	_, hasGrave, err := st.batch.Lookup(records.GraveKey(st.id, k))
	if err != nil {
		return false, err
	}
	needsReaping := st.needsReaping(k, o)
	wrongGrave := hasGrave != needsReaping
	if wrongGrave && needsReaping {
		st.batch.Set(records.GraveKey(st.id, k), nil)
	} else if wrongGrave {
		st.batch.Delete(records.GraveKey(st.id, k))
	}
	if last := records.LastExpiry(o); last > 0 {
		key := records.ExpiryKey(st.id, last, k)
		if _, found, err := st.batch.Lookup(key); err != nil {
			return false, err
		} else if !found {
			st.batch.Set(key, nil)
		}
	}
	st.unsettled.Change(k, false, replica.IsUnsettled(k, o))
	return wrongEntry || wrongGrave, st.indexes.Change(k, causal.Object{}, o)
}

// indexFilled indexes the objects after the cursor. Releases up to 0.6 ingested the objects of a move
// before the rest of their batch. If such a release has crashed in between, these objects lack their
// index entries, and no anti-entropy session would find them. There are few objects after the cursor.
func (st *objectStore) indexFilled() error {
	if !st.ownership.slot.isFilling() {
		return nil
	}
	for from, _ := st.ownership.afterCursor(); from != nil; {
		var err error
		if from, err = st.indexPage(from, st.history.Seen()); err != nil {
			return err
		}
	}
	return nil
}
