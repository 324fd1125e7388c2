package changelog

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// pageBuilder collects changed keys for one request of a reader.
type pageBuilder struct {
	log   *Log
	view  *view.View
	batch *records.Batch

	request replica.Changes
	// position is the reader's position after the keys collected so far.
	position replica.Position
	keys     []replica.Key
	keysMax  int
	// left is how many more entries or objects the page may look at.
	left int
	// bytes is the size of the values of the collected keys.
	bytes int
	// isWanted selects the keys whose objects are read. Each of these objects is passed to c.take,
	// which reports whether to add the key to the page.
	isWanted func(replica.Key) bool
	take     func(records.StoredObject) bool
}

func (l *Log) newPageBuilder(ask replica.Changes) *pageBuilder {
	return &pageBuilder{
		log:     l,
		view:    l.logs.view,
		batch:   l.logs.batch,
		request: ask,
		keysMax: replica.ChangesKeysMax,
		left:    l.logs.batch.EntriesMax,
	}
}

// ExportRequest is the request of another site for a page of a log.
type ExportRequest struct {
	// The fields Told and Last identify the log entries that the requesting site has already received,
	// as in replica.Position.
	Told causal.Vector
	Last causal.Dot
	// BytesMax, if positive, ends the page once its values add up to that many bytes.
	BytesMax int
	// IsWanted chooses the keys whose objects are read.
	IsWanted func(replica.Key) bool
	// Take is called with each object that IsWanted has chosen, and reports whether it counts
	// toward the size of the page.
	Take func(records.StoredObject) bool
}

// Export reads a page of the log for another site. It passes the objects to e.Take, and leaves them out of the answer.
func (l *Log) Export(e ExportRequest) (replica.ExportAnswer, error) {
	c := l.newPageBuilder(replica.Changes{Type: l.bucketType, BytesMax: e.BytesMax})
	c.position = replica.Position{Told: e.Told, Last: e.Last, Pass: replica.Pass{Goal: l.logs.history.Seen()}}
	c.isWanted, c.take = e.IsWanted, e.Take
	if !c.hasPassed(l.floor) {
		return replica.ExportAnswer{LogTooShort: true}, nil
	}
	isDone, err := c.readLog()
	return replica.ExportAnswer{Done: isDone, Last: c.position.Last}, err
}

// passed returns the reader's progress through the log entries of actor a: the highest counter that
// it no longer needs.
func (c *pageBuilder) passed(a causal.Actor) uint64 {
	if c.position.Last.Actor == a {
		return max(c.position.Last.Counter, c.position.Told.Get(a))
	}
	return c.position.Told.Get(a)
}

// hasPassed reports whether the reader knows all changes that this vnode had when it issued the dot d.
func (c *pageBuilder) hasPassed(d causal.Dot) bool { return c.passed(d.Actor) >= d.Counter }

// readLog collects the keys of the log entries that are new to the reader, and that the version
// vector c.position.Pass.Goal covers. It reports whether it has collected all of them.
func (c *pageBuilder) readLog() (isDone bool, err error) {
	l := c.log
	i := len(l.segments) - 1
	for i > 0 && !c.hasPassed(l.segments[i].first) {
		i--
	}
	for i = max(i, 0); i < len(l.segments); i++ {
		actor := l.segments[i].first.Actor
		from := causal.Dot{Actor: actor, Counter: max(c.passed(actor)+1, l.segments[i].first.Counter)}
		end := causal.Dot{Actor: actor, Counter: min(c.position.Pass.Goal.Get(actor)+1, l.endOf(i))}
		if from.Counter >= end.Counter {
			continue
		}
		if isDone, err := c.readEntries(from, end); !isDone {
			return false, err
		}
	}
	return true, nil
}

// logEntry is a decoded entry of a log.
type logEntry struct {
	key     replica.Key
	counter uint64
}

