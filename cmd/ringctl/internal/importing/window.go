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
	w.mu.Lock()
	for w.mu.underWay >= w.mu.limit {
		w.room.Wait()
	}
	w.mu.underWay++
	w.mu.Unlock()

	began := time.Now()
	store()
	step := 1
	if time.Since(began) > slowAfter {
		step = -1
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.underWay--
	w.mu.limit = max(min(w.mu.limit+step, w.most), windowMin)
	// There is room for at most two more items.
	w.room.Signal()
	w.room.Signal()
}
