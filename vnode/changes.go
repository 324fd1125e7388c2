package vnode

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// changesMax bounds the keys in one replica.ChangesAnswer. The reader's member reads all of them at the same time.
const changesMax = 64

// changes answers with keys that have changed since a reader's position. It reads the change log if the log reaches back
// to the position, and the objects otherwise.
func (p *partition) changes(m replica.Changes) error {
	if err := p.view.CheckType(m.Type); err != nil {
		return err
	}
	if err := p.checkComplete(); err != nil {
		return err
	}
	feed, now := p.view.Types[m.Type].Feed, p.view.TimeReached
	if !feed.IsOn() || feed.ID != m.Feed {
		return replica.Errorf(replica.KindUnavailable, "member %v does not know this feed of bucket type %q", p.view.Self, m.Type)
	}
	if p.view.Doubt > max(feed.Retention/4, p.x.config.MaxSkew) {
		// A position with a wrong time would expire too early, or outlast the tombstones that its reader needs.
		return replica.TimeUnknown("how old a position in the feed is")
	}
	if !m.Now && m.From.HasExpired(now, feed.Retention) {
		return replica.ReasonPositionRefused.Errorf("the position has expired, because the reader has been behind for longer than the feed's retention: read from the start again, or delete the group")
	}
	l, err := p.ownChangeLog(m.Type)
	if err != nil {
		return err
	}
	page := changePage{p: p, ask: m, left: p.x.config.AnswerEntries}
	page.isWanted, page.take = page.isAskedFor, page.takeForFeed
	if !m.Now {
		page.at = m.From
	}
	page.beginPass(l, feed)
	isDone := m.Now
	switch {
	case isDone:
	case page.at.Pass.Scans:
		isDone, err = page.scanObjects()
	default:
		isDone, err = page.readLog(l)
	}
	if err != nil {
		return err
	}
	if isDone {
		page.endPass(feed)
	}
	p.answerAfterAll(replica.ChangesAnswer{Keys: page.keys, Next: page.at, Objects: page.objects})
	return nil
}

// ownChangeLog is changeLog for a reader, to whom a vnode without a log is of no use.
func (p *partition) ownChangeLog(bucketType string) (*changeLog, error) {
	l, err := p.changeLog(bucketType)
	if l == nil && err == nil {
		err = replica.Errorf(replica.KindNotOwner, "member %v owns no slot of partition %d", p.view.Self, p.id)
	}
	return l, err
}

// digests tells a reader's member whether this owner has the objects that the reader's source has listed.
func (p *partition) digests(m replica.Digests) error {
	if err := p.checkComplete(); err != nil {
		return err
	}
	digests := make([]uint64, len(m.Keys))
	for i, k := range m.Keys {
		if have, ok := p.version(p.batch.DiskKey(k)); ok {
			digests[i] = have.Digest
			continue
		}
		s, err := p.load(k)
		if err != nil {
			return err
		}
		digests[i] = s.Object.Digest()
	}
	p.answerAfterAll(replica.DigestsAnswer{Digests: digests})
	return nil
}

// changePage collects changed keys, for the reader of a feed or for another site.
type changePage struct {
	p    *partition
	ask  replica.Changes
	at   replica.Position // after keys
	keys []replica.Key
	// objects is as in replica.ChangesAnswer.
	objects [][]byte
	// left is how many more entries or objects the page may look at, and bytes is the size of the values of keys.
	left, bytes int
	// isWanted chooses the keys whose objects are read. take gets each of these, and reports whether it is for the page.
	isWanted func(replica.Key) bool
	take     func(records.Stored) bool
}

// beginPass makes sure that a pass is under way which this vnode can finish.
func (c *changePage) beginPass(l *changeLog, feed replica.Feed) {
	p, at := c.p, &c.at
	class := p.view.Types[c.ask.Type].Class
	seen := slices.DeleteFunc(p.history.Seen().Clone(), func(e causal.Entry) bool { return replica.ClassOf(e.Actor) != class })
	switch scans := !c.hasPassed(l.floor); {
	case at.Pass.Scans && at.Pass.Life != p.life:
		// Another vnode has supplied the first objects. The reader will have been told what both have seen.
		at.Pass.Goal, at.Pass.Life = at.Pass.Goal.Meet(seen), p.life
	case at.Pass.Scans:
	case scans || !at.Pass.IsUnderWay() || at.Pass.Life != p.life:
		at.Pass = replica.Pass{Began: p.view.TimeOfDay.UnixMilli(), Goal: seen, Life: p.life, Scans: scans}
	}
	at.Owner = p.view.Self
	if at.At == 0 {
		at.At, at.Until = at.Pass.Began, at.Pass.Began+feed.Retention.Milliseconds()
	}
}

func (c *changePage) endPass(feed replica.Feed) {
	at := &c.at
	at.Told = at.Told.Join(at.Pass.Goal)
	at.At, at.Until = at.Pass.Began, at.Pass.Began+feed.Retention.Milliseconds()
	at.Pass = replica.Pass{}
	if at.Told.Covers(at.Last) {
		at.Last = causal.Dot{}
	}
}

// passed returns the counter up to which the reader needs no entries of an actor.
func (c *changePage) passed(a causal.Actor) uint64 {
	if c.at.Last.Actor == a {
		return max(c.at.Last.Counter, c.at.Told.Get(a))
	}
	return c.at.Told.Get(a)
}

