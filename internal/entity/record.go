package entity

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// entityRecord is the value of a Strict entity's key, in JSON. One write replaces all of it, so the
// state, the timers and the log of exactly-once calls are always consistent.
type entityRecord struct {
	Version int `json:"ringd_entity"`
	// State is nil if the entity was deleted, or has never been changed.
	State json.RawMessage `json:"state,omitempty"`
	// Timers maps each timer's name to its due time, in Unix milliseconds.
	Timers map[string]int64 `json:"timers,omitempty"`
	// Wake is the entity's entry in the timer index. Invariant: if there are timers, Wake is due no
	// later than any of them, and the index contains Wake. After a restore, the index lacks Wake until
	// it is repaired.
	Wake wakeUpEntry `json:"wake,omitzero"`
	// Attempts has the overdue timers whose handlers have begun and have stored no outcome, by name.
	Attempts map[string]attempt `json:"attempts,omitempty"`
	dedupLog
}

const recordVersion = 1

func (r entityRecord) encode() ([]byte, error) {
	r.Version = recordVersion
	return json.Marshal(r)
}

func decodeRecord(value []byte) (entityRecord, error) {
	var r entityRecord
	if err := json.Unmarshal(value, &r); err != nil {
		return r, err
	}
	if r.Version != recordVersion {
		return r, fmt.Errorf("decoding entity record: the value has the format %d, and this release reads %d",
			r.Version, recordVersion)
	}
	return r, r.dedupLog.check()
}

// StateIn returns the encoded state in the value of a Strict entity's key, or nil if the entity has none.
func StateIn(value []byte) ([]byte, error) {
	r, err := decodeRecord(value)
	return r.State, err
}

// isEmpty reports whether the record has no state and no timers. It may still hold recent
// exactly-once calls.
func (r entityRecord) isEmpty() bool { return r.State == nil && len(r.Timers) == 0 }

// firstTime returns when the first timer is due. The record must have timers.
func (r entityRecord) firstTime() int64 { return slices.Min(slices.Collect(maps.Values(r.Timers))) }

// isArmed reports whether r.Wake, the entity's entry in the timer index, is due no later than its
// first timer. The record must have timers.
func (r entityRecord) isArmed() bool { return r.Wake != (wakeUpEntry{}) && r.Wake.Due <= r.firstTime() }

// sameEntity reports whether two records have the same state and timers.
func (r entityRecord) sameEntity(other entityRecord) bool {
	return bytes.Equal(r.State, other.State) && maps.Equal(r.Timers, other.Timers)
}
