package tree

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Entries returns the tree entries that an anti-entropy session asks for. If the entries must first
// be built by a scan of the objects, Entries returns an error that tells the requester to ask
// again.
func (t *Trees) Entries(m replica.Entries) (answer replica.EntriesAnswer, _ error) {
	m.Limit = t.batch.Limit(m.Limit)
	if t.sparse == nil {
		return t.listEntries(m)
	}
	if i := slices.IndexFunc(m.Leaves, func(leaf uint32) bool { return leaf >= t.leaves() }); i >= 0 {
		return answer, replica.Invalid("leaves", "leaf %d is out of range: a partition has %d leaves",
			m.Leaves[i], t.leaves())
	}
	tr, err := t.ensureHashes()
	switch {
	case err != nil:
	case m.Quick:
		answer, err = t.listQuickly(tr, m)
	default:
		if err = t.indexLeaves(tr, m); err == nil {
			answer, err = t.listEntries(m)
		}
	}
	if records.IsCorrupt(err) {
		// An entry is corrupt, or a leaf's entries don't match its hash. A scan will rebuild the
		// tree before the next anti-entropy session.
		err = &DataLossError{Detail: "Merkle tree: " + err.Error(), MayLackVotes: true, Refusal: t.errDoubted()}
	}
	return answer, err
}

// indexLeaves scans one more page of objects to write the missing entries of m.Leaves. It returns
// nil once none is missing.
func (t *Trees) indexLeaves(tr *leafHashes, m replica.Entries) error {
	sp := t.sparse
	var lacking leafSet
	for _, leaf := range m.Leaves {
		at := t.leafID(m.Class, leaf)
		sp.needed.add(at)
		if tr.leaf(m.Class, leaf) == 0 {
			sp.indexed.add(at) // an empty leaf needs no entries, so it needs no scan
		} else if !t.isIndexed(at) {
			lacking.add(at)
		}
	}
	return t.scanForSession(func() bool {
		return !slices.ContainsFunc(m.Leaves, func(leaf uint32) bool { return !t.isIndexed(t.leafID(m.Class, leaf)) })
	}, lacking)
}

// listEntries returns the stored entries of m.Leaves. The caller must ensure that these leaves lack no entry.
func (t *Trees) listEntries(m replica.Entries) (answer replica.EntriesAnswer, _ error) {
	if err := t.awaitLeaves(m, m.Limit); err != nil {
		return answer, err
	}
	for i, leaf := range m.Leaves {
		lower, upper := t.requestedRange(m, i)
		isResumed := m.Started && i == 0
		if t.sparse != nil && !isResumed {
			if t.hashes.leaf(m.Class, leaf) == 0 {
				continue
			}
			if err := t.checkLeaf(m.Class, leaf); err != nil {
				return answer, err
			}
		}
		if err := t.scanEntries(lower, upper, func(k replica.Key, leaf uint32, version uint64) bool {
			if len(answer.Entries) == m.Limit {
				answer.More = true
				return false
			}
			answer.Entries = append(answer.Entries, replica.Entry{Leaf: leaf, Key: k, Version: version})
			return true
		}); err != nil {
			return answer, err
		}
		if answer.More {
			break
		}
	}
	return answer, nil
}

// requestedRange returns the storage keys of the entries that m asks for in the leaf m.Leaves[i].
func (t *Trees) requestedRange(m replica.Entries, i int) (lower, upper []byte) {
	leaf := m.Leaves[i]
	lower, upper = storage.TreeRange(uint32(t.batch.ID), uint8(m.Class), leaf, leaf+1)
	if m.Started && i == 0 {
		lower = storage.Successor(t.appendKey(nil, m.Class, leaf, m.After))
	}
	return lower, upper
}

// awaitLeaves prefetches the entries of m.Leaves, in order, until more than limit entries are in
// memory. The number of leaves needed is not known in advance, so each round of fetches doubles it.
func (t *Trees) awaitLeaves(m replica.Entries, limit int) error {
	const leavesMin = 16
	fetched, missed := 0, 0
	for i := range m.Leaves {
		if !t.batch.Reads.MayFetch() || limit < 0 || missed == max(leavesMin, fetched) {
			break
		}
		lower, upper := t.requestedRange(m, i)
		err := t.batch.Scan(lower, upper, func(_, _ []byte) bool {
			limit--
			return limit >= 0
		})
		if records.IsFetching(err) {
			missed++
		} else {
			fetched++
		}
	}
	return t.batch.Reads.Check()
}

