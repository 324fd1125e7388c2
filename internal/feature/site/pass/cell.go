package pass

import (
	"time"

	"github.com/ringd/ringd/replica"
)

// cell is a session's state for one subset of the keys that two sites replicate as a unit. The
// range is one partition of whichever site has more partitions.
type cell struct {
	s  *Session
	p  *partition
	id replica.Cell

	// flow sends the cell's changes to the other site. It is nil at first, and after a failure.
	flow *cellSender
	// dueSince is the time of the oldest reported change that was not yet read from the log, or zero.
	dueSince time.Time
	// isReady is true if the cell is queued in Session.ready. isBackingOff is true while it waits to
	// retry after a failure.
	isReady, isBackingOff bool
	// err is the last failure, and pause its backoff. Both are reset when the cell has caught up.
	err   *replica.Error
	pause time.Duration
	// comparedAt is when the cell's keys were last fully compared between the sites, by any session.
	comparedAt  time.Time
	hasCaughtUp bool

	echoes     echoFilter
	divergence divergenceCount
}

// makeDue records that the receiving site may lack changes made since the given time, and queues
// the cell for sending.
func (c *cell) makeDue(since time.Time) {
	c.dueSince = earliest(c.dueSince, since)
	c.wake()
}

// wake queues the cell, so that c.advance is called once the session has capacity.
func (c *cell) wake() {
	if !c.isReady && !c.isBackingOff {
		c.isReady = true
		c.s.ready = append(c.s.ready, c)
	}
}

func (c *cell) advance() {
	c.isReady = false
	switch {
	case c.isBackingOff:
	case c.flow == nil:
		c.flow = &cellSender{cell: c}
		c.flow.probe()
	default:
		c.flow.advance()
	}
}

// backOff discards the cell's sender after a failure, and starts a new one after a backoff.
func (c *cell) backOff(err *replica.Error) {
	c.dueSince = earliest(c.behindSince(), c.s.now)
	c.flow = nil
	c.isBackingOff = true
	c.err = err
	c.pause = min(max(retryMin, 2*c.pause), retryMax)
	c.s.after(c.pause, func() {
		c.isBackingOff = false
		c.wake()
	})
}

// behindSince returns the time of the oldest reported change that the receiver has not
// acknowledged, or zero.
func (c *cell) behindSince() time.Time {
	if c.flow == nil || len(c.flow.pages) == 0 {
		return c.dueSince
	}
	return earliest(c.dueSince, c.flow.pages[0].since)
}

// earliest returns the earlier of two times. A zero time is ignored.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
