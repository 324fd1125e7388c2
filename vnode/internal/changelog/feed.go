package changelog

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// The reader of a feed advances in *passes*. A pass has a goal, which is the vnode's seen when the pass began. At the end of
// the pass, the reader knows all changes that the goal covers.

// ReadFeed returns the next keys that have changed since the position of a feed's reader. It reads the log if the log
// reaches back to that position, and scans the objects otherwise. Life is the vnode's present life.
func (l *Log) ReadFeed(m replica.Changes, life uint64) (replica.ChangesAnswer, error) {
	c, t := l.newPage(m), l.logs.view.Types[m.Type]
	var objects [][]byte
	c.isWanted = func(k replica.Key) bool {
		return (m.Bucket == "" || m.Bucket == k.Bucket) && (m.Collection == "" || m.Collection == t.CollectionOf(k.Key))
	}
	c.take = func(s records.Stored) bool {
		// A shared type needs every object, because another site can remove a sibling without leaving a dot.
		if IsTold(c.at.Told, s.Object) && !t.IsShared {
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
		c.at = m.From
	}
	c.beginPass(t, life)
	var err error
	isDone := m.Now
	switch {
	case isDone:
	case c.at.Pass.Scans:
		isDone, err = c.scanObjects()
	default:
		isDone, err = c.readLog()
	}
	if isDone {
		c.endPass(t.Feed)
	}
	return replica.ChangesAnswer{Keys: c.keys, Next: c.at, Objects: objects}, err
}

// beginPass makes sure that the reader is in a pass which this vnode can finish.
func (c *page) beginPass(t view.Type, life uint64) {
	at := &c.at
	seen := slices.DeleteFunc(c.log.logs.history.Seen().Clone(), func(e causal.Entry) bool { return replica.ClassOf(e.Actor) != t.Class })
	switch scans := !c.hasPassed(c.log.floor); {
	case at.Pass.Scans && at.Pass.Life != life:
		// Another vnode has supplied the first objects of the scan. So the pass can only vouch for the writes that both
		// vnodes have seen.
		at.Pass.Goal, at.Pass.Life = at.Pass.Goal.Meet(seen), life
	case at.Pass.Scans:
	case scans || !at.Pass.IsUnderWay() || at.Pass.Life != life:
		at.Pass = replica.Pass{Began: c.view.TimeOfDay.UnixMilli(), Goal: seen, Life: life, Scans: scans}
	}
	at.Owner = c.view.Self
	if at.At == 0 {
		at.At, at.Until = at.Pass.Began, at.Pass.Began+t.Feed.Retention.Milliseconds()
	}
}

func (c *page) endPass(feed replica.Feed) {
	at := &c.at
	at.Told = at.Told.Join(at.Pass.Goal)
	at.At, at.Until = at.Pass.Began, at.Pass.Began+feed.Retention.Milliseconds()
	at.Pass = replica.Pass{}
	if at.Told.Covers(at.Last) {
		at.Last = causal.Dot{}
	}
}

// scanObjects collects the keys of the objects after the last key that the pass has scanned. It reports whether it has
// reached the last object.
func (c *page) scanObjects() (isDone bool, err error) {
	pass := &c.at.Pass
	lower, upper := storage.TypeRange(uint32(c.batch.ID), []byte(c.ask.Type))
	if c.ask.Bucket != "" {
		lower, upper = storage.ObjectsRange(uint32(c.batch.ID), []byte(c.ask.Type), []byte(c.ask.Bucket), c.view.Types[c.ask.Type].PrefixOf(c.ask.Collection))
	}
	after := records.DataKey(c.batch.ID, replica.Key{Type: c.ask.Type, Bucket: pass.Bucket, Key: pass.Key})
	if pass.Bucket != "" && bytes.Compare(lower, after) <= 0 && bytes.Compare(after, upper) < 0 {
		lower = storage.Successor(after)
	}
	var damage error
	isDone = true
	if err := records.ScanObjects(c.batch.Scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		if isDone = !c.isFull(); !isDone {
			return false
		}
		var s records.Stored
		if s, damage = c.batch.Decode(k, bytes.Clone(encoded)); damage != nil {
			return false
		}
		if c.isWanted(k) && (!s.Object.IsRegister() || versionOf(s.Object) != 0) { // a strict key with only a promise has not changed
			c.add(s)
		}
		pass.Bucket, pass.Key = k.Bucket, k.Key
		c.left--
		return true
	}); err != nil {
		return false, err
	}
	return isDone, damage
}
