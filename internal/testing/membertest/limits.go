package membertest

import "time"

// These are limits of the member's parts, which tests reach from outside. Each has the name that it has in its
// package.
const (
	// package coordinator
	LargeReadBytes = 256 << 10
	// package data
	RoomTick = 250 * time.Millisecond
	// package maintenance
	AnswerWithin = 15 * time.Second
	PageBytes    = 1 << 20
	SalvageTries = 3
	// package ports
	HealthAwaitedMax = 16
	HealthWatchesMax = 4
	StreamsMax       = 512
)
