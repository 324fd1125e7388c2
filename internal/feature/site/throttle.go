package site

import (
	"sync"
	"time"
)

// throttle limits the bulk copying on a connection to its share of the link's CopyRate. It is safe
// for concurrent use.
type throttle struct {
	// rate is in bytes per second. Zero means unlimited.
	rate float64
	mu   struct {
		sync.Mutex
		paidUntil time.Time
	}
}

func (c *connection) newThrottle() *throttle {
	return &throttle{rate: float64(c.link.CopyRate) * float64(len(c.cells)) / float64(c.cellCount())}
}

// wait accounts for a page of the given size, and returns how long to delay it to stay within the
// rate.
func (t *throttle) wait(now time.Time, bytes int) time.Duration {
	if t.rate == 0 || bytes == 0 {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	wait := max(0, t.mu.paidUntil.Sub(now))
	t.mu.paidUntil = now.Add(wait + time.Duration(float64(bytes)/t.rate*float64(time.Second)))
	return wait
}

// pageBytes returns the page size that limits a burst to one second at the throttle's rate. The
// result never exceeds the given default size.
func (t *throttle) pageBytes(usual int) int {
	const least = 4 << 10
	if t.rate == 0 {
		return usual
	}
	return int(min(max(least, t.rate), float64(usual)))
}
