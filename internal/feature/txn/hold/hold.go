// Package hold lets a backup briefly pause a member's new multi-key transactions, so that it can
// find a moment when none is in progress. Such a pause is called a hold. A transaction waits before
// it acquires any lock, so it blocks no other request. Correctness does not depend on holds.
package hold

import (
	"sync"
	"time"
)

const (
	// For is how long Gate.Begin pauses transactions, unless Gate.End is called sooner.
	For = time.Second
	// waitingMax and waitingBytesMax limit the number and total size of paused transactions. Further
	// transactions proceed immediately. The limits are half of the admission queue and a small part of
	// the write budget, so that a pause never causes requests to be rejected.
	waitingMax      = 512
	waitingBytesMax = 4 << 20
	// admittedMax limits the paused transactions that have already passed admission control. It is low
	// because they keep their admission permits, of which a loaded member has few.
	admittedMax = 32
)

// A Gate pauses a member's new transactions on behalf of a backup. The zero value is open, and
// ready for use.
type Gate struct {
	mu struct {
		sync.Mutex
		hold *activeHold // nil while the gate is open
	}
}

type activeHold struct {
	expiry *time.Timer
	// waiting holds one timer per paused transaction. The transaction resumes when its timer fires.
	waiting []*time.Timer
	bytes   int
	// admitted counts the transactions that reached this pause after passing admission control (see
	// DelayAdmitted).
	admitted int
}

// Begin starts pausing new transactions. It does not extend a pause that is already in progress.
func (g *Gate) Begin() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.hold == nil {
		g.mu.hold = &activeHold{expiry: time.AfterFunc(For, g.End)}
	}
}

// End ends the current pause, if any, and resumes the waiting transactions.
func (g *Gate) End() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.hold == nil {
		return
	}
	g.mu.hold.expiry.Stop()
	for _, timer := range g.mu.hold.waiting {
		if timer.Stop() {
			timer.Reset(0)
		}
	}
	g.mu.hold = nil
}

// IsHeld reports whether transactions are currently paused. g may be nil.
func (g *Gate) IsHeld() bool {
	if g == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.hold != nil
}

// Delay reports whether a transaction of the given size has to wait. If so, another goroutine calls
// resume at the end of the hold, or after atMost.
func (g *Gate) Delay(bytes int, atMost time.Duration, resume func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.hold.delay(bytes, atMost, resume)
}

// DelayAdmitted is like Delay, for a transaction that has passed admission.
func (g *Gate) DelayAdmitted(bytes int, atMost time.Duration, resume func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	h := g.mu.hold
	if h == nil || h.admitted == admittedMax {
		return false
	}
	h.admitted++
	return h.delay(bytes, atMost, resume)
}

func (h *activeHold) delay(bytes int, atMost time.Duration, resume func()) bool {
	if h == nil || len(h.waiting) >= waitingMax || h.bytes >= waitingBytesMax {
		return false
	}
	h.bytes += bytes
	h.waiting = append(h.waiting, time.AfterFunc(atMost, resume))
	return true
}
