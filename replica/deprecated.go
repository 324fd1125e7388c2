package replica

import "github.com/ringd/ringd/causal"

// These are former names of messages.
//
// Deprecated: Use the name on the right.
type (
	AcceptLossAnswer = LossAnswer
	Adopt            = AddSeen
	AdoptAnswer      = AddSeenAnswer
	Capture          = BeginExchange
	CaptureAnswer    = StatusAnswer
	Drop             = DropLeftovers
	DropAnswer       = DropLeftoversAnswer
	Heard            = OldRingRefused
	HeardAnswer      = OldRingRefusedAnswer
	Inherit          = BeginMove
	InheritAnswer    = BeginMoveAnswer
	Page             = ScanObjects
	PageAnswer       = ScanObjectsAnswer
	Release          = EndExchange
	ReleaseAnswer    = EndExchangeAnswer
	Scan             = ScanHeads
	ScanAnswer       = ScanHeadsAnswer
	Settle           = CompleteMove
	SettleAnswer     = CompleteMoveAnswer
)

// These are the values of Error.Field for [ReasonTooLarge] and [ReasonPositionRefused].
//
// Deprecated: Use [ReasonOf] and [Reason.Errorf].
const (
	AnswerField   = "answer"
	PositionField = "position"
)

// SeenFrom filters a seen vector down to the actors of the given replication class (keys with the
// same n) and higher ones.
//
// Deprecated: Use [Classes.SeenAt], which is also right after the number of replicas was raised.
func SeenFrom(seen causal.Vector, class int) causal.Vector {
	var out causal.Vector
	for _, d := range seen {
		if ClassOf(d.Actor) >= class {
			out = append(out, d)
		}
	}
	return out
}

// Class returns the number of the type's replication class (group of keys with the same n). That is
// N, or CopyClass(N) for n=all, which is a class of its own.
//
// Deprecated: Use [Classes.Of], which is also right after the number of replicas was raised.
func (t BucketType) Class() int {
	if t.Everywhere {
		return CopyClass(t.N)
	}
	return t.N
}
