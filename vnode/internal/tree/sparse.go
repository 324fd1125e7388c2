package tree

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// With a tree entry, a put writes two records instead of one. Yet only an anti-entropy session that
// has found a difference reads the entries. So a vnode makes its trees sparse, leaving most entries
// out. The rules are:
//
//   - A deletion keeps its entry, because only the entry says whether the tree includes the key.
//     Exactly-once increments keep theirs too. Each owner removes such keys at its own time, and
//     finding these differences must not need a scan.
//   - Any other object gets an entry only while its leaf is *indexed*. A scan indexes the leaves
//     that a session asks for (scan.go). They stay indexed for a while, but not beyond a restart.
//   - In a leaf that is not indexed, the entry of a live object may be missing or outdated. The
//     next scan that indexes the leaf overwrites it. The entry is deleted with the object's last
//     value, so no entry outlives its record.
//   - The root of each tree is stored in every batch that changes it (roots.go). Each scan compares
//     its result with the roots, and so finds out whether records were lost.

// sparseState is the extra state of sparse trees, which store no entry for most of their keys.
type sparseState struct {
	// Invariant: unless roots.isDoubted is set, roots matches the keys in the trees, including the
	// changes in the open batch.
	roots roots
	// isMarked says that sparseRecord is stored. Without that record, a restarted vnode expects
	// every key to have an entry.
	isMarked bool
	// isUnsaved says that the roots have changed, and SaveRoots has not yet written them into the open batch.
	isUnsaved bool

	// indexed is the set of leaves in which every key has an up-to-date entry.
	indexed leafSet
	// needed is the set of leaves that anti-entropy sessions have asked for. At reviewAt, Maintain
	// removes all other leaves from sparseState.indexed.
	needed   leafSet
	reviewAt time.Time

	// unlisted, if not zero, names a bucket whose live objects have no tree entries, not even
	// outdated ones. Dropping these objects then needs no deletions of entries (see PrepareDrop).
	unlisted replica.Key

	// scan is the scan in progress, or nil.
	scan *objectScan
	// check is the scan begun for the most recent replica.CheckTree request.
	check *objectScan
	// confirmedAt is when a scan last found that the objects match the stored root hashes.
	confirmedAt time.Time
}

// sparseRetry is the delay between two attempts of BecomeSparse. After a disk error, the delay is
// sparseRetryAfterError.
const sparseRetry, sparseRetryAfterError = time.Second, 10 * time.Second

// IsSparse reports whether the trees are sparse, that is, store no entry for most of their keys.
func (t *Trees) IsSparse() bool { return t.sparse != nil }

// Maintain stops the writing of tree entries for the leaves that no anti-entropy session has needed
// lately. Call it before each request.
func (t *Trees) Maintain() {
	sp, v := t.sparse, t.view
	if sp != nil && !v.Now.Before(sp.reviewAt) {
		sp.indexed.keepOnly(sp.needed)
		sp.needed = nil
		sp.reviewAt = v.Now.Add(t.group.config.IndexedFor)
	}
}

// MayBecomeSparse reports whether it is time to call BecomeSparse: the trees still store an entry
// for every key, and any retry delay has passed.
func (t *Trees) MayBecomeSparse() bool {
	return t.sparse == nil && !t.group.config.StaysDense && !t.view.Now.Before(t.denseUntil)
}

// BecomeSparse stops storing an entry for every key, but deletes no entries. If it can't do so yet,
// it has to be called again later. The argument mayLackEntries says whether a data loss may have
// removed entries. The only error is readset.ErrFetching.
func (t *Trees) BecomeSparse(mayLackEntries bool) error {
	if t.group.reading == t {
		t.group.reading = nil
	}
	if !t.MayBecomeSparse() {
		return nil
	}
	switch err := t.becomeSparse(mayLackEntries); {
	case records.IsFetching(err):
		return err
	case err != nil:
		// The next anti-entropy session will hit the error and report it.
		t.denseUntil = t.view.Now.Add(sparseRetryAfterError)
	default:
		t.denseUntil = t.view.Now.Add(sparseRetry)
	}
	return nil
}

