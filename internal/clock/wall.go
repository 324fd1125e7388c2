package clock

import (
	"sync/atomic"
	"time"
)

// correction is what Correct was last called with, in nanoseconds.
var correction atomic.Int64

// Correct sets the correction that Wall adds to the machine's clock. A process has one clock, and one
// correction.
func Correct(by time.Duration) { correction.Store(int64(by)) }

// Correction returns what Correct was last called with.
func Correction() time.Duration { return time.Duration(correction.Load()) }

// Wall returns the time of day by which values expire: the time of the machine's clock, corrected if most
// members agree on another time. Don't measure elapsed time with it, because the correction may change at any
// time.
func Wall() time.Time { return Now().Round(0).Add(Correction()) }
