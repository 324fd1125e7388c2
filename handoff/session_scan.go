package handoff

import (
	"github.com/ringd/ringd/replica"
)

// This file compares two vnodes by scanning their keys in order, for the case that many Merkle tree
// leaves differ. Both disks then read and write sequentially, and need not store tree entries. One
// side lists a page of versions, the other lists the same range, and the differences are sent
// before the next page.
//
// While one side has lost data and lacks most keys, the scan *copies*: the other side's pages bring
// their objects along, and the receiver gathers them into tables (see gather.go).
//
// A scan's results are not verified against the Merkle tree roots. So the trees are compared again
// afterwards, and correctness does not depend on what the scan found or where it began.

// leavesPerScan sets the threshold for a scan in key order: at least one in this many Merkle tree
// leaves must have a difference that is not yet traced to its keys. Below that, the vnodes index
// only the differing leaves.
const leavesPerScan = 512

// orderedScan is the state of a comparison of both sides' keys in key order, for one Merkle tree.
type orderedScan struct {
	isRunning bool
	// isWhole is true if the scan began at the first key. No further scan follows a whole scan.
	isWhole bool
	// behind is the index of the side with fewer keys. That side is asked second for each page, and
	// stores the scan's cursor.
	behind int
	after  replica.Key // where the last page ended
	isRead bool        // true once the final page has been read
	// ahead holds the page of the side with more keys, until the same range is requested from the other
	// side.
	ahead *replica.ScanVersionsAnswer
	// The field read is the size of the last page, and sentBefore is Progress.Bytes before that page.
	// The throttle is charged for the page minus the bytes sent since, which it has already counted.
	read       int
	sentBefore int64
	// isCopying is true if the side that is behind has lost data, and has lacked most of the last page.
	isCopying bool
}

// nearlyFull is the fullness from which a table ends with a page of the scan. The cursor can only be
// saved after such a page.
const nearlyFull = 0.75

// isWorthAScan reports whether the given number of differences justifies a scan in key order.
func (x *Session) isWorthAScan(differences int) bool {
	return x.hasKeyLogs() && !x.scan.isWhole && differences >= max(2, int(x.config.Leaves/leavesPerScan))
}

// keysAt returns how many keys side i had in the current Merkle tree when the session began, or 0
// if that is unknown.
func (x *Session) keysAt(i int) int {
	keys := x.sides[i].keys
	if !x.hasKeyLogs() || x.classes[0] >= len(keys) {
		return 0
	}
	return int(keys[x.classes[0]])
}

// lostKeys estimates how many keys of the current Merkle tree are missing at a side that has lost
// data.
func (x *Session) lostKeys() int {
	for i := range x.sides {
		if missing := x.keysAt(1-i) - x.keysAt(i); x.sides[i].incomplete && missing > 0 {
			return missing
		}
	}
	return 0
}

// skipsLogs reports whether to go straight to a scan, because the logs of changed keys are unlikely
// to contain the differing keys. That is the case after data loss, and if an earlier session left a
// scan unfinished.
func (x *Session) skipsLogs() bool {
	hasCursor := x.sides[0].cursor.Class == x.classes[0] || x.sides[1].cursor.Class == x.classes[0]
	return !x.scan.isRead && x.isWorthAScan(len(x.leaves)) && (hasCursor || x.isWorthAScan(x.lostKeys()))
}

// makesEqual reports whether the session repairs all differences in both directions. If not, the
// Merkle trees will still differ after a scan.
func (x *Session) makesEqual() bool { return !x.config.Former && x.config.BucketType == "" }

// beginScan begins a scan, or continues one that an earlier session has left unfinished.
func (x *Session) beginScan() {
	s := orderedScan{isRunning: true, sentBefore: x.progress.Bytes}
	if x.keysAt(1) < x.keysAt(0) {
		s.behind = 1
	}
	for i := range x.sides {
		if cursor := x.sides[i].cursor; cursor.Class == x.classes[0] && x.makesEqual() {
			s.behind = i
			s.after = cursor.After
			x.sides[i].cursor = replica.ScanCursor{}
		}
	}
	s.isWhole = s.after == replica.Key{}
	s.isCopying = x.makesEqual() && x.sides[s.behind].incomplete && 2*x.lostKeys() > x.keysAt(1-s.behind)
	x.scan = s
	x.hasWithheld = false
}

