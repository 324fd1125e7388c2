package store

import (
	"sync"

	"github.com/ringd/ringd/internal/redis/group"
)

// lanes has a queue for each group for which something waits. One goroutine works each queue off, and an idle group takes no memory.
type lanes[T any] struct {
	spawn func(func())
	// work has to call take until that returns nothing.
	work func(group.ID)

	mu struct {
		sync.Mutex
		waiting map[group.ID][]T // has an entry while a goroutine works for the group
	}
}

func (l *lanes[T]) init(spawn func(func()), work func(group.ID)) {
	l.spawn, l.work, l.mu.waiting = spawn, work, make(map[group.ID][]T)
}

// add adds an item to the queue of a group. It does not block.
func (l *lanes[T]) add(id group.ID, item T) {
	l.mu.Lock()
	queue, isBusy := l.mu.waiting[id]
	l.mu.waiting[id] = append(queue, item)
	l.mu.Unlock()
	if !isBusy {
		l.spawn(func() { l.work(id) })
	}
}

// take empties the queue of a group. If it was empty already, the caller has to stop working for the group.
func (l *lanes[T]) take(id group.ID) []T {
	l.mu.Lock()
	defer l.mu.Unlock()
	queue := l.mu.waiting[id]
	if len(queue) == 0 {
		delete(l.mu.waiting, id)
	} else {
		l.mu.waiting[id] = nil
	}
	return queue
}
