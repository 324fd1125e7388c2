package service

import (
	"encoding/json"

	"github.com/ringd/ringd/internal/feature/entity"
)

// DecodeState returns the state in a value that a [Strict] entity has stored. It is for programs
// that read such values from a change feed or an export. It reports false if the entity has no
// state, for example because it was deleted.
func DecodeState[S any](value []byte) (state S, exists bool, err error) {
	encoded, err := entity.StateIn(value)
	if err != nil || encoded == nil {
		return state, false, err
	}
	return state, true, json.Unmarshal(encoded, &state)
}
