package cluster

import (
	"context"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
)

// commitWithin is the longest time to wait for a raft entry to commit. A commit needs several disk
// syncs in a row, and may have to wait for the syncs of the previous entry.
const commitWithin = 8 * callTimeout

// commitTimeoutBackoff sets the timeout for each attempt of a call that waits for a raft commit. It
// starts at callTimeout, so that a hung member causes little delay. It doubles whenever an attempt
// times out, so that the call eventually succeeds on slow disks. The zero value is ready for use.
type commitTimeoutBackoff struct{ timeouts int }

func (w *commitTimeoutBackoff) try(ctx context.Context, attempt func(context.Context) error) error {
	limits := clock.Backoff{Min: callTimeout, Max: commitWithin}
	deadline := clock.Now().Add(limits.Doubled(w.timeouts))
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err := attempt(ctx)
	if time.Until(deadline) < retryEvery { // counts as a timeout: the other member may give up slightly early
		w.timeouts++
	}
	return err
}