// hasPassed reports whether the reader has been told everything that this vnode had when it gave out the dot d.
func (c *changePage) hasPassed(d causal.Dot) bool { return c.passed(d.Actor) >= d.Counter }

// readLog adds the keys of the entries that the reader has not passed. It reports whether the pass has reached its goal.
func (c *changePage) readLog(l *changeLog) (isDone bool, err error) {
	i := len(l.segments) - 1
	for i > 0 && !c.hasPassed(l.segments[i].first) {
		i--
	}
	for i = max(i, 0); i < len(l.segments); i++ {
		actor := l.segments[i].first.Actor
		from := causal.Dot{Actor: actor, Counter: max(c.passed(actor)+1, l.segments[i].first.Counter)}
		end := causal.Dot{Actor: actor, Counter: min(c.at.Pass.Goal.Get(actor)+1, l.endOf(i))}
		if from.Counter >= end.Counter {
			continue
		}
		if isDone, err := c.readEntries(l, from, end); !isDone {
			return false, err
		}
	}
	return true, nil
}

// readEntries adds the keys of the entries in [from, end). It reports false if the page is full before that.
func (c *changePage) readEntries(l *changeLog, from, end causal.Dot) (isDone bool, err error) {
	type entry struct {
		key     replica.Key
		counter uint64
	}
	var entries []entry
	var damage error
	wanted, isDone := 0, true
	if err := c.p.scanLog(l, from, end, func(counter uint64, value []byte) bool {
		if isDone = len(entries) < c.left && wanted < changesMax; !isDone {
			return false
		}
		var k replica.Key
		k, damage = decodeChange(c.ask.Type, value)
		entries = append(entries, entry{k, counter})
		if c.isWanted(k) {
			wanted++
		}
		return damage == nil
	}); err != nil {
		return false, err
	}
	if damage != nil {
		// The next request finds no log that reaches back to the position, and scans the objects.
		c.p.notice(NoticeReadFailed, "change log: "+damage.Error())
		c.p.dropChangeLog(c.ask.Type, l)
		return false, nil
	}
	for _, e := range entries {
		if c.isFull() {
			return false, nil
		}
		if c.isWanted(e.key) && !slices.Contains(c.keys, e.key) {
			s, err := c.p.load(e.key)
			if err != nil {
				return false, err
			}
			c.add(s)
		}
		c.at.Last = causal.Dot{Actor: from.Actor, Counter: e.counter}
		c.left--
	}
	return isDone, nil
}

// scanObjects adds the objects after the pass's cursor. It reports whether it has reached the last one.
func (c *changePage) scanObjects() (isDone bool, err error) {
	p, pass := c.p, &c.at.Pass
	lower, upper := storage.TypeRange(uint32(p.id), []byte(c.ask.Type))
	if c.ask.Bucket != "" {
		lower, upper = storage.ObjectsRange(uint32(p.id), []byte(c.ask.Type), []byte(c.ask.Bucket), p.view.Types[c.ask.Type].PrefixOf(c.ask.Collection))
	}
	after := records.DataKey(p.id, replica.Key{Type: c.ask.Type, Bucket: pass.Bucket, Key: pass.Key})
	if pass.Bucket != "" && bytes.Compare(lower, after) <= 0 && bytes.Compare(after, upper) < 0 {
		lower = storage.Successor(after)
	}
	var damage error
	isDone = true
	if err := records.ScanObjects(p.batch.Scan, lower, upper, func(k replica.Key, encoded []byte) bool {
		if isDone = !c.isFull(); !isDone {
			return false
		}
		var s records.Stored
		if s, damage = p.batch.Decode(k, bytes.Clone(encoded)); damage != nil {
			return false
		}
		if c.isWanted(k) && (!s.Object.IsRegister() || versionOf(s.Object) != 0) { // a promise alone is no change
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

func (c *changePage) isAskedFor(k replica.Key) bool {
	return (c.ask.Bucket == "" || c.ask.Bucket == k.Bucket) &&
		(c.ask.Collection == "" || c.ask.Collection == c.p.view.Types[k.Type].CollectionOf(k.Key))
}

func (c *changePage) isFull() bool {
	return c.left == 0 || len(c.keys) == changesMax || c.bytes > c.p.x.config.AnswerBytes || c.ask.BytesMax > 0 && c.bytes > c.ask.BytesMax
}

func (c *changePage) add(s records.Stored) {
	if c.take(s) {
		c.keys, c.bytes = append(c.keys, s.Key), c.bytes+replica.SizeOf(s.Object).Bytes
	}
}

// isTold reports whether a reader has been told the effect of all writes that o results from. That can't be seen for a
// register, whose writes have no dots, nor for an object without siblings, which may lack the deletion's dot.
func isTold(told causal.Vector, o causal.Object) bool {
	return len(o.Siblings) > 0 && !o.IsRegister() && told.Dominates(o.Context)
}

// takeForFeed takes the objects that the reader has not been told. It takes all of a shared type, because another site can
// remove a sibling without leaving a dot.
func (c *changePage) takeForFeed(s records.Stored) bool {
	o := s.Object
	if isTold(c.at.Told, o) && !c.p.view.Types[c.ask.Type].IsShared {
		return false
	}
	switch {
	case !c.ask.WithObjects:
	case len(o.Siblings) == 0 || records.HasApart(o):
		c.objects = append(c.objects, nil)
	default:
		c.objects = append(c.objects, s.Encoded)
	}
	return true
}
