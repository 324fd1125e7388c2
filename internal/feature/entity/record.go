package entity

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/ringd/ringd/internal/format/mailbox"
)

// entityRecord is the value of a Strict entity's key, in JSON. One write replaces all of it, so the
// state, the timers, the messages and the log of exactly-once calls are always consistent.
type entityRecord struct {
	Version int `json:"ringd_entity"`
	// State is nil if the entity was deleted, or has never been changed.
	State json.RawMessage `json:"state,omitempty"`
	// Timers maps each timer's name to its due time, in Unix milliseconds.
	Timers map[string]int64 `json:"timers,omitempty"`
	// Wake is the entity's entry in the timer index. Invariant: if needsWake is true, Wake is due no
	// later than firstTime, and the index contains Wake. After a restore, the index lacks Wake until
	// it is repaired.
	Wake wakeUpEntry `json:"wake,omitzero"`
	// Waiting is the entity's entry in the set of waiting senders. The same invariant holds for it while
	// the outbox has a waiting message.
	Waiting wakeUpEntry `json:"waiting,omitzero"`
	// Attempts has the overdue timers whose handlers have begun and have stored no outcome, by name.
	Attempts map[string]mailbox.Attempt `json:"attempts,omitempty"`
	// TimerIDs and MessageIDs have the request ids for which handlers have asked, until they succeed.
	TimerIDs   handlerIDs `json:"timer_ids,omitempty"`
	MessageIDs handlerIDs `json:"message_ids,omitempty"`
	// Restores counts the restores that have brought the entity with timers or outgoing messages. It
	// keeps the record from expiring, so that a later restore can tell whether its backup is older than
	// the last of these.
	Restores int `json:"restores,omitempty"`
	dedupLog
	mailbox.Mailbox
	// known is State without the fields that this program's type lacks. It is nil if State has no such
	// field, and is not stored.
	known []byte
	// freedBytes is the room that the messages handled since the last write free under the entity's
	// quotas. It is not stored.
	freedBytes int
}

const recordVersion = 1

func (r entityRecord) encode() ([]byte, error) {
	r.Version = recordVersion
	if r.HasMessages() {
		r.Version = mailbox.RecordVersion
	}
	return json.Marshal(r)
}

func decodeRecord(value []byte) (entityRecord, error) {
	var r entityRecord
	if err := json.Unmarshal(value, &r); err != nil {
		return r, err
	}
	if r.Version != recordVersion && r.Version != mailbox.RecordVersion {
		return r, fmt.Errorf("decoding entity record: the value has the format %d, and this release reads %d and %d",
			r.Version, recordVersion, mailbox.RecordVersion)
	}
	r.ApplyRemovals()
	return r, r.dedupLog.check()
}

// StateIn returns the encoded state in the value of a Strict entity's key, or nil if the entity has none.
func StateIn(value []byte) ([]byte, error) {
	r, err := decodeRecord(value)
	return r.State, err
}

// withState returns r with the given state, of which this program knows the given part.
func (r entityRecord) withState(state, known []byte) entityRecord {
	r.State = state
	r.known = nil
	if !bytes.Equal(state, known) {
		r.known = known
	}
	return r
}

// isEmpty reports whether the record has no state, timers or messages. It may still hold recent
// exactly-once calls.
func (r entityRecord) isEmpty() bool { return r.State == nil && len(r.Timers) == 0 && !r.HasMessages() }

// maySend reports whether the entity may send a message without being called.
func (r entityRecord) maySend() bool { return len(r.Timers) > 0 || len(r.Outbox) > 0 }

// needsWake reports whether the record has timers, or a mailbox that is due at some time.
func (r entityRecord) needsWake() bool { return len(r.Timers) > 0 || r.DueAt() != mailbox.Never }

// firstTime returns when the first timer or the mailbox is due. The record must need a wake-up.
func (r entityRecord) firstTime() int64 {
	first := r.DueAt()
	for _, at := range r.Timers {
		first = min(first, at)
	}
	return first
}

// isArmed reports whether r.Wake, the entity's entry in the timer index, is due no later than
// firstTime. The record must need a wake-up.
func (r entityRecord) isArmed() bool { return r.Wake != (wakeUpEntry{}) && r.Wake.Due <= r.firstTime() }

// sameEntity reports whether a handler has changed nothing between two records. It can only add to an outbox.
func (r entityRecord) sameEntity(other entityRecord) bool {
	return bytes.Equal(r.State, other.State) && maps.Equal(r.Timers, other.Timers) && len(r.Outbox) == len(other.Outbox)
}
