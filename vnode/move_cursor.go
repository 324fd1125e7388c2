package vnode

import (
	"bytes"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// When a replica slot moves to this member, the objects arrive in key order. The vnode stores a
// *cursor* with them: the last key received, from which an interrupted move resumes.

// afterCursor returns the range of storage keys after the last key received in the current handoff.
func (o *ownership) afterCursor() (lower, upper []byte) {
	return o.batch.After(o.slot.hasKeys, o.slot.lastKey)
}

func (o *ownership) isAfterCursor(k replica.Key) bool {
	lower, _ := o.afterCursor()
	return bytes.Compare(records.DataKey(o.id, k), lower) >= 0
}

// advanceCursor records that the current handoff has delivered all keys up to k. The cursor never
// moves backwards, even if messages are reordered.
func (o *ownership) advanceCursor(k replica.Key) {
	if o.isAfterCursor(k) {
		o.slot.hasKeys = true
		o.slot.lastKey = k
		o.saveSlot()
	}
}
