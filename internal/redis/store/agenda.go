package store

import (
	"context"
	"sync"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/redis/group"
)

const (
	// collectAfter is how long a group's changes gather before its garbage is collected.
	collectAfter = 5 * time.Second
	// agendaMax bounds the groups of an agenda. The others wait for the next search.
	agendaMax = 100_000
)

// An agenda has the groups that may have garbage, each with the time at which to collect it. It is safe for concurrent use.
type agenda struct {
	mu struct {
		sync.Mutex
		due map[group.ID]time.Time
	}
}

// note says that a group may have garbage from a time on.
func (a *agenda) note(id group.ID, from time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mu.due == nil {
		a.mu.due = make(map[group.ID]time.Time)
	}
	at := from.Add(collectAfter)
	if before, isNoted := a.mu.due[id]; isNoted && at.Before(before) || !isNoted && len(a.mu.due) < agendaMax {
		a.mu.due[id] = at
	}
}

// takeDue waits for collectAfter at least, and then removes and returns the groups whose time has come. It reports false once ctx ends.
func (a *agenda) takeDue(ctx context.Context) (ids []group.ID, goesOn bool) {
	if !clock.Sleep(ctx, collectAfter) {
		return nil, false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := clock.Now()
	for id, at := range a.mu.due {
		if !now.Before(at) {
			ids = append(ids, id)
			delete(a.mu.due, id)
		}
	}
	return ids, true
}
