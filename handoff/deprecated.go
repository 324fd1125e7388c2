package handoff

import "time"

// SizingThrottle is a Throttle that also limits the size of messages.
//
// Deprecated: Moves send small messages, which the new owner gathers. MessageBytes is not called.
type SizingThrottle interface {
	Throttle
	MessageBytes(now time.Time) int
}

// WasFast reports false.
//
// Deprecated: The size of a move's messages does not depend on its speed.
func (m *Move) WasFast() bool { return false }
