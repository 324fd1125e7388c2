package group

import (
	"time"

	"github.com/ringd/ringd/replica"
)

// A receipt has to outlast every attempt to store its batch. ReceiptLife is longer than BatchLife and WriteWithin together, and the
// rest is room for clocks that differ.
const (
	// BatchLife is how long after it was first sent a batch may enter a round.
	BatchLife = 15 * time.Second
	// WriteWithin is how long after its beginning a round may be proposed to the owners.
	WriteWithin = 4 * time.Second
	// ReceiptLife is how long after a batch was first sent its receipt is kept.
	ReceiptLife = 30 * time.Second
)

// ErrLate refuses a batch for which its sender no longer waits, unless a clock is wrong.
var ErrLate = replica.Errorf(replica.KindUnavailable, "the commands have reached their owner too late, or the members' clocks differ")

// A BatchID is the same for all attempts of a batch.
type BatchID struct {
	// Sender is a random number that a member draws at each start.
	Sender uint64
	// Serial grows with each batch of the sender, who waits for at most one batch of each group.
	Serial int64
	// SentAt is the time of the first attempt, in Unix milliseconds.
	SentAt int64
}

func (id BatchID) expiresAt() int64 { return id.SentAt + ReceiptLife.Milliseconds() }

// A Batch has the steps that have waited for a group at one member.
type Batch struct {
	BatchID
	Group ID
	// IsRepeated says that another attempt may have had its effect, or may yet have it.
	IsRepeated bool
	Steps      []Step
}

// A Receipt says that a batch was executed, and with which results.
type Receipt struct {
	BatchID
	results []byte
}

// An Answer has a result for each step of a batch.
type Answer struct {
	Results []Result
	// HasReceipt says that every attempt of the batch gets these results. Otherwise this attempt has changed nothing.
	HasReceipt bool
}

// Attempts is what a sender knows of its attempts to have one batch executed. The zero value is a batch that was never sent.
type Attempts struct {
	// unsettled counts the attempts that are under way, or have failed with an unknown outcome.
	unsettled int
}

// Begin notes a further attempt, and returns its Batch.IsRepeated.
func (a *Attempts) Begin() (isRepeated bool) {
	a.unsettled++
	return a.unsettled > 1
}

// Refused notes that an attempt has certainly had no effect.
func (a *Attempts) Refused() { a.unsettled-- }

// Answered notes the answer to an attempt, and reports whether it is the outcome of the batch. Without a receipt, it says nothing
// about other attempts: one of them may find another state, and change it.
func (a *Attempts) Answered(answer Answer) (isFinal bool) {
	a.unsettled--
	return answer.HasReceipt || a.unsettled == 0
}

// MayBeApplied reports whether a batch that has no final answer may have had its effect, or may yet have it.
func (a *Attempts) MayBeApplied() bool { return a.unsettled > 0 }
