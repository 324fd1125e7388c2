package entity

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/event"
	"github.com/ringd/ringd/replica"
)

// wake is an entry in the index of timers. It says that an entity has to be woken up at some time.
type wake struct {
	// Due is in Unix milliseconds.
	Due int64 `json:"due"`
	// Nonce makes the entry unique, so that an entry which was removed is never relied on again. It is odd if the entity's
	// own member has scheduled the entry.
	Nonce uint32 `json:"nonce"`
}

const wakeBytes = 8 + 4

// element returns w as an element of the index. Elements sort by their times.
func (w wake) element(key string) string {
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(w.Due)), w.Nonce)) + key
}

// parseElement is the inverse of element. It reports false for anything else.
func parseElement(element string) (w wake, key string, ok bool) {
	if len(element) <= wakeBytes {
		return w, "", false
	}
	b := []byte(element[:wakeBytes])
	return wake{int64(binary.BigEndian.Uint64(b)), binary.BigEndian.Uint32(b[8:])}, element[wakeBytes:], true
}

func (w wake) isScheduled() bool { return w.Nonce&1 == 1 }

// timerRetry is how long after a failure a timer fires again.
const timerRetry = 10 * time.Second

// arm makes the invariant of record.Wake hold for a record that is about to be stored.
func (e *entity) arm(ctx context.Context, next *record) error {
	if len(next.Timers) == 0 {
		next.Wake = wake{}
		return nil
	}
	first := slices.Min(slices.Collect(maps.Values(next.Timers)))
	if next.Wake != (wake{}) && next.Wake.Due <= first || e.runner.timers == nil {
		return nil // a wake-up that comes too early only arms the next one
	}
	next.Wake = wake{Due: first, Nonce: rand.Uint32() &^ 1}
	if first <= now()+horizon.Milliseconds() {
		next.Wake.Nonce |= 1
	}
	return errorOf(e.runner.timers.add(ctx, e.Key, next.Wake), "the entity's timer can't be stored", false)
}

// wakeUp carries out a call with replica.TargetTimers. The entity has just read its record.
func (e *entity) wakeUp(ctx context.Context, t *turn) error {
	w, _, ok := parseElement(string(t.Body))
	if !ok {
		return replica.Invalid("body", "names no wake-up")
	}
	if w != e.record.Wake {
		// The entry may belong to a write of another copy that is still under way. After a write of this copy, that write
		// can't succeed any more, and the entry can go.
		if err := e.store(ctx, e.record); err != nil {
			return err
		}
		e.runner.timers.retire(e.Key, w)
		return nil
	}
	name, isDue := e.record.firstDue()
	if !isDue {
		return e.storeWoken(e.record)
	}
	next, failure := e.fire(ctx, name)
	if failure == nil {
		err := e.storeWoken(next)
		if err == nil {
			e.runner.metrics.ObserveTimer(true)
		}
		if err == nil || replica.KindOf(err) != replica.KindInvalid {
			return err
		}
		failure = err // the state has become too large
	}
	return e.postpone(name, failure)
}

// storeWoken stores a record that no longer relies on the wake-up that has come. It has its own time, because a handler may
// have used up that of the turn.
func (e *entity) storeWoken(next record) error {
	ctx, cancel := context.WithTimeout(e.runner.host.ctx, e.runner.def.Limits.Timeout+replica.DefaultTimeout)
	defer cancel()
	next.Wake = wake{}
	return e.store(ctx, next)
}

// firstDue returns the timer that has been due for the longest time.
func (r record) firstDue() (name string, isDue bool) {
	by := now() + 1
	for n, at := range r.Timers {
		if at < by || at == by && isDue && n < name {
			name, by, isDue = n, at, true
		}
	}
	return name, isDue
}

// fire runs the handler of a timer, and returns the record after it.
func (e *entity) fire(ctx context.Context, name string) (record, error) {
	answer, err := e.runHandler(ctx, "OnTimer", func(ctx context.Context) ([]byte, error) {
		e.CancelTimer(name)
		return nil, e.runner.def.OnTimer(ctx, e.typed, name)
	})
	switch {
	case err != nil:
		return record{}, err
	case answer.Failed:
		return record{}, errors.New(string(answer.Body))
	}
	return e.outcome(false)
}

// postpone takes back the changes of a timer that has failed, and sets the timer again. If it stayed due, it would block
// the entity's later timers.
func (e *entity) postpone(name string, failure error) error {
	r := e.runner
	r.metrics.ObserveTimer(false)
	event.TimerFailed.Report(r.host.log, "service", r.def.Name, "key", e.Key, "timer", name, "error", failure.Error())
	next, err := e.outcome(true)
	if err != nil {
		return err
	}
	next.Timers = maps.Clone(next.Timers)
	next.Timers[name] = now() + timerRetry.Milliseconds()
	return e.storeWoken(next)
}
