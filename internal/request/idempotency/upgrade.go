package idempotency

import (
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

// UpgradeTracker knows for how long a retry may still belong to an attempt under an earlier release.
// The cluster state can't record that, because a new field would rule out a downgrade. It is safe
// for concurrent use.
type UpgradeTracker struct {
	mu struct {
		sync.Mutex
		// Receipts under their bare names may exist until the later of these times. beforeStart
		// covers the time before the first call of Observe, and is zero until then. sinceStart covers
		// the states that Observe has seen.
		beforeStart, sinceStart time.Time
		// firstUse is the time of the first call of usedSince.
		firstUse time.Time
	}
}

// Observe takes note of the current cluster state. The member has to call it every few seconds.
func (u *UpgradeTracker) Observe(s *state.State) {
	now := clock.Now()
	expiry := now.Add(s.Settings.OnceWindow + 2*ClockSkewMax)
	if _, hasReceipts := s.BucketTypes[state.FeedGroupsType]; !hasReceipts {
		expiry = now
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.mu.beforeStart.IsZero() {
		u.mu.beforeStart = expiry
	}
	if expiry.After(u.mu.sinceStart) && !s.Has(state.CapabilityMovedReceipts) {
		u.mu.sinceStart = expiry
	}
}

// Learn takes over another member's result of OldReceiptsFor, for the time before this member's
// start. Call Observe first.
func (u *UpgradeTracker) Learn(left time.Duration) {
	until := clock.Now().Add(left)
	u.mu.Lock()
	defer u.mu.Unlock()
	if until.Before(u.mu.beforeStart) {
		u.mu.beforeStart = until
	}
}

// OldReceiptsFor returns how much longer receipts may exist under their bare names. Call Observe first.
func (u *UpgradeTracker) OldReceiptsFor() time.Duration {
	now := clock.Now()
	u.mu.Lock()
	defer u.mu.Unlock()
	return max(u.mu.beforeStart.Sub(now), u.mu.sinceStart.Sub(now), 0)
}

// usedSince returns the time of the first call of this method. The cluster is known to have supported
// idempotency receipts since then.
func (u *UpgradeTracker) usedSince(now time.Time) time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.mu.firstUse.IsZero() || now.Before(u.mu.firstUse.Add(-ClockSkewMax)) { // first call, or the clock was set back
		u.mu.firstUse = now
	}
	return u.mu.firstUse
}
