package store

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

const (
	// A keyset counts as contended if, within contentionWindow, contendedWaits transactions
	// whose first key is in that keyset had to wait.
	contendedWaits   = 100
	contentionWindow = time.Minute
	// contendersMax is the maximum number of keysets tracked during one contentionWindow.
	contendersMax = 1024
	// contendedWaitMin is the shortest time in the local wait queue that counts as contention.
	contendedWaitMin = time.Millisecond
)

// contentionDetector notices that transactions across keysets keep waiting for the same keys, which
// a shared hash tag would avoid. It is safe for concurrent use.
type contentionDetector struct {
	mu struct {
		sync.Mutex
		waits      map[keyset.ID]int
		windowEnd  time.Time
		isReported bool
	}
}

// recordWait counts a transaction that had to wait, under the keyset of its first key. It returns
// true only once: the first time that any keyset reaches contendedWaits.
func (c *contentionDetector) recordWait(first keyset.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.isReported {
		return false
	}
	if now := clock.Now(); now.After(c.mu.windowEnd) || len(c.mu.waits) == contendersMax {
		c.mu.waits = make(map[keyset.ID]int)
		c.mu.windowEnd = now.Add(contentionWindow)
	}
	c.mu.waits[first]++
	c.mu.isReported = c.mu.waits[first] == contendedWaits
	return c.mu.isReported
}
