package liveness

import "time"

// The slow hardware on which ringd has to go on working. It is no fault, so it is no outage.
const (
	// SlowSync is how long each sync takes at every member.
	SlowSync = 300 * time.Millisecond
	// NarrowBytesPerSecond is the rate from each member to each other one: 10 Mbit/s.
	NarrowBytesPerSecond = 10_000_000 / 8
)
