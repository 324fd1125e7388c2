package txn

import (
	"time"

	"github.com/ringd/ringd/replica"
)

// A Host performs the I/O of the commit protocol for one request, within that request's deadline.
// It sends each step to its key, adding data that the protocol does not interpret, such as
// conditions and values. Its errors have type *replica.Error.
type Host interface {
	Environment
	// Take executes the steps concurrently at their keys, and returns an answer for each.
	Take([]Step) []StepResult
	// Post is like Take, but does not wait for the answers. The request's deadline does not apply.
	Post([]Step)
	// Repeat sends s periodically until the returned function is called. It sleeps for the given pause
	// before the first send, and after each answer.
	Repeat(s Step, pause time.Duration) (stop func())
	// ReadLedgers reads the locks and commit records of the given keys concurrently. Each read is linearizable.
	ReadLedgers([]replica.Key) []LedgerResult
}

// Environment provides the clock and the randomness for one request.
type Environment interface {
	// Now is for measuring durations.
	Now() time.Time
	// TimeReached returns a lower bound on the wall-clock time.
	TimeReached() time.Time
	// Pause sleeps for the given duration, and reports whether the request has time left.
	Pause(time.Duration) bool
	Random() uint64
}

// A Step is one operation of the commit protocol, such as lock or commit, addressed to one key.
type Step struct {
	Key replica.Key
	replica.Step
}

// A StepResult is the result of a step.
type StepResult struct {
	replica.StepAnswer
	Err error
}

// A LedgerResult is the result of reading one key's transaction locks and commit records.
type LedgerResult struct {
	Ledger
	Err error
}

// concurrentStepsMax is the maximum number of steps in one call of Host.Take. It is enough to
// amortize disk syncs, and exceeds the number of keys that package strict allows in a transaction.
const concurrentStepsMax = 128

func stepAt(k replica.Key, kind replica.StepKind, t replica.Transaction) Step {
	return Step{k, replica.Step{Kind: kind, Transaction: t}}
}

func takeOne(h Host, s Step) StepResult { return h.Take([]Step{s})[0] }
