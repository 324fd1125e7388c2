package store

import (
	"errors"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// errHeld ends an attempt that would lock a second group while a backup delays such transactions.
var errHeld = errors.New("a backup delays the transaction")

// WritesAcrossGroups reports whether the call declares what makes it a writing transaction over several groups.
func (c *Call) WritesAcrossGroups() bool {
	if !c.MayWrite() || !c.plan.isSpread {
		return false
	}
	return c.plan.only == nil || !c.plan.only.Blocks() // a blocking command mostly needs only its first key
}

func (t *transaction) isHeld() bool {
	return len(t.copies) > 1 && !t.wasHeld && t.call.MayWrite() && t.call.Hold.IsHeld()
}

// awaitHold waits for the end of the hold. The call has neither locks nor turns meanwhile.
func (p *progress) awaitHold() {
	p.wasHeld = true
	began := clock.Now()
	ended := make(chan struct{})
	if p.call.Hold.DelayAdmitted(p.call.Bytes(), p.call.HeldFor, func() { close(ended) }) {
		<-ended
	}
	p.call.Delayed += time.Since(began)
}
