package changelog

import (
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
	"github.com/ringd/ringd/vnode/internal/view"
)

// keysMax bounds the number of keys in a page. The member that serves a feed's reader reads all of them at the same time.
const keysMax = 64

// page collects changed keys for one request of a reader.
type page struct {
	log   *Log
	view  *view.View
	batch *records.Batch

	ask replica.Changes
	// at is the reader's position after the keys collected so far.
	at   replica.Position
	keys []replica.Key
	// left is how many more entries or objects the page may look at.
	left int
	// bytes is the size of the values of the collected keys.
	bytes int
	// isWanted chooses the keys whose objects are read. Take gets each of these objects, and reports whether the page
	// collects its key.
	isWanted func(replica.Key) bool
	take     func(records.Stored) bool
}

func (l *Log) newPage(ask replica.Changes) *page {
	return &page{log: l, view: l.logs.view, batch: l.logs.batch, ask: ask, left: l.logs.batch.EntriesMax}
}

// Export is the request of another site for a page of a log.
type Export struct {
	// Told and Last say which entries the site has had, as the fields of a replica.Position do.
	Told causal.Vector
	Last causal.Dot
	// BytesMax, if positive, is the size of the values at which the page ends.
	BytesMax int
	// IsWanted chooses the keys whose objects are read.
	IsWanted func(replica.Key) bool
	// Take gets each of these objects, and reports whether it counts toward the size of the page.
	Take func(records.Stored) bool
}

// Export reads a page of the log for another site. It returns the answer without its objects, which e.Take has got.
func (l *Log) Export(e Export) (replica.ExportAnswer, error) {
	c := l.newPage(replica.Changes{Type: l.bucketType, BytesMax: e.BytesMax})
	c.at = replica.Position{Told: e.Told, Last: e.Last, Pass: replica.Pass{Goal: l.logs.history.Seen()}}
	c.isWanted, c.take = e.IsWanted, e.Take
	if !c.hasPassed(l.floor) {
		return replica.ExportAnswer{LogTooShort: true}, nil
	}
	isDone, err := c.readLog()
	return replica.ExportAnswer{Done: isDone, Last: c.at.Last}, err
}

// passed returns the highest counter of an actor that the reader has passed. The reader needs only later entries.
func (c *page) passed(a causal.Actor) uint64 {
	if c.at.Last.Actor == a {
		return max(c.at.Last.Counter, c.at.Told.Get(a))
	}
	return c.at.Told.Get(a)
}

// hasPassed reports whether the reader knows all changes that this vnode had when it issued the dot d.
func (c *page) hasPassed(d causal.Dot) bool { return c.passed(d.Actor) >= d.Counter }

// readLog collects the keys of the entries that the reader has not passed, up to the goal in its position. It reports
// whether it has reached that goal.
func (c *page) readLog() (isDone bool, err error) {
	l := c.log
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
		if isDone, err := c.readEntries(from, end); !isDone {
			return false, err
		}
	}
	return true, nil
}

// readEntries collects the keys of the entries in [from, end). It reports false if the page is full before that.
func (c *page) readEntries(from, end causal.Dot) (isDone bool, err error) {
	type entry struct {
		key     replica.Key
		counter uint64
	}
	var entries []entry
	var damage error
	wanted, isDone := 0, true
	if err := c.log.scan(from, end, func(counter uint64, value []byte) bool {
		if isDone = len(entries) < c.left && wanted < keysMax; !isDone {
			return false
		}
		var k replica.Key
		k, damage = decodeEntry(c.ask.Type, value)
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
		c.batch.ReportUnreadable("change log: " + damage.Error())
		c.log.drop()
		return false, nil
	}
	for _, e := range entries {
		if c.isFull() {
			return false, nil
		}
		if c.isWanted(e.key) && !slices.Contains(c.keys, e.key) {
			s, err := c.batch.Load(e.key, c.batch.DiskKey(e.key))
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

func (c *page) isFull() bool {
	return c.left == 0 || len(c.keys) == keysMax || c.bytes > c.batch.BytesMax || c.ask.BytesMax > 0 && c.bytes > c.ask.BytesMax
}

func (c *page) add(s records.Stored) {
	if c.take(s) {
		c.keys, c.bytes = append(c.keys, s.Key), c.bytes+replica.SizeOf(s.Object).Bytes
	}
}

// IsTold reports whether told shows that a reader knows the present state of o. The result is false for a strict key,
// because its writes have no dots. It is also false for an object without siblings, which may lack the dot of its deletion.
func IsTold(told causal.Vector, o causal.Object) bool {
	return len(o.Siblings) > 0 && !o.IsRegister() && told.Dominates(o.Context)
}
