package scan

import (
	"container/heap"
	"slices"

	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/replica"
)

// nearestEntries keeps those of the added entries that come first in a scan, as far as they fit into a page.
//
// Invariant: it has every added entry that the field through covers.
type nearestEntries struct {
	scanpage.Order
	entries []replica.ScanEntry // a heap, with the farthest entry on top
	through string              // as in replica.MemberPage
	// namesLeft and bytesLeft are the page's remaining space. Tombstones take only bytes.
	namesLeft, bytesLeft int
}

// entryBytes is the memory of a replica.ScanEntry without its name and object.
const entryBytes = 56

func (n *nearestEntries) covers(name string) bool { return n.Covers(n.through, name) }

// endAt makes the page end at the given name, or before.
func (n *nearestEntries) endAt(name string) { n.through = n.Nearer(n.through, name) }

func (n *nearestEntries) add(e replica.ScanEntry) {
	heap.Push(n, e)
	for (n.namesLeft < 0 || n.bytesLeft < 0) && len(n.entries) > 1 {
		heap.Pop(n)
		n.endAt(n.entries[0].Name)
	}
}

// page returns the entries in order. No more may be added.
func (n *nearestEntries) page() replica.MemberPage {
	entries := slices.DeleteFunc(n.entries, func(e replica.ScanEntry) bool { return !n.covers(e.Name) })
	slices.SortFunc(entries, func(a, b replica.ScanEntry) int { return n.Compare(a.Name, b.Name) })
	return replica.MemberPage{Entries: entries, Through: n.through}
}

// count takes the space of e from the page if sign is 1, and gives it back if sign is -1.
func (n *nearestEntries) count(e replica.ScanEntry, sign int) {
	n.bytesLeft -= sign * (entryBytes + len(e.Name) + len(e.Object))
	if e.State != replica.ScanGone {
		n.namesLeft -= sign
	}
}

// The following methods implement heap.Interface.

func (n *nearestEntries) Len() int { return len(n.entries) }

func (n *nearestEntries) Less(i, j int) bool {
	return n.Compare(n.entries[i].Name, n.entries[j].Name) > 0
}

func (n *nearestEntries) Swap(i, j int) { n.entries[i], n.entries[j] = n.entries[j], n.entries[i] }

func (n *nearestEntries) Push(x any) {
	e := x.(replica.ScanEntry)
	n.entries = append(n.entries, e)
	n.count(e, 1)
}

func (n *nearestEntries) Pop() any {
	last := len(n.entries) - 1
	n.count(n.entries[last], -1)
	n.entries = n.entries[:last]
	return nil
}
