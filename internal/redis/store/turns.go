package store

import (
	"sync"
	"time"

	"github.com/ringd/ringd/internal/redis/command"
)

// turns lets the transactions of one member use a key in the order of their arrival. Locks have no queue, so if many
// transactions polled for the same lock, some would never get it. Safety does not depend on turns.
type turns struct {
	mu struct {
		sync.Mutex
		// last has, for each key in use, the channel that is closed at the end of its last turn.
		last map[command.Key]chan struct{}
	}
}

// await waits until all earlier turns at the keys have ended, and reports whether that was in time. In either case the caller has to
// call end.
func (t *turns) await(keys []command.Key, deadline time.Time) (end func(), isInTime bool) {
	own, late := make(chan struct{}), time.NewTimer(time.Until(deadline))
	defer late.Stop()
	end = func() { t.leave(keys, own) }
	for _, earlier := range t.join(keys, own) {
		select {
		case <-earlier:
		case <-late.C:
			return end, false
		}
	}
	return end, true
}

// join joins the queues of all keys at once, so no two turns wait for each other.
func (t *turns) join(keys []command.Key, own chan struct{}) (earlier []chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.last == nil {
		t.mu.last = make(map[command.Key]chan struct{})
	}
	for _, key := range keys {
		if last := t.mu.last[key]; last != nil && last != own {
			earlier = append(earlier, last)
		}
		t.mu.last[key] = own
	}
	return earlier
}

func (t *turns) leave(keys []command.Key, own chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		if t.mu.last[key] == own {
			delete(t.mu.last, key)
		}
	}
	close(own)
}
