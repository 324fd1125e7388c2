package mirror

import (
	"context"
	"maps"
	"math"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A Changes is full once it reaches one of these limits. The first two are four times what a copier
// has in flight, so the copier rarely idles between two answers. The third bounds the memory.
const (
	changesKeysMax     = 4 * roundsAtOnce * roundKeys
	changesBytesMax    = 4 * roundsAtOnce * roundBytes
	changesKeyBytesMax = 1 << 20
)

// ambiguousStamp replaces the stamps of a key that the feed has listed with several states, and makes
// the mirror copy the key. The last stamp is not enough: a feed that has switched to another owner may
// list an older state last, and a mirror with that state would skip the key.
const ambiguousStamp = math.MaxUint64

// Changes holds successive batches of a change feed, without their values. The zero value is empty.
type Changes struct {
	// entries has each key once, and indexOf its position there.
	entries   []stampedKey
	indexOf   map[replica.Key]int
	positions map[ring.PartitionID]replica.Position
	caughtUp  bool
	// bytes is the size of the keys with their values, and keyBytes without them.
	bytes, keyBytes int
	// queuedAt is when the first entry began to wait for the mirror, or zero.
	queuedAt time.Time
	// backlog is how long the entries have waited for the mirror, or 0 if a round trip can explain that.
	backlog time.Duration
}

// Add appends the feed's next batch.
func (c *Changes) Add(b feed.Batch) {
	if c.indexOf == nil {
		c.indexOf = make(map[replica.Key]int)
		c.positions = make(map[ring.PartitionID]replica.Position)
	}
	for _, change := range b.Changes {
		c.addEntry(entryOf(change.Key, change.Object))
	}
	maps.Copy(c.positions, b.Positions)
	c.caughtUp = c.caughtUp || b.CaughtUp
}

func (c *Changes) addEntry(e stampedKey) {
	c.bytes += e.bytes()
	if i, ok := c.indexOf[e.key]; ok {
		c.entries[i].valueBytes = e.valueBytes
		if c.entries[i].stamp != e.stamp {
			c.entries[i].stamp = ambiguousStamp
		}
		return
	}
	c.keyBytes += len(e.key.Bucket) + len(e.key.Key)
	c.indexOf[e.key] = len(c.entries)
	c.entries = append(c.entries, e)
}

func (c *Changes) isFull() bool {
	return len(c.entries) >= changesKeysMax || c.bytes >= changesBytesMax || c.keyBytes >= changesKeyBytesMax
}

// feedSink collects the batches of a feed until the mirror asks for them, so the feed is read on
// during a round trip.
type feedSink struct {
	// ready has room for the next answer. Send takes it out to add a batch.
	ready chan *Changes
	// first is never added to, because a mirror stores its positions without copying any key.
	first *Changes
	// hadBacklog is true if the last answer had a backlog. Only take uses it.
	hadBacklog bool
}

func newFeedSink() *feedSink { return &feedSink{ready: make(chan *Changes, 1)} }

// Check implements feed.Sink. It checks nothing, because the connection closes when its grant is
// revoked.
func (*feedSink) Check() error { return nil }

// Send implements feed.Sink.
func (s *feedSink) Send(ctx context.Context, b feed.Batch) error {
	next := new(Changes)
	if s.first == nil {
		s.first = next
	}
	select {
	case waiting := <-s.ready:
		if waiting == s.first || waiting.isFull() {
			s.ready <- waiting
		} else {
			next = waiting
		}
	default:
	}
	next.Add(b)
	if next.queuedAt.IsZero() && len(next.entries) > 0 {
		next.queuedAt = clock.Now()
	}
	select {
	case s.ready <- next:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// take waits for the next answer. It returns nil once s.ready is closed and empty.
//
// After an answer with a backlog, take does not wait, and may return no changes. A mirror counts as
// behind until it gets an answer without a backlog, and an idle feed has no batch for minutes.
func (s *feedSink) take() *Changes {
	const roundTripMax = time.Second
	if s.hadBacklog && len(s.ready) == 0 {
		s.hadBacklog = false
		return new(Changes)
	}
	c := <-s.ready
	if c == nil {
		return nil
	}
	waited := clock.Now().Sub(c.queuedAt)
	s.hadBacklog = !c.queuedAt.IsZero() && waited > roundTripMax
	if s.hadBacklog {
		c.backlog = waited
	}
	return c
}
