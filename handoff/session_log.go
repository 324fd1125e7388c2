package handoff

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
)

// This file finds differing keys without a scan, by searching both sides' logs of changed keys,
// newest first. A logged key is a *guess* if it falls in an *unexplained* Merkle tree leaf, one
// whose differing keys are not yet known. Both sides list the guesses, and hash the leaf's other
// keys. Once those hashes match, the leaf is explained. So the search ends at the oldest missed
// write, and needs no record of an owner's progress.

const (
	// keptPerLeaf and keptMax limit how many still-differing keys a keyLogSearch remembers, per Merkle
	// tree leaf and in total. A leaf that exceeds them can't be resolved from the logs of changed keys.
	keptPerLeaf = 16
	keptMax     = 1 << 15
	// loggedKeyBytes is the throttle's charge for reading one entry of a vnode's log of changed keys.
	loggedKeyBytes = 64
	// guessBytes is the throttle's charge for looking up the recently changed keys of one Merkle tree
	// leaf. It equals one storage block.
	guessBytes = 4 << 10
)

// keyLogSearch is the state of a search through both sides' logs of changed keys, for the differences
// in one Merkle tree.
type keyLogSearch struct {
	known  [2]replica.LogRange
	isDone [2]bool // the oldest entry was read
	// lastPages counts the pages read after both logs were exhausted. Such pages only hold keys written
	// during the search.
	lastPages int
	// unchargedBytes is the number of bytes that were read but not yet charged to the throttle.
	unchargedBytes int
	// isFutile is true if searching the logs can't help. The search relies on each side listing a few
	// keys of a leaf and hashing the others. A side whose Merkle tree stores an entry for every key (a
	// dense tree) lists the whole leaf instead, and would do so again for each log page.
	isFutile bool

	// guesses holds the keys from the latest log pages that fall in a differing Merkle tree leaf, by
	// leaf. queue holds the leaves for which the two sides have not yet been asked about these keys.
	guesses map[uint32][]replica.Key
	queue   []uint32
	// kept holds, by Merkle tree leaf, keys that are known to still differ, for example because a
	// former owner receives no repairs. Every later request for the leaf names these keys. That keeps
	// them out of the hash of the leaf's remaining keys, which could otherwise never match.
	kept      map[uint32][]replica.Key
	keptCount int
}

// hasKeyLogs reports whether both sides support key log searches and ordered scans. A vnode
// whose trees are still dense supports neither.
func (x *Session) hasKeyLogs() bool { return x.sides[0].hasKeyLog && x.sides[1].hasKeyLog }

// searchesLogs reports whether the next page of the key logs should be read.
func (x *Session) searchesLogs() bool {
	return x.hasKeyLogs() && !x.search.isFutile && !x.search.isOver()
}

// isOver reports whether reading further log pages is unlikely to reveal any more differing keys.
func (s *keyLogSearch) isOver() bool {
	return s.lastPages > listingsMax || (s.lastPages > 0 && len(s.guesses) == 0)
}

// askLogs requests the next page of each side's log of changed keys.
func (x *Session) askLogs(fx *Effects) {
	s := &x.search
	s.guesses = make(map[uint32][]replica.Key)
	for i := range x.sides {
		x.askPaced(i, replica.ChangedKeys{Class: x.classes[0], Known: s.known[i]},
			s.unchargedBytes, fx, func(m replica.Message) bool {
				a, ok := m.(replica.ChangedKeysAnswer)
				x.takeLogPage(i, a)
				return ok
			})
		s.unchargedBytes = 0
	}
}

func (x *Session) takeLogPage(i int, a replica.ChangedKeysAnswer) {
	s := &x.search
	s.known[i] = a.Known
	s.isDone[i] = a.Done
	s.unchargedBytes += loggedKeyBytes * len(a.Entries)
	for _, e := range a.Entries {
		x.progress.Read += entryBytes(e)
		if x.unexplained[e.Leaf] {
			s.guesses[e.Leaf] = append(s.guesses[e.Leaf], e.Key)
		}
	}
	if x.waiting > 0 {
		return
	}
	s.queue = slices.Sorted(maps.Keys(s.guesses))
	s.unchargedBytes += guessBytes * len(s.queue)
	if s.isDone[0] && s.isDone[1] {
		s.lastPages++
	}
}

// nextChunk removes a batch of leaves from s.queue, and returns it with the keys to look up in each
// leaf.
func (s *keyLogSearch) nextChunk() leafChunk {
	c := leafChunk{isQuick: true, guesses: make(map[uint32][]replica.Key)}
	for count := 0; len(s.queue) > 0 && len(c.leaves) < leavesAtOnce && count < keysAtOnce; s.queue = s.queue[1:] {
		leaf := s.queue[0]
		keys := slices.Concat(s.guesses[leaf], s.kept[leaf])
		slices.SortFunc(keys, replica.Key.Compare)
		keys = slices.Compact(keys)
		c.leaves = append(c.leaves, leaf)
		c.guesses[leaf] = keys
		count += len(keys)
		s.keptCount -= len(s.kept[leaf])
		delete(s.kept, leaf)
	}
	return c
}

// keep remembers a key that still differs, unless a limit is reached.
func (s *keyLogSearch) keep(e replica.Entry) {
	if s.kept == nil {
		s.kept = make(map[uint32][]replica.Key)
	}
	if len(s.kept[e.Leaf]) < keptPerLeaf && s.keptCount < keptMax {
		s.kept[e.Leaf] = append(s.kept[e.Leaf], e.Key)
		s.keptCount++
	}
}
