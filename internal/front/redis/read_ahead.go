package redis

import (
	"errors"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// backlogBytesMax is about what the socket buffers at both ends of a connection can hold.
	backlogBytesMax = 10 << 20
	// backlogWithin is how long the content of these buffers may take to arrive.
	backlogWithin = 200 * time.Millisecond
)

var errHungUp = errors.New("blocking command canceled: the connection has ended")

// readAhead buffers what the client sends after a blocking command, because reading is the only way
// to notice a hang-up. It returns nil at the given time or after conn.wake, once it has read all
// available bytes.
func (in *commandReader) readAhead(until time.Time, isWoken *atomic.Bool) error {
	c := in.conn
	for isOver := false; ; {
		_ = c.raw.SetReadDeadline(until)
		isOver = isOver || isWoken.Load()
		if c.isEnding.Load() { // SetReadDeadline above may have undone an interrupt by conn.wake or conn.end
			return errHungUp
		}
		if isOver {
			if !isReadable(c.raw) {
				return nil
			}
			_ = c.raw.SetReadDeadline(clock.Now().Add(gatherWithin))
		}
		n, err := in.appendAhead()
		switch {
		case n > 0 && !c.share.take(n):
			c.share.force(n)
			return errBuffersFull
		case errors.Is(err, os.ErrDeadlineExceeded):
			isOver = true
		case err != nil:
			return errHungUp
		}
	}
}

// readBacklog buffers what the client has sent during a pause of the member. If that has filled the
// socket's buffer, a hang-up arrives only after it. Most of the memory budget is left for commands.
func (in *commandReader) readBacklog() {
	c := in.conn
	if !isReadable(c.raw) {
		return
	}
	budget := c.share.budget
	began := clock.Now()
	for len(in.ahead) < backlogBytesMax && budget.Used() < budget.Capacity()/4 {
		_ = c.raw.SetReadDeadline(clock.Now().Add(backlogWithin))
		n, err := in.appendAhead()
		c.share.force(n)
		hasEnded := err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
		if hasEnded || (time.Since(began) >= backlogWithin && !isReadable(c.raw)) {
			return
		}
	}
}

// appendAhead reads from the connection once. The caller must charge the bytes to conn.share.
func (in *commandReader) appendAhead() (int, error) {
	in.ahead = slices.Grow(in.ahead, 1)
	n, err := in.conn.stream.Read(in.ahead[len(in.ahead):cap(in.ahead)])
	in.ahead = in.ahead[:len(in.ahead)+n]
	return n, err
}

// takeAhead moves bytes that were read ahead to p.
func (in *commandReader) takeAhead(p []byte) int {
	n := copy(p, in.ahead)
	in.ahead = in.ahead[n:]
	if len(in.ahead) == 0 {
		in.ahead = nil
	}
	in.conn.share.release(n)
	return n
}
