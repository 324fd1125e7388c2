package member

import (
	"time"
)

// These are limits of the member's parts, which the tests here reach from outside. Each has the name that it has in its
// package.
const (
	// package coordinator
	largeReadBytes = 256 << 10
	// package data
	roomTick = 250 * time.Millisecond
	// package keeper
	answerWithin = 15 * time.Second
	pageBytes    = 1 << 20
	salvageTries = 3
	// package ports
	healthAwaitedMax = 16
	healthWatchesMax = 4
	streamsMax       = 512
)