func (t *Trees) becomeSparse(mayLackEntries bool) error {
	now := t.view.Now
	hasObjects, err := t.batch.HasObjects()
	if err != nil || (hasObjects && mayLackEntries) {
		// Try later: the root hashes are computed from the entries.
		return err
	}
	if hasObjects && t.hashes == nil {
		// Reading all entries is slow and needs a lot of memory. So the vnodes take turns, with a pause
		// of sparseRetry between them.
		if t.group.reading != nil || now.Before(t.group.denseUntil) {
			return nil
		}
		err := t.ComputeDenseHashes()
		if records.IsFetching(err) {
			t.group.reading = t
			return err
		}
		t.group.denseUntil = now.Add(sparseRetry)
		if err != nil {
			return err
		}
	}
	tr, err := t.ensureHashes()
	if err != nil {
		return err
	}
	t.sparse = &sparseState{roots: roots{isUncounted: hasObjects}}
	for _, r := range tr.roots() {
		t.sparse.roots.of(r.Class).sum = r.Hash
	}
	return nil
}

// isIndexed reports whether every key in the given leaf has an up-to-date tree entry.
func (t *Trees) isIndexed(at leafID) bool {
	return t.sparse == nil || t.sparse.indexed.has(at)
}

// keepsEntries reports whether a write has to store the entry of a live object in the leaf.
func (t *Trees) keepsEntries(at leafID) bool {
	return t.isIndexed(at) || (t.sparse.scan != nil && t.sparse.scan.leaves.has(at))
}

// Invalidate marks the trees' hashes as possibly wrong, without reporting a loss. The vnode then
// refuses anti-entropy sessions until a scan has recomputed the hashes from the objects. Invalidate
// does nothing if the trees store every entry (are dense).
func (t *Trees) Invalidate() {
	sp := t.sparse
	if sp == nil {
		return
	}
	sp.roots.isDoubted = true
	sp.scan = nil
	t.hashes = nil
	sp.indexed = nil
	t.outdateSavedHashes()
	t.TouchRoots()
}

// Discard throws away all entries and hashes after a DataLossError, so that the next scan rebuilds
// them. IsSparse must be true.
func (t *Trees) Discard() {
	// Delete all entries. If a lost record kept its entry, an anti-entropy session would not notice
	// that the record is gone.
	for class := 1; class <= t.view.ClassesStored(); class++ {
		t.batch.DeleteRange(storage.TreeRange(uint32(t.batch.ID), uint8(class), 0, t.leaves()))
	}
	t.sparse.roots = roots{}
	t.SaveCursor(replica.ScanCursor{})
	t.Invalidate()
}

// entriesSearched bounds the entries that PrepareDrop reads.
const entriesSearched = 4096

// PrepareDrop speeds up dropping the bucket of k. If it finds that the bucket has no tree entries,
// later calls of Change don't try to delete any. Each key then costs one deletion in the storage
// engine instead of two.
func (t *Trees) PrepareDrop(k replica.Key) {
	if t.sparse == nil {
		return
	}
	lower, upper := storage.TreeRange(uint32(t.batch.ID), uint8(t.view.Types[k.Type].Class), 0, t.leaves())
	t.batch.Expect(entriesSearched, t.batch.BytesMax)
	read, mayHave := 0, false
	if err := t.scanEntries(lower, upper, func(listed replica.Key, _ uint32, _ uint64) bool {
		read++
		mayHave = read > entriesSearched || bucketOf(listed) == bucketOf(k)
		return !mayHave
	}); err == nil && !mayHave {
		t.sparse.unlisted = bucketOf(k)
	}
}

func bucketOf(k replica.Key) replica.Key { return replica.Key{Type: k.Type, Bucket: k.Bucket} }

// leafID numbers the leaves of all trees of a vnode.
type leafID uint32

func (t *Trees) leafID(class int, leaf uint32) leafID { return leafID(uint32(class)*t.leaves() + leaf) }

// leafSet has a bit for each leaf. The zero value is empty.
type leafSet []uint64

func (s leafSet) has(at leafID) bool { return int(at/64) < len(s) && s[at/64]&(1<<(at%64)) != 0 }

func (s *leafSet) add(at leafID) {
	s.grow(int(at/64) + 1)
	(*s)[at/64] |= 1 << (at % 64)
}

func (s *leafSet) addAll(other leafSet) {
	s.grow(len(other))
	for i, word := range other {
		(*s)[i] |= word
	}
}

func (s *leafSet) keepOnly(other leafSet) {
	*s = (*s)[:min(len(*s), len(other))]
	for i := range *s {
		(*s)[i] &= other[i]
	}
}

func (s *leafSet) grow(words int) {
	*s = append(*s, make(leafSet, max(0, words-len(*s)))...)
}
