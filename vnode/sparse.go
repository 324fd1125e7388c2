package vnode

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
)

// A hash tree *counts* every live object, and those deletions that have an entry (see index). A *dense* tree has an entry
// for each key that it counts. That doubles the records of a put, for a list of keys that is rarely asked for. So once
// Installed.SparseTrees allows it, a vnode's trees become *sparse*:
//
//   - A deletion keeps its entry, because only the entry says whether the deletion counts. So does an exactly-once
//     increment. Owners drop both at different times, and these differences must not cause scans.
//   - Any other object gets an entry only while its leaf is *indexed*. A scan indexes the leaves that an exchange asks for
//     (treescan.go). They stay indexed for a while, and not beyond a restart.
//   - In other leaves, the entry of a live object may be missing or outdated. It is ignored there, and the next scan that
//     indexes the leaf overwrites it. The entry goes with the object's last value, so none outlives its record.
//   - The root of each tree is stored in every batch that changes it (roots.go). Each scan is held against the roots,
//     which is how lost records are found.

// sparseTrees is what a vnode with sparse trees keeps besides their sums.
type sparseTrees struct {
	// Invariant: unless they are doubted, the roots are those of the counted keys, the open batch included.
	roots roots
	// isMarked says that the disk has recordSparse. Until then, the trees on disk are still dense.
	isMarked bool
	// isUnsaved says that the open batch changes the roots, and does not have their record yet.
	isUnsaved bool

	// Invariant: an indexed leaf has the entries that it would have in a dense tree.
	indexed      leafSet
	isAllIndexed bool
	// needed has the leaves that exchanges have asked for. At reviewAt, only they stay indexed.
	needed   leafSet
	reviewAt time.Time

	// unlisted is zero, or a bucket none of whose live objects has an entry, not even an outdated one.
	unlisted replica.Key

	// scan is the scan under way, or nil. Check is the scan that the last replica.CheckTree began.
	scan, check *treeScan
	// confirmedAt is when a scan last agreed with the roots.
	confirmedAt time.Time
	// recent is nil unless the vnode's slot moves away.
	recent *recentKeys
}

// denseRetry is the pause between two attempts to make a vnode's trees sparse.
const denseRetry = time.Second

// tendTrees does what is due for the trees before the vnode handles a request.
func (p *partition) tendTrees() {
	t, x := p.sparse, p.x
	if t == nil {
		if x.view.SparseTrees && !x.view.Now.Before(p.denseUntil) {
			p.becomeSparse()
		}
		return
	}
	if !x.view.SparseTrees {
		p.queueForDense()
	} else if !x.view.Now.Before(t.reviewAt) {
		t.indexed.keepOnly(t.needed)
		t.isAllIndexed, t.needed, t.reviewAt = false, nil, x.view.Now.Add(x.config.IndexedFor)
	}
	if t.recent != nil && x.view.Moves[p.id].From != x.view.Self {
		t.recent = nil
	}
}

// becomeSparse makes dense trees sparse, or leaves that to a later request. The entries stay where they are.
func (p *partition) becomeSparse() {
	p.denseUntil = p.view.Now.Add(denseRetry)
	hasObjects, err := p.batch.HasObjects()
	if err != nil || hasObjects && p.incomplete {
		return // after a loss, the entries may not be rebuilt yet
	}
	if hasObjects && p.trees == nil {
		// Adding up the entries holds up the executor, so its vnodes take turns.
		if p.view.Now.Before(p.x.denseUntil) {
			return
		}
		p.x.denseUntil = p.denseUntil
	}
	tr, err := p.loadedTrees()
	if err != nil {
		p.denseUntil = p.view.Now.Add(diskRetryAfter) // the next exchange reports the error
		return
	}
	p.sparse = &sparseTrees{roots: roots{isUncounted: hasObjects}}
	for _, r := range tr.roots() {
		p.sparse.roots.of(r.Class).sum = r.Sum
	}
}

// isIndexed reports whether the entries of a leaf are complete.
func (p *partition) isIndexed(at leafID) bool {
	return p.sparse == nil || p.sparse.isAllIndexed || p.sparse.indexed.has(at)
}

// keepsEntries reports whether the live objects of a leaf get entries.
func (p *partition) keepsEntries(at leafID) bool {
	return p.isIndexed(at) || p.sparse.scan != nil && p.sparse.scan.indexes(at)
}

// doubtTrees notes that the sums of sparse trees may be wrong, although no record was lost. The vnode takes part in no
// exchange until a scan has counted its objects again.
func (p *partition) doubtTrees() {
	t := p.sparse
	if t == nil {
		return
	}
	t.roots.isDoubted, t.scan, p.trees = true, nil, nil
	t.indexed, t.isAllIndexed = nil, false
	p.outdateSavedTrees()
	p.rootsChanged()
}

// distrustTrees is called when sparse trees contradict the store. The vnode can't tell which keys are affected, so it
// forgets what it has seen, and builds the trees anew. MayLackVotes says that records of strict keys may be gone.
func (p *partition) distrustTrees(mayLackVotes bool, detail string) {
	p.notice(NoticeReadFailed, detail)
	p.loseData()
	if mayLackVotes && (p.strictOwners() > 1 || p.isSoleOwnerOfAny()) {
		p.becomeIncomplete()
	}
	p.x.cache.Clear() // it would hide from an exchange that a record is gone
	// The entry of a lost record would hide that too. The next scan gives the deletions their entries again.
	for class := 1; class <= p.view.ClassesStored(); class++ {
		p.batch.DeleteRange(storage.TreeRange(uint32(p.id), uint8(class), 0, p.x.leaves()))
	}
	p.sparse.roots = roots{}
	p.doubtTrees()
}

// leafID numbers the leaves of all classes of a vnode.
type leafID uint32

func (x *Executor) leafID(class int, leaf uint32) leafID {
	return leafID(uint32(class)*x.leaves() + leaf)
}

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
