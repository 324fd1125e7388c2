package importing

import (
	"sync"
	"time"
)

const (
	// windowMin is how many items may always be on their way at once, if there are so many workers.
	windowMin = 64
	// slowAfter is the time after which an item counts as slow. More items at once would then only wait longer, and
	// make other clients wait too.
	slowAfter = 250 * time.Millisecond
)

// window limits how many items are on their way at once. Each quick item raises the limit by one, and each slow item
// lowers it by one. So an import fills large frames if the cluster keeps up, and holds back if the cluster is busy or
// has a request_rate.
type window struct {
	most int
	room sync.Cond // of mu
	mu   struct {
		sync.Mutex
		limit, underWay int
	}
}

func newWindow(most int) *window {
	w := &window{most: most}
	w.room.L, w.mu.limit = &w.mu, windowMin
	return w
}

// do waits for room, and then calls store.
func (w *window) do(store func()) {
	w.enter(1)
	began := time.Now()
	store()
	w.leave(1, time.Since(began))
}

// enter waits until n more items may be on their way. It takes their places one by one, as these become free. So n is at most
// windowMin, and above 1 for only one caller at a time.
func (w *window) enter(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for range n {
		for w.mu.underWay >= w.mu.limit {
			w.room.Wait()
		}
		w.mu.underWay++
	}
}

// leave frees the places of n items, which were on their way for the given time.
func (w *window) leave(n int, took time.Duration) {
	step := n
	if took > slowAfter {
		step = -n
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.underWay -= n
	w.mu.limit = max(min(w.mu.limit+step, w.most), windowMin)
	for range 2 * n { // there is room for at most so many more items
		w.room.Signal()
	}
}
