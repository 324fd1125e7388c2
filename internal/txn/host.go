package txn

import (
	"time"

	"github.com/ringd/ringd/replica"
)

// A Host carries steps to the keys for one request, and knows that request's deadline. It adds to each step what only its kind of
// key understands, such as conditions and values. Its errors are *replica.Error.
type Host interface {
	World
	// Take has the keys take the steps side by side, and returns an answer for each.
	Take([]Step) []Answer
	// Post is Take for steps whose answers nobody needs. It does not block, and the request's deadline does not apply.
	Post([]Step)
	// Repeat posts a step after a pause, and again a pause after each answer, until stop is called.
	Repeat(s Step, pause time.Duration) (stop func())
	// Look reads the ledgers of keys side by side. Each read is linearizable.
	Look([]replica.Key) []Sight
}

// World has the time and the chance of one request.
type World interface {
	// Now is for measuring durations.
	Now() time.Time
	// TimeReached returns the earliest that the time of day can be.
	TimeReached() time.Time
	// Pause waits, and reports whether the request has time left.
	Pause(time.Duration) bool
	Random() uint64
}

// A Step is a step for one key.
type Step struct {
	Key replica.Key
	replica.Step
}

// An Answer is the end of a step.
type Answer struct {
	replica.StepAnswer
	Err error
}

// A Sight is the end of a look at one key.
type Sight struct {
	Ledger
	Err error
}

// sideBySideMax bounds the steps of one call of Take. It is enough to share the syncs of the disks, and a transaction of a client
// fits.
const sideBySideMax = 128

func stepAt(k replica.Key, kind replica.StepKind, t replica.Transaction) Step {
	return Step{k, replica.Step{Kind: kind, Transaction: t}}
}

func takeOne(h Host, s Step) Answer { return h.Take([]Step{s})[0] }
