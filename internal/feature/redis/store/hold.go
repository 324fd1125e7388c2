package store

import (
	"errors"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/txn/hold"
)

// errHeld aborts a transaction that needs keys with more than one hash tag while a backup has
// paused such transactions.
var errHeld = errors.New("locking keys: a backup has paused transactions across hash tags")

// WritesAcrossKeysets reports whether the call may write, and declares keys in several keysets (that
// is, with different hash tags or databases). It is false for a call that gives way, whose requests
// need not wait for a backup, because they can run singly.
func (c *Call) WritesAcrossKeysets() bool {
	if !c.MayWrite() || !c.plan.isSpread || c.GivesWay {
		return false
	}
	return c.plan.only == nil || !c.plan.only.Blocks() // a blocking command usually needs only its first key
}

// gate returns the gate at which a backup can still pause the call, or nil.
func (p *activeCall) gate() *hold.Gate {
	if p.wasHeld || !p.call.MayWrite() {
		return nil
	}
	return p.call.Hold
}

func (t *transaction) isHeld() bool { return len(t.copies) > 1 && t.heldAt.IsHeld() }

// awaitHold waits until the backup lets transactions continue. Meanwhile, the call holds no locks
// and no place in a wait queue.
func (p *activeCall) awaitHold() {
	p.wasHeld = true
	began := clock.Now()
	ended := make(chan struct{})
	if p.call.Hold.DelayAdmitted(p.call.Bytes(), p.call.HeldFor, func() { close(ended) }) {
		<-ended
	}
	p.call.Delayed += time.Since(began)
}
