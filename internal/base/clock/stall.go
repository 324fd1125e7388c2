package clock

import (
	"context"
	"time"
)

// readingsPerStall is how many equal readings make a stall.
const readingsPerStall = 10

// AwaitStall returns when progress has returned the same value for the time d, or when ctx ends.
func AwaitStall[T comparable](ctx context.Context, d time.Duration, progress func() T) {
	last := progress()
	equal := 0
	for equal < readingsPerStall && Sleep(ctx, d/readingsPerStall) {
		equal++
		if next := progress(); next != last {
			last = next
			equal = 0
		}
	}
}