func (c *pageBuilder) prefetchRecords(entries []logEntry) {
	for _, e := range entries {
		if c.isWanted(e.key) {
			c.batch.PrefetchRecord(e.key)
		}
	}
}

// readEntries collects the keys of the entries in [from, end). It reports false if the page fills
// up before all are collected.
func (c *pageBuilder) readEntries(from, end causal.Dot) (isDone bool, err error) {
	var entries []logEntry
	var corruption error
	wanted, isDone := 0, true
	if err := c.log.scan(from, end, func(counter uint64, value []byte) bool {
		if isDone = len(entries) < c.left && wanted < replica.ChangesKeysMax; !isDone {
			return false
		}
		var k replica.Key
		k, corruption = decodeEntry(c.request.Type, value)
		entries = append(entries, logEntry{k, counter})
		if c.isWanted(k) {
			wanted++
		}
		return corruption == nil
	}); err != nil {
		return false, err
	}
	if corruption != nil {
		// Drop the corrupt log. The reader's next request then scans the objects instead.
		c.batch.ReportUnreadable("change log: " + corruption.Error())
		c.log.drop()
		return false, nil
	}
	for i, e := range entries {
		if c.isFull() {
			return false, nil
		}
		if c.isWanted(e.key) && !slices.Contains(c.keys, e.key) {
			s, err := c.batch.Load(e.key)
			if records.IsFetching(err) {
				c.prefetchRecords(entries[i+1:])
			}
			if err != nil {
				return false, err
			}
			c.add(s)
		}
		c.position.Last = causal.Dot{Actor: from.Actor, Counter: e.counter}
		c.left--
	}
	return isDone, nil
}

func (c *pageBuilder) isFull() bool {
	if c.request.BytesMax > 0 && c.bytes > c.request.BytesMax {
		return true
	}
	return c.left == 0 || len(c.keys) == c.keysMax || c.bytes > c.batch.BytesMax
}

func (c *pageBuilder) add(s records.StoredObject) {
	if c.take(s) {
		c.keys = append(c.keys, s.Key)
		c.bytes += replica.SizeOf(s.Object).Bytes
	}
}

// ReaderHas reports whether a reader already has the present state of o, given the version vector
// of the writes sent to that reader. It returns false if dots can't show this: for a strict
// (linearizable) key, and for an object without siblings.
func ReaderHas(told causal.Vector, o causal.Object) bool {
	return len(o.Siblings) > 0 && !o.IsRegister() && told.Dominates(o.Context)
}

// The reader of a feed catches up in *passes*. When a pass begins, the vnode's version vector
// becomes the pass's *goal*. When the pass ends, the reader has received all changes that this
// vector covers.

// ReadFeed returns the next keys that have changed since the position of a feed's reader. It reads
// the log if the log reaches back that far, and scans the objects otherwise. The argument
// incarnation is a number that changes when the vnode restarts or loses data.
func (l *Log) ReadFeed(m replica.Changes, incarnation uint64) (replica.ChangesAnswer, error) {
	c, t := l.newPageBuilder(m), l.logs.view.Types[m.Type]
	if m.KeysMax > 0 {
		c.keysMax = min(m.KeysMax, c.keysMax)
	}
	var objects [][]byte
	c.isWanted = func(k replica.Key) bool {
		return (m.Bucket == "" || m.Bucket == k.Bucket) && (m.Collection == "" || m.Collection == t.CollectionOf(k.Key))
	}
	c.take = func(s records.StoredObject) bool {
		// Skip an object that the reader already has. Never skip in a type shared with other sites:
		// their changes may have no new dot.
		if ReaderHas(c.position.Told, s.Object) && !t.IsShared {
			return false
		}
		switch {
		case !m.WithObjects:
		case len(s.Object.Siblings) == 0 || records.HasApart(s.Object):
			objects = append(objects, nil)
		default:
			objects = append(objects, s.Encoded)
		}
		return true
	}
	if !m.Now {
		c.position = m.From
	}
	c.beginPass(t, incarnation)
	var err error
	isDone := m.Now
	switch {
	case isDone:
	case c.position.Pass.Scans:
		isDone, err = c.scanObjects()
	default:
		isDone, err = c.readLog()
	}
	if isDone {
		c.endPass(t.Feed)
	}
	return replica.ChangesAnswer{Keys: c.keys, Next: c.position, Objects: objects}, err
}

