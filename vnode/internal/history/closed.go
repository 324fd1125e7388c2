package history

import (
	"encoding/binary"
	"time"

	"github.com/ringd/ringd/vnode/internal/records"
)

// The id of an exactly-once request contains the time at which the client generated it. An owner
// *closes* a time: it durably promises to issue no more dots for requests that were generated up to
// then. A request's id may be forgotten once all owners have closed its time. The whole procedure
// is described in vnode/once.go.

// ClosedUpTo returns the cutoff time for exactly-once requests. The vnode refuses to coordinate
// those created at or before it.
func (h *History) ClosedUpTo() time.Time { return h.closedUpTo }

// CloseUpTo advances ClosedUpTo to the given time, and stores it. It ignores an earlier time.
//
//	+--------------+------------------------+----------+
//	| version (1B) | Unix milliseconds (8B) | CRC (4B) |
//	+--------------+------------------------+----------+
func (h *History) CloseUpTo(upTo time.Time) {
	if upTo.After(h.closedUpTo) {
		h.closedUpTo = upTo
		h.batch.Set(h.key(closedRecord), records.Seal(records.EncodeNumber(uint64(upTo.UnixMilli()))))
	}
}

// ClosedByAll returns the earliest ClosedUpTo among the owners of the given class of keys,
// according to their last reports. Every owner refuses exactly-once requests created at or before
// that time.
func (h *History) ClosedByAll(class int) time.Time {
	closed := h.closedUpTo
	for _, id := range h.ownersOf(class) {
		if id != h.view.Self && h.peers[id].ClosedUpTo.Before(closed) {
			closed = h.peers[id].ClosedUpTo
		}
	}
	return closed
}

// LoadClosed loads the time that ClosedUpTo returns. If the record is corrupt, LoadClosed uses the
// present time instead. That is safe, because the lost time can't have been later.
func (h *History) LoadClosed() error {
	encoded, found, err := h.batch.Lookup(h.key(closedRecord))
	if err != nil || !found {
		return err
	}
	body, err := records.Unseal(encoded)
	if err != nil || len(body) != 8 {
		h.batch.ReportUnreadable("the closed time can't be read")
		h.CloseUpTo(h.view.TimeOfDay)
		return nil
	}
	h.closedUpTo = time.UnixMilli(int64(binary.BigEndian.Uint64(body)))
	return nil
}
