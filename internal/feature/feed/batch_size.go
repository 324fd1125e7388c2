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

// A handledBatch says how long a polling reader has needed for a batch. It is zero if that is unknown.
type handledBatch struct {
	Changes int   `json:"changes"`
	Millis  int64 `json:"ms"`
}

func (b sentBatch) handledAt(now time.Time) handledBatch {
	if b.changes == 0 {
		return handledBatch{}
	}
	return handledBatch{Changes: b.changes, Millis: now.Sub(b.at).Milliseconds()}
}

// nextSize returns the size limit for the batch after b, which should take half of the lease. Only a
// lapsed lease lowers the limit, because a reader that pauses between polls gains nothing from
// smaller batches. own is the reader's entry in the roster before this poll.
func (b sentBatch) nextSize(now time.Time, lease time.Duration, own readerLease, hasLapsed bool) int {
	target := lease / 2
	switch {
	case b.limit == 0:
		return nextBatchSize(batchChanges, 1, assumedPerChange, target)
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
	}
	// Renewals may have prolonged the lease, but the libraries stop them after HandleWithin.
	left := time.UnixMilli(own.Until).Sub(now) - heartbeatEvery
	spare := min(left-lease/4, max(lease, HandleWithin)*3/4-took)
	if spare > 0 {
		size = max(size, min(b.handledAt(now).grown(own.Handled, spare, lease*3/4), batchChanges))
	}
	return max(size, b.limit)
}

// grown returns the size of a batch that takes up to spare longer than b. Most of b's time may be a pause
// or a fixed cost, which a larger batch does not prolong. The difference from the batch before b shows
// what the changes themselves cost. They may take up to workMax, because a long batch delays a hand-over.
func (b handledBatch) grown(before handledBatch, spare, workMax time.Duration) int {
	added := b.Changes - before.Changes
	if before.Changes == 0 || added <= 0 {
		return b.Changes + 1
	}
	perChange := max(time.Duration(b.Millis-before.Millis)*time.Millisecond/time.Duration(added), time.Millisecond)
	// A small difference is mostly noise, so it allows only a small step.
	step := min(int(spare/perChange), batchGrowth*added)
	return min(b.Changes+step, int(workMax/perChange))
}
