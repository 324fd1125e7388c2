package store

import (
	"sync"

	"github.com/ringd/ringd/internal/base/waves"
	"github.com/ringd/ringd/internal/redis/group"
)

// lanes has a queue for each group for which something waits. One worker (a reader, a sender or a runner) works each queue off,
// and an idle group takes no memory.
type lanes[T any] struct {
	store *Store
	// work begins a worker, in a job of its loop. The worker has to call takeWaiting until that returns nothing, and then leave.
	work  func(lane[T])
	waves *waves.Waves[group.ID]

	mu struct {
		sync.Mutex
		waiting map[group.ID][]T // has an entry while the group has a worker, or waits for its wave
	}
}

func (ls *lanes[T]) init(s *Store, work func(lane[T])) {
	ls.store, ls.work, ls.mu.waiting = s, work, make(map[group.ID][]T)
	ls.waves = waves.New(func(ids []group.ID) {
		l := s.loops.pick()
		l.do(func() {
			for _, id := range ids {
				work(lane[T]{Store: s, id: id, loop: l, of: ls, isInWave: true})
			}
		})
	})
}

// add adds an item to the queue of a group. It does not block. The caller is a worker, a spawned goroutine, or inside Store.calls.
func (ls *lanes[T]) add(id group.ID, item T) {
	if ls.join(id, item) {
		l := ls.store.loops.pick()
		l.do(func() { ls.work(lane[T]{Store: ls.store, id: id, loop: l, of: ls}) })
	}
}

// addInWave is like add, but the worker of an idle group begins with a wave. The client is as in waves.Waves.Add.
func (ls *lanes[T]) addInWave(id group.ID, item T, client any) {
	if ls.join(id, item) {
		ls.waves.Add(id, client)
	}
}

// join adds an item to the queue of a group, and reports whether the group needs a worker.
func (ls *lanes[T]) join(id group.ID, item T) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	queue, isBusy := ls.mu.waiting[id]
	if ls.mu.waiting[id] = append(queue, item); !isBusy {
		ls.store.working.Add(1)
	}
	return !isBusy
}

// A lane is what a worker has of its group's queue.
type lane[T any] struct {
	*Store
	id   group.ID
	loop *loop
	of   *lanes[T]
	// isInWave says that the wave counts the worker as under way. It does so until the worker asks for items a second time.
	isInWave, hasTaken bool
}

// takeWaiting empties the queue. If it was empty already, the worker has to call leave.
func (l *lane[T]) takeWaiting() []T {
	if l.isInWave && l.hasTaken {
		l.isInWave = false
		l.of.waves.Done(1)
	}
	l.hasTaken = true
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	queue := l.of.mu.waiting[l.id]
	if len(queue) == 0 {
		delete(l.of.mu.waiting, l.id)
	} else {
		l.of.mu.waiting[l.id] = nil
	}
	return queue
}

// leave ends the worker. Store.Close waits for that.
func (l *lane[T]) leave() { l.working.Done() }
