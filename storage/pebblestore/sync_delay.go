package pebblestore

import (
	"sync/atomic"
	"time"
)

const (
	// busySyncDelay is how long the write-ahead log waits between two syncs while much is written.
	// More writes then share a sync and its cost, and few of them take noticeably longer.
	busySyncDelay = time.Millisecond
	// busyOperations is how many operations have to be written between two syncs for busySyncDelay
	// to apply. About thirty puts write that many. If fewer clients are waiting, a delay would only
	// slow them down.
	busyOperations = 32
	// delayedCoresMax is the most cores with which busySyncDelay applies. Syncs take at most one core,
	// so a larger machine has little to save, and its other cores would idle during the delay.
	delayedCoresMax = 4
)

// syncDelay decides how long the write-ahead log waits between two syncs.
type syncDelay struct {
	cores      int
	operations atomic.Int64 // written since the last sync
}

func (d *syncDelay) wrote(operations int) { d.operations.Add(int64(operations)) }

// next returns how long to wait before the next sync. Pebble calls it after each sync.
func (d *syncDelay) next() time.Duration {
	if d.operations.Swap(0) < busyOperations || d.cores > delayedCoresMax {
		return 0
	}
	return busySyncDelay
}
