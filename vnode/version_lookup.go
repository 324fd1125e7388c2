package vnode

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/cache"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/tree"
	"github.com/ringd/ringd/vnode/internal/versions"
	"github.com/ringd/ringd/vnode/internal/view"
)

// versionLookup tells which object a vnode has for a key, or that it has none, without reading the
// record. It asks the version table (see unread.go), and tells the table which keys are absent.
//
// Invariant: it gives no answer for a key that the open batch changes, because the table does not
// reflect that batch yet.
type versionLookup struct {
	id    ring.PartitionID
	view  *view.View
	batch *records.Batch
	trees *tree.Trees // read-only
	// tables and cache are shared by the vnodes of an executor.
	tables *versions.Tables
	cache  *cache.Cache
	// tableKeys is Config.TableKeys.
	tableKeys int
}

// version returns a record's summary from the in-memory table of digests. It reports false if the
// table can't tell, or if the open batch changes the record. The caller must then read the record.
func (l *versionLookup) version(diskKey []byte) (causal.Summary, bool) {
	if l.batch.Changes(diskKey) {
		return causal.Summary{}, false
	}
	return l.tables.Find(diskKey)
}

// hasPredecessor reports whether the vnode has the object that m replaces, and can overwrite that
// object without reading it. The object must hold only ordinary inline values (see
// causal.Summary.IsPlain): other objects may have index entries that can't be found without a read.
// The sender can't check this, because a digest does not show it.
func (l *versionLookup) hasPredecessor(m *replica.Store, diskKey []byte) bool {
	if !mayOverwriteUnread(l.view.Types[m.Key.Type]) {
		return false
	}
	have, ok := l.version(diskKey)
	return ok && have.IsPlain && have.Digest == m.Replaces.Digest
}

// isNew reports whether the vnode can tell without a read that it has no record of a key.
func (l *versionLookup) isNew(k replica.Key) bool {
	diskKey := l.batch.DiskKey(k)
	return !l.batch.Changes(diskKey) && l.tables.IsAbsent(diskKey)
}

// probe asks the engine which of the n keys of a bulk write are new, unless the version table
// already lists all keys. The records that it finds stay in the cache, so a put that the bulk write
// leaves out does not read its record again.
func (l *versionLookup) probe(n int, key func(int) replica.Key) error {
	if l.tables.IsComplete(uint32(l.id)) {
		return nil
	}
	diskKeys := make([][]byte, n)
	for i := range diskKeys {
		diskKeys[i] = l.batch.DiskKey(key(i))
	}
	slices.SortFunc(diskKeys, bytes.Compare)
	isEmpty, err := l.isRangeEmpty(diskKeys)
	if err != nil {
		return err
	}
	if !isEmpty {
		if diskKeys, err = l.lookUpAbsent(diskKeys); err != nil {
			return err
		}
	}
	l.tables.MarkAbsent(uint32(l.id), diskKeys)
	return nil
}

// lookUpAbsent returns those of the keys that the engine lacks. It reuses the memory of diskKeys.
func (l *versionLookup) lookUpAbsent(diskKeys [][]byte) ([][]byte, error) {
	absent := diskKeys[:0]
	for _, key := range diskKeys {
		switch _, err := l.cache.Get(key); {
		case errors.Is(err, storage.ErrNotFound):
			absent = append(absent, key)
		case err != nil && !records.IsFetching(err):
			return nil, err
		}
	}
	return absent, l.batch.Reads.Check()
}

// isRangeEmpty reports whether one seek shows that the engine has no record from the first of the
// sorted keys to the last. A seek reads a block at every level, while Bloom filters answer most
// lookups of missing keys. So isRangeEmpty seeks only where that is likely to succeed: in a vnode
// that counts no keys, and for the large bulk writes of a restore.
func (l *versionLookup) isRangeEmpty(sorted [][]byte) (bool, error) {
	if l.trees.Keys() == 0 {
		isEmpty, err := l.isEmptyInEngine(storage.DataRange(uint32(l.id)))
		if isEmpty {
			l.tables.MarkEmpty(uint32(l.id))
		}
		if isEmpty || err != nil {
			return isEmpty, err
		}
	}
	if len(sorted) < l.tableKeys {
		return false, nil
	}
	return l.isEmptyInEngine(sorted[0], storage.Successor(sorted[len(sorted)-1]))
}

// isEmptyInEngine reports whether a range has no keys, apart from those in the open batch.
func (l *versionLookup) isEmptyInEngine(lower, upper []byte) (bool, error) {
	l.batch.Expect(0, l.batch.BytesMax)
	found, err := records.HasAny(l.batch.Reads.Scan, lower, upper)
	return !found && err == nil, err
}
