package store

import (
	"sync"

	"github.com/ringd/ringd/internal/base/waves"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

// keysetQueues holds one work queue for each Redis keyset that has pending work. A single
// worker (a keysetReader, batchSender or keysetRunner) drains each queue. Idle keysets use no memory.
type keysetQueues[T any] struct {
	store *Store
	// work starts a worker, and runs on the worker's loop. The worker must call takeWaiting until it
	// returns nothing, and then call leave.
	work  func(queueConsumer[T])
	waves *waves.Batcher[keyset.ID]

	mu struct {
		sync.Mutex
		waiting map[keyset.ID][]T // a keyset is present while its worker is running or about to start
	}
}

func (qs *keysetQueues[T]) init(s *Store, work func(queueConsumer[T])) {
	qs.store = s
	qs.work = work
	qs.mu.waiting = make(map[keyset.ID][]T)
	qs.waves = waves.New(waves.CheapInFlightMin, func(ids []keyset.ID) {
		l := s.loops.pick()
		l.do(func() {
			for _, id := range ids {
				work(queueConsumer[T]{Store: s, id: id, loop: l, of: qs, isInWave: true})
			}
		})
	})
}

// add appends item to the given keyset's queue, and starts a worker if there is none. It does not
// block. So that Store.Close can't miss the work, the caller must be a queue worker, run under
// Store.spawn, or have entered Store.calls.
func (qs *keysetQueues[T]) add(id keyset.ID, item T) {
	if qs.join(id, item) {
		l := qs.store.loops.pick()
		l.do(func() { qs.work(queueConsumer[T]{Store: qs.store, id: id, loop: l, of: qs}) })
	}
}

// addInWave is like add, but if the keyset has no worker yet, it delays starting one briefly, so
// that the workers of several keysets start together (a wave).
func (qs *keysetQueues[T]) addInWave(id keyset.ID, item T) {
	if qs.join(id, item) {
		qs.waves.Add(id)
	}
}

// join adds an item to the queue of a keyset, and reports whether the keyset needs a worker.
func (qs *keysetQueues[T]) join(id keyset.ID, item T) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	queue, isBusy := qs.mu.waiting[id]
	qs.mu.waiting[id] = append(queue, item)
	if !isBusy {
		qs.store.working.Add(1)
	}
	return !isBusy
}

// A queueConsumer is a worker's handle on its keyset's queue.
type queueConsumer[T any] struct {
	*Store
	id   keyset.ID
	loop *eventLoop
	of   *keysetQueues[T]
	// isInWave is true while a worker started by addInWave has yet to report to waves.Batcher that
	// its first items are finished. It reports that in its second call of takeWaiting. hasTaken
	// records that the first call has happened.
	isInWave, hasTaken bool
}

// takeWaiting removes and returns all queued items. If there are none, the worker must call l.leave
// and stop.
func (l *queueConsumer[T]) takeWaiting() []T {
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

// leave marks the worker as finished. Store.Close waits until all workers have called it.
func (l *queueConsumer[T]) leave() { l.working.Done() }
