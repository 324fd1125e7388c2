package keyset

import (
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

// These time limits keep a retried batch from executing twice. The batch's stored
// result must outlive every attempt to write the batch. So StoredResultLife exceeds
// BatchLife + WriteWithin, with a margin for clock skew.
const (
	// BatchLife is the maximum age at which a batch may still be executed, measured from when it was
	// first sent.
	BatchLife = 15 * time.Second
	// WriteWithin is the maximum time between starting to execute batches and proposing the resulting
	// write to the key's owners.
	WriteWithin = 4 * time.Second
	// StoredResultLife is how long the record of an executed batch is kept to detect retries, measured from
	// when the batch was first sent.
	StoredResultLife = 30 * time.Second
)

// ErrLate rejects a batch that is too old. Its sender has already given up, unless a clock is
// wrong.
var ErrLate = replica.Errorf(replica.KindUnavailable,
	"executing commands: they reached the key's owner too late, or the members' clocks differ")

// A BatchID identifies a batch. It stays the same when the batch is retried.
type BatchID struct {
	// Sender is a random number that a member generates at each start.
	Sender uint64
	// Serial increases with each batch that the sending member creates. A member waits for at most
	// one batch per keyset at a time, but a batch that it has given up on may still be in flight.
	Serial int64
	// SentAt is the time of the first attempt, in Unix milliseconds.
	SentAt int64
}

func (id BatchID) expiresAt() int64 { return id.SentAt + StoredResultLife.Milliseconds() }

// A Batch holds the operations that one member has queued for a keyset. They are sent in one
// message to the keyset's runner, the owner that executes them.
type Batch struct {
	BatchID
	Keyset ID
	// IsRepeated is set if another attempt of this batch may have taken effect, or may still do so.
	IsRepeated bool
	// IsJoint is set if the batch goes to the coordinator of the keyset's joint writes, so that its commands
	// may use other keysets too. Such an attempt is never repeated. Without steps, it asks the coordinator to
	// leave the keyset to its runner. The field must not be set until the cluster state allows joint writes.
	IsJoint bool
	Steps   []Step
}

// Returned returns the answer that leaves all steps to the sender.
func (b *Batch) Returned() BatchResult {
	return BatchResult{Results: slices.Repeat([]Result{{Outcome: Returned}}, len(b.Steps))}
}

// A StoredResult records the results of an executed batch, so that a retry returns them instead of
// executing it again.
type StoredResult struct {
	BatchID
	results []byte
}

// BatchResult holds a result for each step of a batch.
type BatchResult struct {
	Results []Result
	// IsStored is set if the results were stored with the keyset, so that every retry of the batch
	// returns them. If it is false, this attempt changed nothing.
	IsStored bool
}

// BatchAttempts tracks a sender's attempts to get one batch executed. The zero value is a batch that was
// never sent.
type BatchAttempts struct {
	// unsettled counts the attempts that are in progress, or have failed with an unknown outcome.
	unsettled int
}

// Begin records the start of an attempt, and returns the value for Batch.IsRepeated.
func (a *BatchAttempts) Begin() (isRepeated bool) {
	a.unsettled++
	return a.unsettled > 1
}

// Refused records that an attempt has certainly had no effect.
func (a *BatchAttempts) Refused() { a.unsettled-- }

// Answered records the answer to an attempt, and reports whether the sender may rely on it. An
// answer whose results were stored (IsStored) is always final. Any other answer is final only if
// no other attempt may still take effect, because such an attempt could have different results.
func (a *BatchAttempts) Answered(answer BatchResult) (isFinal bool) {
	a.unsettled--
	return answer.IsStored || a.unsettled == 0
}

// MayBeApplied reports whether any attempt is still in flight or ended with an unknown outcome, so
// that the batch may take effect even without a final answer.
func (a *BatchAttempts) MayBeApplied() bool { return a.unsettled > 0 }
