package liveness

import (
	"context"
	"time"
)

// RecoveredWithin is how long a fault may still be felt after its end. The manual gives ten seconds
// to a dead connection (strict-reference.md), to a dial (sizing.md) and to a vnode whose disk has failed
// (troubleshooting.md).
const RecoveredWithin = 10 * time.Second

const (
	// retriesMax is how many retries may end without a definite answer once the cluster has recovered.
	retriesMax = 3
	retryPause = 500 * time.Millisecond
)

// Resolve retries a write with an idempotency key after the last fault has ended. Retry returns nil
// for a definite answer: the write was applied, or its condition has failed. Resolve returns the
// last error if none comes, which breaks a promise.
func Resolve(ctx context.Context, faultsEnded time.Time, retry func() error) error {
	for left := retriesMax; ; {
		if time.Since(faultsEnded) >= RecoveredWithin {
			left--
		}
		err := retry()
		if err == nil || left == 0 {
			return err
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return err
		}
	}
}
