package vnode

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// entries returns entries of a hash tree.
func (p *partition) entries(from ring.MemberID, m replica.Entries) error {
	m.Limit = p.batch.Limit(m.Limit)
	p.extendExchange(from)
	if p.sparse == nil {
		return p.listEntries(m)
	}
	if i := slices.IndexFunc(m.Leaves, func(leaf uint32) bool { return leaf >= p.x.leaves() }); i >= 0 {
		return replica.Invalid("leaves", "leaf %d: a partition has %d", m.Leaves[i], p.x.leaves())
	}
	tr, err := p.loadedTrees()
	switch {
	case err != nil:
	case m.Quick:
		err = p.listQuickly(tr, m)
	default:
		if err = p.indexLeaves(tr, m); err == nil {
			err = p.listEntries(m)
		}
	}
	if records.IsCorrupt(err) {
		// An entry is corrupt, or the entries of a leaf don't add up. The scan before the next exchange writes them again.
		p.distrustTrees(true, "hash tree: "+err.Error())
		return p.errDoubted()
	}
	return err
}

// indexLeaves returns nil once all leaves of m are indexed.
func (p *partition) indexLeaves(tr *trees, m replica.Entries) error {
	t := p.sparse
	var lacking leafSet
	for _, leaf := range m.Leaves {
		at := p.x.leafID(m.Class, leaf)
		t.needed.add(at)
		if tr.leaf(m.Class, leaf) == 0 {
			t.indexed.add(at) // an empty leaf lacks no entry
		} else if !p.isIndexed(at) {
			lacking.add(at)
		}
	}
	return p.scanForExchange(func() bool {
		return !slices.ContainsFunc(m.Leaves, func(leaf uint32) bool { return !p.isIndexed(p.x.leafID(m.Class, leaf)) })
	}, lacking)
}

// listEntries answers with all entries of leaves that are indexed.
func (p *partition) listEntries(m replica.Entries) error {
	var answer replica.EntriesAnswer
	for i, leaf := range m.Leaves {
		lower, upper := storage.TreeRange(uint32(p.id), uint8(m.Class), leaf, leaf+1)
		if m.Started && i == 0 {
			lower = storage.Successor(treeKey(p.id, m.Class, leaf, m.After))
		} else if p.sparse != nil {
			if p.trees.leaf(m.Class, leaf) == 0 {
				continue
			}
			if err := p.checkLeaf(m.Class, leaf); err != nil {
				return err
			}
		}
		if err := p.scanEntries(lower, upper, func(k replica.Key, leaf uint32, version uint64) bool {
			if len(answer.Entries) == m.Limit {
				answer.More = true
				return false
			}
			answer.Entries = append(answer.Entries, replica.Entry{Leaf: leaf, Key: k, Version: version})
			return true
		}); err != nil {
			return err
		}
		if answer.More {
			break
		}
	}
	p.answerAfterAll(answer)
	return nil
}

// checkLeaf returns an error that satisfies isCorrupt if the entries of an indexed leaf don't add up to its sum.
func (p *partition) checkLeaf(class int, leaf uint32) error {
	rest := p.trees.leaf(class, leaf)
	err := p.hashEntries(class, replica.LeafRange{From: leaf, To: leaf + 1}, func(_ uint32, hash uint64) { rest ^= hash })
	if err == nil && rest != 0 {
		err = fmt.Errorf("the entries of leaf %d don't add up to its sum: %w", leaf, causal.ErrChecksum)
	}
	return err
}

// examinedPerListed bounds the entries that a quick answer looks at, as a multiple of those that it may have. Each costs
// a read of the reap index, because only the keys in that index are sure to have no outdated entry.
const examinedPerListed = 4

// listQuickly answers a replica.Entries with Quick set. It lists deletions, increments, and the keys that have changed
// during a move. What does not fit stays in the rests.
func (p *partition) listQuickly(tr *trees, m replica.Entries) error {
	answer := replica.EntriesAnswer{Rests: make([]uint64, len(m.Leaves))}
	mayExamine := examinedPerListed * m.Limit
	for i, leaf := range m.Leaves {
		first := len(answer.Entries)
		entries, err := p.firstEntries(m.Class, leaf, mayExamine)
		if err != nil {
			return err
		}
		mayExamine -= len(entries)
		answer.Rests[i] = tr.leaf(m.Class, leaf)
		for _, e := range entries {
			_, hasGrave, err := p.batch.Lookup(records.GraveKey(p.id, e.Key))
			if err != nil {
				return err
			}
			if hasGrave && len(answer.Entries) < m.Limit {
				_, hash := p.x.leafOf(e.Key)
				answer.Entries = append(answer.Entries, e)
				answer.Rests[i] ^= entryHash(hash, e.Version)
			}
		}
		for _, k := range p.sparse.recent.in(p.x.leafID(m.Class, leaf)) {
			isListed := slices.ContainsFunc(answer.Entries[first:], func(e replica.Entry) bool { return e.Key == k })
			if !isListed && len(answer.Entries) < m.Limit {
				answer.Entries = append(answer.Entries, replica.Entry{Leaf: leaf, Key: k})
			}
		}
	}
	p.answerAfterAll(answer)
	return nil
}

// firstEntries returns up to limit entries of a leaf.
func (p *partition) firstEntries(class int, leaf uint32, limit int) (entries []replica.Entry, err error) {
	lower, upper := storage.TreeRange(uint32(p.id), uint8(class), leaf, leaf+1)
	err = p.scanEntries(lower, upper, func(k replica.Key, leaf uint32, version uint64) bool {
		if len(entries) == limit {
			return false
		}
		entries = append(entries, replica.Entry{Leaf: leaf, Key: k, Version: version})
		return true
	})
	return entries, err
}
