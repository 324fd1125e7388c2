package handoff

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

// This file has the steps in which a Session descends the Merkle trees to find the keys that
// differ.
//
// The leaves that differ first get a *quick* listing: each side lists the keys that it can find
// without a scan, and returns a hash of the leaf's other keys, called its *rest*. Where the two
// rests are equal, only the listed keys can differ. That resolves a leaf that differed in its
// tombstones, or because of a write in flight. The other leaves are *unexplained*.

const (
	// listingsMax is how many times the keys of a differing Merkle tree leaf are listed without a scan
	// (replica.Entries.Quick) while concurrent writes keep changing the leaf.
	listingsMax = 4
	// indexedLeavesMax is the maximum number of Merkle tree leaves that one request asks a vnode to
	// index.
	indexedLeavesMax = 1 << 14
)

// beginClasses lists the Merkle trees to compare: those that both sides store, and that differ.
// There is one tree per class, the keys with the same replication factor. For a former owner, every
// non-empty tree counts, because it may still have keys from a replica slot that it owned earlier.
func (x *Session) beginClasses() {
	if x.hasGivenAll() {
		return
	}
	classes := x.config.classes()
	for class := 1; class <= classes.Count(); class++ {
		selfHolds := classes.Holds(x.config.SelfSlot, class) || (x.config.Former && x.sides[0].roots[class] != 0)
		if !selfHolds || !classes.Holds(x.config.PeerSlot, class) {
			continue
		}
		if x.config.BucketType != "" && class != x.config.Class {
			continue
		}
		if x.sides[0].roots[class] != x.sides[1].roots[class] {
			x.classes = append(x.classes, class)
		}
	}
}

func (x *Session) nextClass() {
	x.classes = x.classes[1:]
	x.scan = orderedScan{}
	x.beginDescent()
}

// beginDescent starts comparing the current pair of Merkle trees from their roots.
func (x *Session) beginDescent() {
	x.stage = descending
	x.ranges = []replica.LeafRange{{To: x.config.Leaves}}
	x.unexplained = make(map[uint32]bool)
	x.search = keyLogSearch{}
}

// endDescent decides what follows once all leaves that differ are known.
func (x *Session) endDescent(now time.Time) {
	x.stage = comparing
	x.expected = x.progress.Done + len(x.leaves)
	switch {
	case len(x.leaves) == 0:
	case x.skipsLogs():
		x.expected = max(x.expected, x.progress.Done+x.lostKeys())
		for _, leaf := range x.leaves {
			x.unexplained[leaf] = true
		}
		x.leaves = nil
		x.beginScan()
	default:
		x.stage = pausing
		x.recheckAt = now.Add(x.config.SecondLook)
	}
}

// descend compares the hashes in the current pair of Merkle trees, level by level, until it has
// found all differing leaves.
func (x *Session) descend(now time.Time, fx *Effects) bool {
	if len(x.classes) == 0 {
		if x.hasDescended && x.mayAdopt() {
			x.confirm(fx)
		} else {
			x.adopt(fx)
		}
		return true
	}
	x.hasDescended = true
	if len(x.ranges) == 0 {
		x.endDescent(now)
		return true
	}
	n := min(len(x.ranges), rangesAtOnce)
	asked := x.ranges[:n:n]
	x.ranges = x.ranges[n:]
	for i := range x.sides {
		x.ask(i, replica.Hashes{Class: x.classes[0], Ranges: asked}, fx, func(m replica.Message) bool {
			a, ok := m.(replica.HashesAnswer)
			if !ok {
				return false
			}
			x.progress.Read += int64(8 * len(a.Hashes))
			x.sides[i].hashes = a.Hashes
			if x.waiting == 0 && x.err == nil {
				return x.compareHashes(asked)
			}
			return true
		})
	}
	return true
}

// compareHashes compares the Merkle tree hashes of the two sides for the ranges that were asked for.
// It records the leaves that differ, and the ranges that have to be looked at in more detail.
func (x *Session) compareHashes(asked []replica.LeafRange) bool {
	i := 0
	for _, r := range asked {
		for from := r.From; from < r.To; from += r.Part() {
			if i >= len(x.sides[0].hashes) || i >= len(x.sides[1].hashes) {
				x.err = replica.Errorf(replica.KindInternal,
					"partition %d: comparing Merkle trees: too few hashes (%d and %d) for ranges %v",
					x.config.Partition, len(x.sides[0].hashes), len(x.sides[1].hashes), asked)
				return true
			}
			part := replica.LeafRange{From: from, To: min(r.To, from+r.Part())}
			if x.sides[0].hashes[i] != x.sides[1].hashes[i] {
				if part.To-part.From == 1 {
					x.leaves = append(x.leaves, part.From)
				} else {
					x.ranges = append(x.ranges, part)
				}
			}
			i++
		}
	}
	return true
}

// indexLeaves asks both sides to index the keys of many differing leaves in a single scan.
// Otherwise each small batch of leaves would need its own scan.
func (x *Session) indexLeaves(fx *Effects) {
	leaves := slices.Sorted(maps.Keys(x.unexplained))
	x.indexed = leaves[:min(len(leaves), indexedLeavesMax)]
	for _, leaf := range x.indexed {
		delete(x.unexplained, leaf)
	}
	ask := replica.Entries{Class: x.classes[0], Leaves: x.indexed, Limit: 1}
	for i := range x.sides {
		x.ask(i, ask, fx, func(m replica.Message) bool {
			_, ok := m.(replica.EntriesAnswer)
			return ok
		})
	}
}

