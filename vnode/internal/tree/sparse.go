package tree

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// With a tree entry, a put writes two records instead of one. Yet only an exchange that has found a difference reads the
// entries. So a vnode makes its trees sparse, leaving most entries out, once the agreed state allows it. The rules are:
//
//   - A deletion keeps its entry, because only the entry says whether the deletion counts. An exactly-once increment keeps
//     its entry too. Owners remove both kinds of key at different times, and these differences must not cause scans.
//   - Any other object gets an entry only while its leaf is *indexed*. A scan indexes the leaves that an exchange asks for
//     (scan.go). They stay indexed for a while, but not beyond a restart.
//   - In a leaf that is not indexed, the entry of a live object may be missing or outdated. The next scan that indexes the
//     leaf overwrites it. The entry is deleted with the object's last value, so no entry outlives its record.
//   - The root of each tree is stored in every batch that changes it (roots.go). Each scan compares its result with the
//     roots, and so finds out whether records were lost.

// sparse is the extra state of sparse trees, which store no entry for most of their keys.
type sparse struct {
	// Invariant: unless roots.isDoubted is set, roots matches the keys in the trees, including the changes in the open batch.
	roots roots
	// isMarked says that sparseRecord is stored. Until then, the trees on disk are still dense.
	isMarked bool
	// isUnsaved says that the roots have changed, and SaveRoots has not yet written them into the open batch.
	isUnsaved bool

	// indexed has the leaves whose entries are complete. Invariant: such a leaf has the same entries as in a dense tree.
	indexed      leafSet
	isAllIndexed bool
	// needed has the leaves that exchanges have asked for. At the time reviewAt, all other leaves stop being indexed.
	needed   leafSet
	reviewAt time.Time

	// unlisted, if not zero, is a bucket in which no live object has an entry, not even an outdated one.
	unlisted replica.Key

	// scan is the scan under way, or nil.
	scan *scan
	// check is the scan that the last replica.CheckTree began.
	check *scan
	// confirmedAt is when a scan last agreed with the roots.
	confirmedAt time.Time
	// recent is nil unless the vnode's slot is moving to another member.
	recent *recentKeys
}

// sparseRetry is the pause between two attempts to make a vnode's trees sparse. After an error of the disk, the pause is
// sparseRetryAfterError.
const sparseRetry, sparseRetryAfterError = time.Second, 10 * time.Second

// IsSparse reports whether the trees are sparse.
func (t *Trees) IsSparse() bool { return t.sparse != nil }

// Tend does the periodic work for the trees: it makes them sparse if that is allowed, and stops indexing the leaves that
// no exchange needs. Call it before each request. IsIncomplete says whether the vnode lacks data.
func (t *Trees) Tend(isIncomplete bool) {
	sp, v := t.sparse, t.view
	if sp == nil {
		if v.SparseTrees && !v.Now.Before(t.denseUntil) {
			t.becomeSparse(isIncomplete)
		}
		return
	}
	if v.SparseTrees && !v.Now.Before(sp.reviewAt) {
		sp.indexed.keepOnly(sp.needed)
		sp.isAllIndexed, sp.needed, sp.reviewAt = false, nil, v.Now.Add(t.group.config.IndexedFor)
	}
	if sp.recent != nil && v.Moves[t.batch.ID].From != v.Self {
		sp.recent = nil
	}
}

// becomeSparse makes dense trees sparse, or leaves that to a later request. The entries stay where they are.
func (t *Trees) becomeSparse(isIncomplete bool) {
	now := t.view.Now
	t.denseUntil = now.Add(sparseRetry)
	hasObjects, err := t.batch.HasObjects()
	if err != nil || hasObjects && isIncomplete {
		return // after a loss of data, the entries may not be rebuilt yet
	}
	if hasObjects && t.sums == nil {
		// Computing the sums from all entries blocks the executor, so only one of its vnodes may do so per sparseRetry.
		if now.Before(t.group.denseUntil) {
			return
		}
		t.group.denseUntil = t.denseUntil
	}
	tr, err := t.leafSums()
	if err != nil {
		t.denseUntil = now.Add(sparseRetryAfterError) // the next exchange reports the error
		return
	}
	t.sparse = &sparse{roots: roots{isUncounted: hasObjects}}
	for _, r := range tr.roots() {
		t.sparse.roots.of(r.Class).sum = r.Sum
	}
}

// MakeDense writes the missing entries for one page of objects. Once all objects have their entries, it marks the trees as
// dense and reports true. Call it only while the agreed state does not allow sparse trees.
func (t *Trees) MakeDense() (isDone bool, _ error) {
	sp := t.sparse
	if sp == nil {
		return true, nil
	}
	if !sp.isAllIndexed {
		if sp.scan == nil {
			t.beginScan(nil)
		}
		if err := t.scanPage(); err != nil || !sp.isAllIndexed {
			return false, err
		}
	}
	t.removeRoots()
	t.outdateSavedSums() // the next start could not verify the saved sums without the stored roots
	t.sparse = nil
	return true, nil
}

// isIndexed reports whether the entries of a leaf are complete.
func (t *Trees) isIndexed(at leafID) bool {
	return t.sparse == nil || t.sparse.isAllIndexed || t.sparse.indexed.has(at)
}

// keepsEntries reports whether a write has to store the entry of a live object in the leaf.
func (t *Trees) keepsEntries(at leafID) bool {
	return t.isIndexed(at) || t.sparse.scan != nil && t.sparse.scan.indexes(at)
}

// Doubt marks the sums of sparse trees as possibly wrong, although no record was lost. The vnode then takes part in no
// exchange until a scan has counted its objects again. Doubt does nothing to dense trees.
func (t *Trees) Doubt() {
	sp := t.sparse
	if sp == nil {
		return
	}
	sp.roots.isDoubted, sp.scan, t.sums = true, nil, nil
	sp.indexed, sp.isAllIndexed = nil, false
	t.outdateSavedSums()
	t.TouchRoots()
}

// Discard throws away the entries, sums and roots of sparse trees after a Loss. The next scan builds the trees anew.
func (t *Trees) Discard() {
	// Delete all entries. If a lost record kept its entry, an exchange would not notice that the record is gone.
	for class := 1; class <= t.view.ClassesStored(); class++ {
		t.batch.DeleteRange(storage.TreeRange(uint32(t.batch.ID), uint8(class), 0, t.leaves()))
	}
	t.sparse.roots = roots{}
	t.Doubt()
}

// entriesSearched bounds the entries that PrepareDrop reads.
const entriesSearched = 4096

// PrepareDrop checks whether any key in the bucket of k has a tree entry. If none has, Change skips deleting entries for
// that bucket. Dropping the bucket then takes one deletion per key instead of two.
func (t *Trees) PrepareDrop(k replica.Key) {
	if t.sparse == nil {
		return
	}
	lower, upper := storage.TreeRange(uint32(t.batch.ID), uint8(t.view.Types[k.Type].Class), 0, t.leaves())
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
