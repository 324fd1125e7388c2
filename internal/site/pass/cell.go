package pass

import (
	"time"

	"github.com/ringd/ringd/replica"
)

// cell is what a session keeps of one cell.
type cell struct {
	s  *Session
	p  *partition
	id replica.Cell

	// flow is nil at first, and after a failure.
	flow *flow
	// dueSince is when the oldest change was reported for which the log has not been asked. It is zero if there is none.
	dueSince time.Time
	// isReady says that the cell is in Session.ready, and isResting that it waits after a failure.
	isReady, isResting bool
	// err and pause are those of the last failure, until the cell has caught up again.
	err   *replica.Error
	pause time.Duration
	// comparedAt is when the last comparing pass ended, in any session.
	comparedAt  time.Time
	hasCaughtUp bool

	echoes echoes
	tally  tally
}

// makeDue notes that the reader may lack changes since the given time.
func (c *cell) makeDue(since time.Time) {
	c.dueSince = earliest(c.dueSince, since)
	c.wake()
}

// wake has advance called once the session has room.
func (c *cell) wake() {
	if !c.isReady && !c.isResting {
		c.isReady, c.s.ready = true, append(c.s.ready, c)
	}
}

func (c *cell) advance() {
	switch c.isReady = false; {
	case c.isResting:
	case c.flow == nil:
		c.flow = &flow{cell: c}
		c.flow.probe()
	default:
		c.flow.advance()
	}
}

// rest gives up the flow, and begins a new one after a pause.
func (c *cell) rest(err *replica.Error) {
	c.dueSince = earliest(c.behindSince(), c.s.now)
	c.flow, c.isResting, c.err, c.pause = nil, true, err, min(max(retryMin, 2*c.pause), retryMax)
	c.s.after(c.pause, func() {
		c.isResting = false
		c.wake()
	})
}

// behindSince returns when the oldest change was reported that the reader has not acknowledged, or the zero time.
func (c *cell) behindSince() time.Time {
	if c.flow == nil || len(c.flow.pages) == 0 {
		return c.dueSince
	}
	return earliest(c.dueSince, c.flow.pages[0].since)
}

// earliest returns the earlier of two times. The zero time is never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
