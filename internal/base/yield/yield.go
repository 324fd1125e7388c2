// Package yield lets background work give its processor to requests.
//
// Go polls the network only when a processor is idle, or every 10 ms, and asynchronous syncs complete
// through the same poller. So while background work holds the processors, a request waits at each
// hop. A limit on bytes per second doesn't help, because the work still comes in bursts.
package yield

import (
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// timeSlice is how long background work runs between two yields. A yield takes a few system calls.
	timeSlice = 250 * time.Microsecond
	// waitFactor bounds the time spent in yields, as a multiple of the time between them. On a
	// saturated machine a yield takes milliseconds, and background work would otherwise starve.
	waitFactor = 2
	// creditMax is how much running time the work may fall behind that bound. Without it, each long wait
	// would be followed by a long time without a yield, just when requests are queued.
	creditMax = time.Second
	// chunkBytes is about how much can be compressed or encrypted in a time slice.
	chunkBytes = 16 << 10
)

// A Yielder divides the background work of one member into time slices. Its goroutines share the
// slices, because one yield is enough to poll the network. A nil Yielder never yields.
type Yielder struct {
	handOver  func()
	began     time.Time
	isEnabled atomic.Bool
	sliceEnd  atomic.Int64 // as a time since began, like the times below

	mu struct {
		sync.Mutex
		// resumed is when the last yield ended.
		resumed time.Duration
		// paidAt is when the work will have run long enough to make up for all yields so far.
		paidAt time.Duration
	}
}

// New returns a Yielder that is disabled.
func New() *Yielder { return &Yielder{handOver: handOver, began: time.Now()} }

// SetEnabled says whether background work should yield.
func (y *Yielder) SetEnabled(isEnabled bool) {
	if y != nil {
		y.isEnabled.Store(isEnabled)
	}
}

// IsEnabled reports whether background work yields.
func (y *Yielder) IsEnabled() bool { return y != nil && y.isEnabled.Load() }

// Yield lets other work run if the time slice is over. It is cheap enough to be called for each
// record. The caller must hold no lock that a request needs.
func (y *Yielder) Yield() {
	if !y.IsEnabled() {
		return
	}
	now := time.Since(y.began)
	if now < time.Duration(y.sliceEnd.Load()) {
		return
	}
	y.sliceEnd.Store(int64(now + timeSlice))
	y.handOver()
	y.resume(now)
}

// resume charges a yield that began at the given time, and begins the next time slice.
func (y *Yielder) resume(yielded time.Duration) {
	y.mu.Lock()
	defer y.mu.Unlock()
	now := time.Since(y.began)
	from := max(yielded, y.mu.resumed) // concurrent yields count once
	waited := now - from
	y.mu.resumed = now
	y.mu.paidAt = max(y.mu.paidAt, from) + waited + waited/waitFactor
	y.sliceEnd.Store(int64(max(now+timeSlice, y.mu.paidAt-creditMax)))
}

// Write writes p to w in chunks, and calls Yield before each. It is for writers that compute or copy,
// such as hashes and files.
func (y *Yielder) Write(w io.Writer, p []byte) error {
	for chunk := range slices.Chunk(p, chunkBytes) {
		y.Yield()
		if _, err := w.Write(chunk); err != nil {
			return err
		}
	}
	return nil
}
