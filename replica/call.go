package replica

import "github.com/ringd/ringd/causal"

// Call is a call of a service. As a message, it asks a member that runs the service to carry the call out.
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
	// Once and AtMostOnce say how often the call may have its effect. With neither, it is at least once.
	Once, AtMostOnce bool
}

// CallTarget says what a Call is for.
type CallTarget uint8

// The targets of calls.
const (
	// TargetEntity is a method of an entity.
	TargetEntity CallTarget = iota
	// TargetPartition is a method that answers for all entities of a partition.
	TargetPartition
	// TargetTimers is the timers of an entity. Only members make such calls. Body names the wake-up that is due.
	TargetTimers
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