// beginPass sets the reader's goal: the version vector of the writes that the reader will have once
// it has caught up. A reader in the middle of a scan of the objects keeps its goal. But if that
// scan began at another vnode, or before a restart or data loss, the goal is reduced to the writes
// that this vnode has merged.
func (c *pageBuilder) beginPass(t view.BucketType, incarnation uint64) {
	at := &c.position
	seen := slices.DeleteFunc(c.log.logs.history.Seen().Clone(), func(e causal.Entry) bool {
		return replica.ClassOf(e.Actor) != t.Class
	})
	switch scans := !c.hasPassed(c.log.floor); {
	case at.Pass.Scans && at.Pass.Incarnation != incarnation:
		// The scan of the objects began at another vnode, or before this one restarted or lost
		// data. So the scan is only sure to deliver the writes that were merged both when it began
		// and now. Lower the goal to those writes.
		at.Pass.Goal = at.Pass.Goal.Meet(seen)
		at.Pass.Incarnation = incarnation
	case at.Pass.Scans:
	case scans || !at.Pass.IsUnderWay() || at.Pass.Incarnation != incarnation:
		at.Pass = replica.Pass{Began: c.view.TimeOfDay.UnixMilli(), Goal: seen, Incarnation: incarnation, Scans: scans}
	}
	at.Owner = c.view.Self
	if at.At == 0 {
		at.At = at.Pass.Began
		at.Until = at.Pass.Began + t.Feed.Retention.Milliseconds()
	}
}

func (c *pageBuilder) endPass(feed replica.Feed) {
	at := &c.position
	at.Told = at.Told.Join(at.Pass.Goal)
	at.At = at.Pass.Began
	at.Until = at.Pass.Began + feed.Retention.Milliseconds()
	at.Pass = replica.Pass{}
	if at.Told.Covers(at.Last) {
		at.Last = causal.Dot{}
	}
}

// scanObjects collects changed keys by scanning the objects, starting where the reader's previous
// page ended. It reports whether it has reached the last object.
func (c *pageBuilder) scanObjects() (isDone bool, err error) {
	pass := &c.position.Pass
	lower, upper := storage.TypeRange(uint32(c.batch.ID), []byte(c.request.Type))
	if c.request.Bucket != "" {
		lower, upper = storage.ObjectsRange(uint32(c.batch.ID), []byte(c.request.Type),
			[]byte(c.request.Bucket), c.view.Types[c.request.Type].PrefixOf(c.request.Collection))
	}
	after := records.DataKey(c.batch.ID, replica.Key{Type: c.request.Type, Bucket: pass.Bucket, Key: pass.Key})
	if pass.Bucket != "" && bytes.Compare(lower, after) <= 0 && bytes.Compare(after, upper) < 0 {
		lower = storage.Successor(after)
	}
	var corruption error
	isDone = true
	c.batch.Expect(replica.ChangesKeysMax, c.batch.BytesMax)
	if err := records.ScanObjects(c.batch.Scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		if isDone = !c.isFull(); !isDone {
			return false
		}
		var s records.StoredObject
		if s, corruption = c.batch.Decode(k, bytes.Clone(encoded)); corruption != nil {
			return false
		}
		// Skip a strict (linearizable) key whose record holds a Paxos promise, but no accepted
		// write.
		if c.isWanted(k) && (!s.Object.IsRegister() || versionOf(s.Object) != 0) {
			c.add(s)
		}
		pass.Bucket, pass.Key = k.Bucket, k.Key
		c.left--
		return true
	}); err != nil {
		return false, err
	}
	return isDone, corruption
}
