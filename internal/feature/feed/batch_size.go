package feed

import "time"

const (
	// batchGrowth is the largest factor by which a reader's batch size limit grows from one batch to
	// the next.
	batchGrowth = 4
	// assumedPerChange is how long a polling reader is assumed to need for a change, until a poll token
	// shows its speed.
	assumedPerChange = 500 * time.Millisecond
)

// nextBatchSize returns the size limit for a batch that should take the target time. Under the
// present limit, the reader has handled n changes in the time took.
func nextBatchSize(limit, n int, took, target time.Duration) int {
	fit := int(min(target*time.Duration(n)/max(took, 1), batchChanges))
	return max(1, min(fit, batchGrowth*limit))
}

// A sentBatch describes the last batch of a polling reader. It is zero if that is unknown.
type sentBatch struct {
	at             time.Time
	changes, limit int
	isCaughtUp     bool
}

// nextSize returns the size limit for the batch after b, which should take half of the lease. Only a
// lapsed lease lowers the limit, because a reader that pauses between polls gains nothing from
// smaller batches. own is the reader's entry in the roster before this poll.
func (b sentBatch) nextSize(now time.Time, lease time.Duration, own readerLease, hasLapsed bool) int {
	target := lease / 2
	firstSize := nextBatchSize(batchChanges, 1, assumedPerChange, target)
	switch {
	case b.limit == 0:
		return firstSize
	case b.changes == 0:
		return b.limit
	}
	took := now.Sub(b.at)
	size := nextBatchSize(b.limit, b.changes, took, target)
	isFull := !b.isCaughtUp || b.changes >= b.limit
	switch {
	case hasLapsed && isFull:
		return size
	case hasLapsed:
		// A short batch says little about the reader's speed. If it was too large, further lapses show that.
		return max(size, b.limit/batchGrowth)
	case took < lease*3/4:
		// Most of the time may be a pause or a fixed cost, which a larger batch does not prolong.
		size = max(size, min(b.changes+1, batchChanges))
	}
	// After a lapse, batches return to their first size as fast as the reader's time allows. Beyond that
	// size, renewals don't count, because a long batch delays a hand-over.
	allowed := lease
	if b.isRenewed(own, lease) {
		allowed = max(lease, HandleWithin) // the libraries renew for that long
	}
	regained := min(nextBatchSize(b.limit, b.changes, took, allowed*3/4), firstSize)
	return max(size, regained, b.limit)
}

// isRenewed reports whether the reader has prolonged its lease since it got b. The margin is for the
// clocks of different members.
func (b sentBatch) isRenewed(own readerLease, lease time.Duration) bool {
	return time.UnixMilli(own.Until).Sub(b.at) > lease+2*heartbeatEvery
}