// askEntries asks both sides for the entries of the current batch of leaves (x.chunk), to find the
// keys that differ.
func (x *Session) askEntries(fx *Effects) {
	c := &x.chunk
	c.listings++
	c.lastRests = c.rests
	c.rests = make(map[uint32][2]uint64)
	ask := replica.Entries{Class: x.classes[0], Leaves: c.leaves, Quick: c.isQuick}
	for _, leaf := range c.leaves {
		ask.Keys = append(ask.Keys, c.guesses[leaf]...)
		delete(x.unexplained, leaf) // compareRests adds it back if its unlisted keys differ
	}
	for i := range x.sides {
		x.askEntriesOf(i, ask, fx)
	}
	c.leaves = nil
}

func (x *Session) askEntriesOf(i int, ask replica.Entries, fx *Effects) {
	x.waiting++
	x.calls.sendRetrying(fx, replica.Send{To: x.sides[i].id, Message: ask}, func(
		_ time.Time, m replica.Message, fx *Effects,
	) {
		x.waiting--
		a, ok := m.(replica.EntriesAnswer)
		hasInvalidRests := len(a.Rests) > 0 && (!ask.Quick || a.More || len(a.Rests) != len(ask.Leaves))
		if !ok || hasInvalidRests {
			x.fail(answerError(m), fx)
			return
		}
		if ask.Quick && len(a.Rests) == 0 {
			x.search.isFutile = true
		}
		c := &x.chunk
		for j, rest := range a.Rests { // Rests is empty if all keys were listed
			rests := c.rests[ask.Leaves[j]]
			rests[i] = rest
			c.rests[ask.Leaves[j]] = rests
		}
		x.progress.Read += int64(8 * len(a.Rests))
		c.entries[i] = append(c.entries[i], a.Entries...)
		for _, e := range a.Entries {
			x.progress.Read += entryBytes(e)
		}
		if a.More && len(a.Entries) > 0 {
			last := a.Entries[len(a.Entries)-1]
			rest := ask.Leaves[slices.Index(ask.Leaves, last.Leaf):]
			x.askEntriesOf(i, replica.Entries{Class: ask.Class, Leaves: rest, Started: true, After: last.Key}, fx)
			return
		}
		if x.waiting == 0 {
			x.compareRests()
			x.compareEntries()
		}
	})
}

// compareRests compares the two sides' hashes of the keys that they did not list, for each Merkle
// tree leaf. A mismatch may be due to concurrent writes. So if the hashes have changed since the
// last listing, the leaf is listed again after its listed keys have been sent, up to listingsMax
// times in all.
func (x *Session) compareRests() {
	c := &x.chunk
	for _, leaf := range slices.Sorted(maps.Keys(c.rests)) {
		rests := c.rests[leaf]
		switch isChanging := rests != c.lastRests[leaf]; {
		case rests[0] == rests[1]:
		case isChanging && c.listings < listingsMax:
			c.leaves = append(c.leaves, leaf)
		case x.config.Rehearsal && x.keepsChanging(isChanging):
			x.hasSkipped = true
		default:
			x.unexplained[leaf] = true
		}
	}
}

// keepsChanging reports whether a leaf that still differs is written too often for the differing
// keys to be found.
func (x *Session) keepsChanging(areRestsChanging bool) bool {
	if x.hasKeyLogs() {
		return x.search.isOver() // even the newest log page contains a write to this leaf
	}
	return areRestsChanging
}

// compareEntries records the listed keys that differ.
func (x *Session) compareEntries() {
	c := &x.chunk
	c.unproven = make(map[replica.Key]bool)
	c.unlisted = make(map[replica.Key]differingEntry)
	for _, d := range differ(c.entries) {
		c.keys = append(c.keys, d.Key)
		if c.isQuick && d.missingAt != neither {
			c.unlisted[d.Key] = d
		}
		rests := c.rests[d.Leaf]
		c.unproven[d.Key] = rests[0] != rests[1]
		if c.guesses != nil && x.unexplained[d.Leaf] {
			x.search.keep(d.Entry)
		}
	}
	c.entries = [2][]replica.Entry{}
}

// differingEntry is a key that only one side has listed, or whose versions differ.
type differingEntry struct {
	replica.Entry
	missingAt int // the side that has not listed the key, or neither
}

const neither = -1

// differ sorts the entries of both sides, and returns those that differ, in the order of their keys.
func differ(entries [2][]replica.Entry) (found []differingEntry) {
	byKey := func(x, y replica.Entry) int { return x.Key.Compare(y.Key) }
	a, b := entries[0], entries[1]
	slices.SortFunc(a, byKey)
	slices.SortFunc(b, byKey)
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0, len(a) > 0 && byKey(a[0], b[0]) < 0:
			found = append(found, differingEntry{a[0], 1})
			a = a[1:]
		case len(a) == 0 || a[0].Key != b[0].Key:
			found = append(found, differingEntry{b[0], 0})
			b = b[1:]
		default:
			if a[0].Version != b[0].Version {
				found = append(found, differingEntry{a[0], neither})
			}
			a, b = a[1:], b[1:]
		}
	}
	return found
}
