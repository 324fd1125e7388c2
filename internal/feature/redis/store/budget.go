package store

import (
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
)

var errNoMemory = &replica.Error{
	Kind: replica.KindOverloaded, RetryAfter: time.Second / 10,
	Message: "can't load Redis keys: commands in progress have used up the member's memory for them (--memory)",
}

// A memoryReservation is the share of a memory limit that one Call or keysetRunner holds. It is safe for
// concurrent use.
type memoryReservation struct {
	memory.Reservation
	// forBatches is the memory taken up by the command batches that a keysetRunner is executing. The
	// limit refuses a request only if other requests have filled it, so grow counts these bytes as
	// the runner's own. Otherwise the batches could use up the memory needed to execute them.
	forBatches int64
	// forPages is the part of the reservation that is used for loaded pages of large values.
	forPages atomic.Int64
}

func newReservation(limit *memory.Limit) memoryReservation {
	return memoryReservation{Reservation: memory.Reservation{Of: limit}}
}

// grow reserves more bytes. They stay reserved until Release, even if grow returns an error.
func (r *memoryReservation) grow(bytes int) error {
	held := r.Add(int64(bytes))
	switch forKeys := held - r.forPages.Load(); {
	case forKeys > keyset.CallBytesMax && forKeys > int64(bytes):
		return keyset.ErrTooMuch
	case bytes > 0 && !r.Of.Admits(held+r.forBatches):
		return errNoMemory
	}
	return nil
}

// growForPage is like grow, for a loaded page. Pages are exempt from keyset.CallBytesMax, and may
// use the entire memory limit.
func (r *memoryReservation) growForPage(bytes int) error {
	switch held := r.Add(int64(bytes)); {
	case r.forPages.Add(int64(bytes)) > r.Of.Most():
		return command.OwnRefusal("ERR the commands read too much of large keys at once (redis_calls): ask for less, scan the keys, or raise --memory")
	case !r.Of.Admits(held):
		return errNoMemory
	}
	return nil
}

// beginStep resets the count of loaded page bytes before the next operation in a batch. It reports
// whether the earlier operations have left enough memory to run it.
func (r *memoryReservation) beginStep() bool {
	r.forPages.Store(0)
	return r.Held() < r.Of.Most()/2
}

// Release frees the entire reservation.
func (r *memoryReservation) Release() {
	r.Reservation.Release()
	r.forPages.Store(0)
}