// checkLeaf returns a corruption error (records.IsCorrupt) if a leaf's entries don't XOR to the leaf's hash.
func (t *Trees) checkLeaf(class int, leaf uint32) error {
	rest := t.hashes.leaf(class, leaf)
	err := t.hashEntries(class, replica.LeafRange{From: leaf, To: leaf + 1}, func(_ uint32, hash uint64) {
		rest ^= hash
	})
	if err == nil && rest != 0 {
		err = fmt.Errorf("checking Merkle tree leaf %d: its entries don't match its hash: %w", leaf, causal.ErrChecksum)
	}
	return err
}

// examinedPerListed is how many tree entries listQuickly may examine for each entry that its answer
// may hold. Examining one costs a disk lookup, to check that its key is deleted or is an
// exactly-once increment. The tree entries of all other keys may be outdated, and are skipped.
const examinedPerListed = 4

// listQuickly lists those keys in m.Leaves that can be found without scanning the objects:
// tombstones, exactly-once increments, and m.Keys. For each leaf, answer.Rests holds the combined
// hash of all other keys.
func (t *Trees) listQuickly(tr *leafHashes, m replica.Entries) (replica.EntriesAnswer, error) {
	answer := replica.EntriesAnswer{Rests: make([]uint64, len(m.Leaves))}
	isListed := make(map[replica.Key]bool)
	list := func(i int, e replica.Entry) {
		_, hash := t.leafOf(e.Key)
		isListed[e.Key] = true
		answer.Entries = append(answer.Entries, e)
		answer.Rests[i] ^= entryHash(hash, e.Version)
	}
	mayExamine := examinedPerListed * m.Limit
	if err := t.awaitLeaves(m, mayExamine); err != nil {
		return answer, err
	}
	for i, leaf := range m.Leaves {
		entries, err := t.firstEntries(m.Class, leaf, mayExamine)
		if err != nil {
			return answer, err
		}
		mayExamine -= len(entries)
		answer.Rests[i] = tr.leaf(m.Class, leaf)
		for _, e := range entries {
			_, hasGrave, err := t.batch.Lookup(records.GraveKey(t.batch.ID, e.Key))
			if err != nil && !records.IsFetching(err) {
				return answer, err
			}
			if hasGrave && len(answer.Entries) < m.Limit {
				list(i, e)
			}
		}
	}
	for _, k := range m.Keys {
		leaf := t.Leaf(k)
		i := slices.Index(m.Leaves, leaf)
		if i < 0 || isListed[k] || t.view.Types[k.Type].Class != m.Class {
			continue
		}
		e, err := t.lookUp(m.Class, k)
		if err != nil && !records.IsFetching(err) {
			return answer, err
		}
		if e.Counts {
			list(i, replica.Entry{Leaf: leaf, Key: k, Version: e.Version})
		}
	}
	return answer, t.batch.Reads.Check()
}

// lookUp derives the Entry of a key from its record. For a corrupt record it returns the zero
// Entry, so the key is not listed and stays in the combined hash of the unlisted keys
// (EntriesAnswer.Rests).
func (t *Trees) lookUp(class int, k replica.Key) (Entry, error) {
	s, err := t.batch.Load(k)
	if records.IsCorrupt(err) {
		return Entry{}, nil
	}
	if err != nil {
		return Entry{}, err
	}
	return t.Counted(class, k, s.Object)
}

// firstEntries returns up to limit entries of a leaf.
func (t *Trees) firstEntries(class int, leaf uint32, limit int) (entries []replica.Entry, err error) {
	if limit == 0 {
		return nil, nil
	}
	lower, upper := storage.TreeRange(uint32(t.batch.ID), uint8(class), leaf, leaf+1)
	err = t.scanEntries(lower, upper, func(k replica.Key, leaf uint32, version uint64) bool {
		if len(entries) == limit {
			return false
		}
		entries = append(entries, replica.Entry{Leaf: leaf, Key: k, Version: version})
		return true
	})
	return entries, err
}
