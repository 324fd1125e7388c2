package pacing

import (
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/clock"
)

// changesMin is how often the tenant has to change within admission.SharedFor. A single request of
// another tenant makes two changes, and is over before turns could help it.
const changesMin = 3

// sharingDetector tells whether several tenants use the member. A lone tenant only reads its fields.
type sharingDetector struct {
	last    atomic.Int32  // the tenant of the last request plus one, or 0 before the first
	changes atomic.Uint64 // how often last has changed
	// changedAt is a ring buffer with the times of the latest changes, in Unix nanoseconds.
	changedAt [changesMin]atomic.Int64
}

func (d *sharingDetector) see(t admission.Tenant) {
	id := int32(t) + 1
	if d.last.Load() == id {
		return
	}
	if before := d.last.Swap(id); before != 0 && before != id {
		d.changedAt[d.changes.Add(1)%changesMin].Store(clock.Now().UnixNano())
	}
}

func (d *sharingDetector) isShared() bool {
	oldest := time.Unix(0, d.changedAt[(d.changes.Load()+1)%changesMin].Load())
	return clock.Now().Sub(oldest).Abs() < admission.SharedFor // the clock may have been set back
}
