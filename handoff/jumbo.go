package handoff

import (
	"time"

	"github.com/ringd/ringd/replica"
)

// A jumbo message carries many times more objects than the ordinary messages that move a replica
// slot. The new owner can ingest a jumbo message directly as an SSTable, which needs only a
// fraction of the CPU time.

const (
	// jumboBytesMax is the size at which a jumbo message is sent. The new owner writes
	// it as one SSTable, and syncing that table delays its clients' writes.
	jumboBytesMax = 4 << 20
	// jumboObjects is the number of objects at which a jumbo message is sent,
	// regardless of its size. The new owner indexes them in one step, during which its clients wait.
	jumboObjects = 8000
	// jumboBytesMin is the smallest message that is worth ingesting as an SSTable. If jumboBytesTotal
	// or the throttle allows less, a move sends ordinary messages.
	jumboBytesMin = 1 << 20
	// jumboBytesTotal bounds the combined size of the jumbo messages of all of a
	// member's moves. It is half the capacity of the send queue to another member.
	jumboBytesTotal = 32 << 20
	// jumboRateMin is the throughput, in acknowledged bytes per second, that a move needs in order to
	// use jumbo messages. They would time out on a slow link, or pile up at a new owner
	// that many members send to.
	jumboRateMin = 2 << 20
)

// jumboBytes returns the size of jumbo messages, given the maximum number of
// concurrent transfers.
func jumboBytes(transfers int) int { return min(jumboBytesMax, jumboBytesTotal/max(transfers, 1)) }

// jumboBatcher combines pages of objects into jumbo messages, if the replica slot is moving
// fast enough.
type jumboBatcher struct {
	bytes int // the size at which a message is complete
	// began is when the move started. credit is added to the acknowledged bytes when computing
	// throughput, so that a move can start with jumbo messages.
	began  time.Time
	credit int64
	items  []replica.Item // read, and not offered to the sender yet
}

// newJumboBatcher returns the jumboBatcher for a move that starts at the given time.
func newJumboBatcher(now time.Time, c MoveConfig) jumboBatcher {
	b := jumboBatcher{bytes: jumboBytes(c.Transfers), began: now}
	if c.IsFast {
		b.credit = jumboBytesMax
	}
	return b
}

// acknowledged returns the bytes that the new owner has acknowledged, for judging a move's speed.
// Messages of small objects fill up by count rather than by size. So the result is scaled up if
// necessary: a full message of jumboObjects objects counts as at least jumboBytesMax.
func acknowledged(p *Progress) int64 { return max(p.Bytes, int64(p.Done)*(jumboBytesMax/jumboObjects)) }

// add buffers the next page of objects, and passes any completed message to s. It reports whether
// the page is part of a jumbo message.
func (b *jumboBatcher) add(now time.Time, page []replica.Item, isLast bool, s *Sender) (isJumbo bool) {
	b.items = append(b.items, page...)
	bytes := b.bytes
	if throttle, ok := s.sending.Throttle.(SizingThrottle); ok {
		bytes = min(bytes, throttle.MessageBytes(now))
	}
	isJumbo = len(b.items) > 0 && bytes >= jumboBytesMin && b.isFast(now, b.credit+acknowledged(s.progress))
	switch {
	case !isJumbo:
		s.offer(b.items)
	case isLast || len(b.items) >= jumboObjects || messageBytes(b.items) >= bytes:
		s.offerWhole(b.items)
	default:
		return true
	}
	b.items = nil
	return isJumbo
}

// isFast reports whether a move that has sent the given number of bytes so far is fast enough for jumbo
// messages.
func (b *jumboBatcher) isFast(now time.Time, bytes int64) bool {
	return float64(bytes) > jumboRateMin*now.Sub(b.began).Seconds()
}

// messageBytes returns the size of the items' keys and objects.
func messageBytes(items []replica.Item) int {
	bytes := objectBytes(items)
	for i := range items {
		bytes += int(keyBytes(items[i].Key))
	}
	return bytes
}
