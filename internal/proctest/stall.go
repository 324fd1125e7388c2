package proctest

import (
	"context"
	"testing"
	"time"
)

const (
	// stallMin is how late a timer has to be to show that the machine has stalled. On idle cores, it is a millisecond late.
	stallMin = 100 * time.Millisecond
	// stalledTriesMax bounds the runs of a check on a machine that stalls all the time.
	stalledTriesMax = 5
)

// DespiteStalls runs a check that depends on a short time limit of the product. If the check fails, the test fails, unless
// the machine has stalled meanwhile. The product is then right to give another answer, so the check runs again.
func DespiteStalls(t *testing.T, check func() error) {
	t.Helper()
	for try := 1; ; try++ {
		ctx, stop := context.WithCancel(t.Context())
		longest := make(chan time.Duration, 1)
		go func(since time.Time) { longest <- longestStall(ctx, since) }(time.Now())
		err := check()
		stop()
		switch stall := <-longest; {
		case err == nil:
			return
		case stall < stallMin || try == stalledTriesMax:
			t.Error(err)
			return
		default:
			t.Logf("trying again after a stall of %v: %v", stall, err)
		}
	}
}

// longestStall wakes up every few milliseconds until ctx ends. It returns the longest time without a wake-up.
func longestStall(ctx context.Context, since time.Time) (longest time.Duration) {
	tick := time.NewTicker(stallMin / 20)
	defer tick.Stop()
	for isOver := false; !isOver; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			isOver = true
		}
		now := time.Now()
		longest, since = max(longest, now.Sub(since)), now
	}
	return longest
}