// continueScan performs the next step of the scan. When it is called, the repairs for all earlier
// pages are durable, or gathered.
func (x *Session) continueScan(fx *Effects) {
	s := &x.scan
	sender := &x.sides[s.behind].sender
	sender.table.isOn = false
	switch {
	case s.ahead != nil:
		x.askBehind(fx)
	case sender.hasOpenTable() && (s.isRead || !s.isCopying || sender.fullness(nil) >= nearlyFull):
		sender.endTable()
	case !s.isRead:
		x.askAhead(fx)
	case x.makesEqual() || x.hasWithheld:
		s.isRunning = false
		x.beginDescent()
	default:
		x.nextClass() // skip rechecking the trees: this partial session updates no seen vector
	}
}

func (x *Session) askAhead(fx *Effects) {
	s := &x.scan
	unpaid := s.read - int(x.progress.Bytes-s.sentBefore)
	s.sentBefore = x.progress.Bytes
	x.askPaced(1-s.behind, replica.ScanVersions{
		Class:       x.classes[0],
		After:       s.after,
		WithObjects: s.isCopying,
	}, unpaid, fx, func(m replica.Message) bool {
		a, ok := m.(replica.ScanVersionsAnswer)
		s.ahead = &a
		return ok
	})
}

func (x *Session) askBehind(fx *Effects) {
	s := &x.scan
	ask := replica.ScanVersions{Class: x.classes[0], After: s.after, UpTo: s.ahead.UpTo}
	// The cursor must not pass objects that are only gathered. The last page removes it.
	isLastPage := ask.UpTo == replica.Key{}
	ask.SavesCursor = x.makesEqual() && (isLastPage || !x.sides[s.behind].sender.hasOpenTable())
	x.ask(s.behind, ask, fx, func(m replica.Message) bool {
		a, ok := m.(replica.ScanVersionsAnswer)
		s.isRead = a.UpTo == replica.Key{}
		if !ok || (!s.isRead && a.UpTo.Compare(s.after) <= 0) {
			return false
		}
		s.after = a.UpTo
		s.read = max(s.ahead.Bytes, a.Bytes) // not the sum: the two sides read from separate disks
		var entries [2][]replica.Entry
		entries[s.behind] = x.inPage(a.Entries)
		entries[1-s.behind] = x.inPage(s.ahead.Entries)
		x.comparePage(entries)
		x.copyPage()
		s.ahead = nil
		return true
	})
}

// inPage returns the entries that lie within the current page of the scan, and belong to a Merkle
// tree leaf whose differing keys are still unknown (x.unexplained).
func (x *Session) inPage(entries []replica.Entry) []replica.Entry {
	kept := make([]replica.Entry, 0, len(entries))
	for _, e := range entries {
		x.progress.Read += entryBytes(e)
		if x.unexplained[e.Leaf] && (x.scan.isRead || e.Key.Compare(x.scan.after) <= 0) {
			kept = append(kept, e)
		}
	}
	return kept
}

// comparePage queues the keys that differ between the two sides' pages. If a side has lost data,
// the keys that it lacks are sent without comparing their metadata first.
func (x *Session) comparePage(entries [2][]replica.Entry) {
	c := leafChunk{unproven: make(map[replica.Key]bool)}
	for _, d := range differ(entries) {
		if d.missingAt != neither && x.sides[d.missingAt].incomplete && x.makesEqual() {
			c.toSend[d.missingAt].add(d.Key, nil)
			x.progress.Differed++
			continue
		}
		c.keys = append(c.keys, d.Key)
		c.unproven[d.Key] = true
	}
	x.chunk = c
}

// copyPage decides whether the scan copies, and sends the missing objects if they have come with the
// page. Otherwise they stay queued, and are fetched.
func (x *Session) copyPage() {
	s := &x.scan
	queue, sender := &x.chunk.toSend[s.behind], &x.sides[s.behind].sender
	s.isCopying = 2*len(queue.keys) > len(s.ahead.Entries)
	sender.table.isOn = s.isCopying
	if len(s.ahead.Objects) == 0 {
		return
	}
	items := make([]replica.Item, 0, len(queue.keys))
	for i, e := range s.ahead.Entries { // in key order, like the queue
		if len(queue.keys) > 0 && queue.keys[0] == e.Key {
			items = append(items, replica.Item{Key: e.Key, Object: s.ahead.Objects[i]})
			queue.keys = queue.keys[1:]
		}
	}
	sender.offer(items)
}
