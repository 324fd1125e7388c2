package importing

import (
	"sync"
	"time"
)

const (
	// windowMin is the lowest limit on items in flight, provided that there are enough workers.
	windowMin = 64
	// slowAfter is the time after which an item counts as slow. More concurrency would then only
	// add queueing delay, also for other clients.
	slowAfter = 250 * time.Millisecond
)

// inFlightLimiter is an adaptive limit on the items in flight. Each quick item raises the limit by
// one, and each slow item lowers it by one. An import thus speeds up while the cluster keeps pace,
// and backs off if the cluster is busy or rate-limited.
type inFlightLimiter struct {
	most        int
	hasCapacity sync.Cond // uses mu; signaled when permits become free
	mu          struct {
		sync.Mutex
		limit, inFlight int
	}
}

func newInFlightLimiter(most int) *inFlightLimiter {
	w := &inFlightLimiter{most: most}
	w.hasCapacity.L = &w.mu
	w.mu.limit = windowMin
	return w
}

// do acquires a permit, calls store, and releases the permit.
func (l *inFlightLimiter) do(store func()) {
	l.acquire(1)
	began := time.Now()
	store()
	l.release(1, time.Since(began))
}

// acquire acquires n permits, one by one as they become free. To avoid a deadlock, n must be at most
// windowMin, and only one caller at a time may ask for more than one.
func (l *inFlightLimiter) acquire(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for range n {
		for l.mu.inFlight >= l.mu.limit {
			l.hasCapacity.Wait()
		}
		l.mu.inFlight++
	}
}

// release releases n permits, and adjusts the limit according to how long they were held.
func (l *inFlightLimiter) release(n int, took time.Duration) {
	step := n
	if took > slowAfter {
		step = -n
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.inFlight -= n
	l.mu.limit = max(min(l.mu.limit+step, l.most), windowMin)
	for range 2 * n { // wake up to 2n waiters: n permits were released, and the limit rose by at most n
		l.hasCapacity.Signal()
	}
}
