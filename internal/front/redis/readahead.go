package redis

import (
	"errors"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

var errHungUp = errors.New("the connection has ended")

// readAhead keeps what the client sends behind a blocking command, because only so does the end of the connection show. It returns
// nil at a time, or after a call of conn.rouse, once it has read all that has arrived.
func (in *input) readAhead(until time.Time, isRoused *atomic.Bool) error {
	c := in.conn
	for isOver := false; ; {
		_ = c.raw.SetReadDeadline(until)
		if isOver = isOver || isRoused.Load(); c.isEnding.Load() { // rouse and end may have set their deadlines before this one
			return errHungUp
		}
		if isOver {
			if !isReadable(c.raw) {
				return nil
			}
			_ = c.raw.SetReadDeadline(clock.Now().Add(gatherWithin))
		}
		in.ahead = slices.Grow(in.ahead, 1)
		n, err := c.stream.Read(in.ahead[len(in.ahead):cap(in.ahead)])
		in.ahead = in.ahead[:len(in.ahead)+n]
		switch {
		case n > 0 && !c.share.take(n):
			c.share.force(n)
			return errNoRoom
		case errors.Is(err, os.ErrDeadlineExceeded):
			isOver = true
		case err != nil:
			return errHungUp
		}
	}
}

// takeAhead moves bytes that were read ahead to p.
func (in *input) takeAhead(p []byte) int {
	n := copy(p, in.ahead)
	if in.ahead = in.ahead[n:]; len(in.ahead) == 0 {
		in.ahead = nil
	}
	in.conn.share.release(n)
	return n
}
