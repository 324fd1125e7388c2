package replica

import "github.com/ringd/ringd/replica/causal"

// Call is a remote call of a service's method. It is sent to a member that runs the service.
type Call struct {
	Service string
	Target  CallTarget
	// Key names the entity. It is empty if the target is a partition.
	Key string
	// Partition is set if the target is a partition.
	Partition uint32
	Method    string
	Body      []byte
	// Request is the same for all attempts of the call.
	Request causal.RequestID
	// Once and AtMostOnce select exactly-once or at-most-once execution. The default is at-least-once.
	Once, AtMostOnce bool
	// Resent is true if an earlier attempt may have run or may still run.
	Resent bool
	// IsFirst is true if the call is exactly once, and no other attempt has run or may still run. If
	// the caller sends another attempt, it ignores the answer to this one.
	IsFirst bool
	// Nested is true if the handler of another call waits for this one.
	Nested bool
	// User is the name of the caller's account. It is empty if the caller has not logged in.
	User string
}

// IsResendable reports whether c is a client's call that the client resends only if its member fails or
// gives it up, and not because it is slow.
func (c Call) IsResendable() bool {
	isFromClient := c.Target == TargetEntity || c.Target == TargetPartition
	return isFromClient && !c.AtMostOnce && (!c.Once || c.IsFirst || c.Resent)
}

// CallTarget is the kind of recipient that a Call addresses.
type CallTarget uint8

// The targets of calls.
const (
	// TargetEntity is a method of an entity.
	TargetEntity CallTarget = iota
	// TargetPartition is a method that answers for all entities of a partition.
	TargetPartition
	// TargetTimers fires an entity's timers. Only members make such calls. Call.Body identifies the
	// wake-up that is due.
	TargetTimers
	// TargetMessages makes an entity handle the messages that another entity has stored for it. Only
	// members make such calls. Call.Body identifies the sender.
	TargetMessages
)

// CallAnswer is what the handler of a call has returned.
type CallAnswer struct {
	// Body is the result. If Failed is set, it is the text of the handler's error, and Code is the error's code.
	Body   []byte
	Failed bool
	Code   string
}

func (Call) message()       {}
func (CallAnswer) message() {}
