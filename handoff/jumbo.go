package handoff

import (
	"time"

	"github.com/ringd/ringd/replica"
)

// A jumbo message carries many times more objects than an ordinary message of a move. The new owner can store them as
// finished tables, which halves its processor time for the move.

const (
	// jumboBytesMax is the size at which a jumbo message is sent. A larger one would make the new owner's clients wait
	// too long, because a vnode stores a message in one step.
	jumboBytesMax = 4 << 20
	// jumboBytesMin is the least size that is worth a table. If jumboBytesTotal allows less, a move sends ordinary
	// messages.
	jumboBytesMin = 1 << 20
	// jumboBytesTotal bounds the jumbo messages of all moves of a member together. It is half of what the queue to
	// another member holds.
	jumboBytesTotal = 32 << 20
	// jumboObjectBytesMin is the least average size of the objects in a jumbo message. It bounds their number, and
	// with that the time of the step.
	jumboObjectBytesMin = 512
	// jumboRateMin is the least rate, in bytes per second, at which the new owner must have acknowledged the move's
	// data so far. A slower move sends ordinary messages. Jumbo messages would time out on a slow link, or pile up at a
	// new owner that many members send to.
	jumboRateMin = 2 << 20
)

// jumboBytes returns the size of jumbo messages at a member that runs this number of transfers at once.
func jumboBytes(transfers int) int { return min(jumboBytesMax, jumboBytesTotal/max(transfers, 1)) }

// gatherer joins the pages of a move into jumbo messages, if the objects are large enough and the move is fast
// enough.
type gatherer struct {
	bytes int            // the size at which a message is complete
	began time.Time      // when the move began
	items []replica.Item // read, and not offered to the sender yet
}

// add takes the next page, and offers what is ready to s. It reports whether the page is part of a jumbo message.
func (g *gatherer) add(now time.Time, page []replica.Item, isLast bool, s *Sender) (isJumbo bool) {
	g.items = append(g.items, page...)
	isLarge := len(g.items) > 0 && objectBytes(g.items) >= jumboObjectBytesMin*len(g.items)
	isFast := float64(s.progress.Bytes) > jumboRateMin*now.Sub(g.began).Seconds()
	isJumbo = isLarge && isFast && g.bytes >= jumboBytesMin
	switch {
	case !isJumbo:
		s.offer(g.items)
	case isLast || messageBytes(g.items) >= g.bytes:
		s.offerWhole(g.items)
	default:
		return true
	}
	g.items = nil
	return isJumbo
}

// messageBytes returns the size of the items' keys and objects.
func messageBytes(items []replica.Item) int {
	bytes := objectBytes(items)
	for i := range items {
		bytes += int(keyBytes(items[i].Key))
	}
	return bytes
}
