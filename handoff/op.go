package handoff

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// Op is the transfer or comparison of one partition. It is a state machine: it does no I/O and
// never waits.
type Op interface {
	// Step takes an event, and returns what the caller has to do. The first event is replica.Begin.
	// After an Effects with Finished set, Step must not be called again.
	Step(now time.Time, e replica.Event) Effects
	// Progress returns what the op has done so far.
	Progress() Progress
}

// Effects is what the caller of Step has to do.
type Effects struct {
	Sends []replica.Send
	// Tick is when the caller has to step the op with a replica.Tick, unless another event comes
	// first. Zero means that the op only waits for answers.
	Tick time.Time
	// Finished is true if the op has ended. Err is nil if it succeeded.
	Finished bool
	Err      *replica.Error
}

// Kind says what an op does.
type Kind string

// The kinds of op.
const (
	KindHints       Kind = "hints"
	KindAntiEntropy Kind = "anti-entropy"
	KindVerify      Kind = "verify"
	KindRestore     Kind = "restore"
	KindMove        Kind = "move"
	KindSalvage     Kind = "salvage"
	KindDrop        Kind = "drop"
)

// Progress describes an op, and says how far it has come.
type Progress struct {
	Kind      Kind
	Partition ring.PartitionID
	Slot      int // only set for hints, moves and salvage
	From, To  ring.MemberID
	// Total is the number of objects found to send so far. Done is how many of them the receivers have
	// stored durably or gathered, and Bytes is the size of those.
	Done, Total int
	Bytes       int64
	// Read is the number of bytes of hashes, key lists and object metadata that were read to compare
	// vnodes.
	Read int64
	// Differed is how many keys were found to differ.
	Differed int
	// Left estimates how many keys an anti-entropy session or a move still has to send, including those
	// that it has not found yet.
	Left int
	// Priority is the op's rank at the throttle.
	Priority Priority
}

// Throttle limits how fast the background work of a member reads and sends. All background work
// shares a single Throttle.
type Throttle interface {
	// Take asks whether the given number of bytes may be sent now. A result of 0 allows it, and the
	// bytes then count as sent. Any other result is how long the caller has to wait before it asks
	// again.
	Take(now time.Time, bytes int) time.Duration
}

// Priority ranks background work.
type Priority int8

// The priorities.
const (
	// PriorityLow is for work that can wait without a risk: planned moves, backups and scrubs.
	PriorityLow Priority = iota - 1
	// PriorityNormal is for hinted handoff, anti-entropy and the like.
	PriorityNormal
	// PriorityRebuild is for sessions that give an owner the data that it lacks.
	PriorityRebuild
)

// PriorityThrottle is a Throttle that can rank work. Its own Take is for PriorityNormal.
type PriorityThrottle interface {
	Throttle
	// At returns the throttle for work of the given priority, which draws on the same budget.
	At(Priority) Throttle
}

// callTable numbers the messages that an op sends. It keeps a callback for each message, and passes
// the answer to that callback.
type callTable struct {
	seq  uint32
	open map[uint32]func(now time.Time, m replica.Message, fx *Effects)
	// delayed are the messages that wait for the throttle (see pace.go).
	delayed []delayedCall
	pacer   pacer
}

func (c *callTable) send(fx *Effects, s replica.Send, then func(now time.Time, m replica.Message, fx *Effects)) {
	if c.open == nil {
		c.open = make(map[uint32]func(time.Time, replica.Message, *Effects))
	}
	c.seq++
	s.Seq = c.seq
	c.open[c.seq] = then
	fx.Sends = append(fx.Sends, s)
}

// dispatch passes an answer to the function that waits for it. If the answer was lost, the function gets a
// replica.Failure. Other events are ignored.
func (c *callTable) dispatch(now time.Time, e replica.Event, fx *Effects) {
	var seq uint32
	var m replica.Message
	switch e := e.(type) {
	case replica.Answer:
		seq, m = e.Seq, e.Message
	case replica.Lost:
		seq = e.Seq
		m = replica.Failure{Err: replica.Errorf(replica.KindUnavailable, "the connection to a member broke")}
	default:
		return
	}
	then, ok := c.open[seq]
	if !ok {
		return
	}
	delete(c.open, seq)
	then(now, m, fx)
}

// answerError returns the error for an unexpected answer. For a replica.Failure, that is the failure's own error.
func answerError(m replica.Message) *replica.Error {
	if f, ok := m.(replica.Failure); ok && f.Err != nil {
		return f.Err
	}
	return replica.Errorf(replica.KindInternal, "unexpected answer from a vnode: %T", m)
}

// headBytes estimates the encoded size of k and its object's metadata.
func headBytes(k replica.Key, head replica.Head) int64 {
	return keyBytes(k) + int64(causal.SizeBound(head.Object))
}

func entryBytes(e replica.Entry) int64 { return keyBytes(e.Key) + 12 }

func keyBytes(k replica.Key) int64 { return int64(len(k.Type) + len(k.Bucket) + len(k.Key)) }

func wrapError(p ring.PartitionID, what string, err *replica.Error) *replica.Error {
	e := *err
	e.Message = fmt.Sprintf("partition %d: %s: %s", p, what, e.Message)
	return &e
}
