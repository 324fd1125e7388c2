// Package pause notices that the process has not run for a while, because it was stopped, swapped
// out, or frozen with its container or virtual machine.
//
// During a pause, requests wait in the sockets, and their senders may give them up. A member that
// began such a write afterwards could undo later ones. A request doesn't tell its age, so all that
// are read just after a pause count as having waited through it.
package pause

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// tickEvery is how often a Detector records that the process runs. So it overestimates a pause by
	// up to this time.
	tickEvery = 250 * time.Millisecond
	// lengthMin is the shortest gap between two ticks that counts as a pause.
	lengthMin = 3 * tickEvery
	// backlogWithin is how long a member may take to read what has arrived during a pause.
	backlogWithin = time.Second
)

// Pause is a time in which the process did not run.
type Pause struct {
	Length time.Duration
	Ended  time.Time
}

// Detector notices pauses while its method Run runs. It is safe for concurrent use. The zero value
// is ready for use.
type Detector struct {
	mu     sync.Mutex // serializes the changes of latest
	latest atomic.Pointer[observation]
}

// observation is the time of a tick, with the last pause before it.
type observation struct {
	at    time.Time
	pause Pause
}

// Run watches for pauses until ctx ends.
func (d *Detector) Run(ctx context.Context) {
	d.latest.Store(&observation{at: clock.Now()})
	clock.Every(ctx, tickEvery, func() { d.tick() })
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latest.Store(nil)
}

// tick records that the process runs. It returns nil if Run has returned.
func (d *Detector) tick() *observation {
	d.mu.Lock()
	defer d.mu.Unlock()
	last := d.latest.Load()
	if last == nil {
		return nil
	}
	next := &observation{at: clock.Now(), pause: last.pause}
	if gap := next.at.Sub(last.at); gap >= lengthMin {
		next.pause = Pause{Length: gap, Ended: next.at}
		if last.at.Equal(last.pause.Ended) { // the process has hardly run, so the earlier backlog still waits
			next.pause.Length = max(gap, last.pause.Length)
		}
	}
	d.latest.Store(next)
	return next
}

// Delayed returns the pause through which a request may have waited, if there is one. The argument
// is when the request was read from its socket. The zero time means now.
func (d *Detector) Delayed(readAt time.Time) (Pause, bool) {
	last := d.latest.Load()
	if last != nil && time.Since(last.at) >= lengthMin {
		last = d.tick() // the caller has woken up before Run
	}
	if last == nil || last.pause.Length == 0 {
		return Pause{}, false
	}
	if readAt.IsZero() {
		readAt = clock.Now()
	}
	return last.pause, readAt.Sub(last.pause.Ended) < backlogWithin
}
