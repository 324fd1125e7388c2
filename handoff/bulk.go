package handoff

import (
	"time"

	"github.com/ringd/ringd/replica"
)

const (
	// bulkBytes is the size of a bulk message. The new owner can store so much as finished tables, at half the cost of
	// other messages. But the requests of its clients wait while it does, so the message is no larger.
	bulkBytes = 4 << 20
	// bulkObjectBytesMin is the least average size of the objects in a bulk message. A message of smaller objects would
	// have so many that clients wait too long.
	bulkObjectBytesMin = 512
	// bulkRateMin is how many bytes per second the new owner must have acknowledged so far. At that rate, the bulk
	// messages under way are answered within a few seconds. Over a slower link they would time out.
	bulkRateMin = 2 << 20
)

// gatherer joins the pages of a move into bulk messages, where these are of use.
type gatherer struct {
	began time.Time      // when the move began to send
	items []replica.Item // read, and not offered to the sender yet
}

// add takes the next page, and offers what is ready to s. It reports whether the objects travel in bulk.
func (g *gatherer) add(now time.Time, page []replica.Item, isLast bool, s *Sender) (isBulk bool) {
	g.items = append(g.items, page...)
	size, acked := objectBytes(g.items), float64(s.progress.Bytes)
	isBulk = len(g.items) > 0 && size >= bulkObjectBytesMin*len(g.items) && acked > bulkRateMin*now.Sub(g.began).Seconds()
	switch {
	case !isBulk:
		s.offer(g.items)
	case size >= bulkBytes || isLast:
		s.offerWhole(g.items)
	default:
		return true
	}
	g.items = nil
	return isBulk
}
