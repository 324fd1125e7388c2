package replica

import "github.com/ringd/ringd/ring"

// Event is the input of a state machine that talks to vnodes: Begin, Answer, Lost or Tick.
type Event interface{ event() }

// Begin is the event that starts a state machine.
type Begin struct{}

// Answer is what a vnode answered to the Send with the same Seq.
type Answer struct {
	Seq     uint32
	Message Message
}

// Lost says that no answer to a Send will come, because it could not be sent or the connection broke.
type Lost struct {
	Seq uint32
	// Sent is false if the message certainly did not reach its vnode.
	Sent bool
	// IsQueueFull is true if the receiver is connected, but too many messages wait for it.
	IsQueueFull bool
}

// Tick is the timer event, delivered at the time that the state machine asked for. A late or extra
// Tick does no harm.
type Tick struct {
	// MayHedge lets a read ask one more owner than it needs.
	MayHedge bool
}

func (Begin) event()  {}
func (Answer) event() {}
func (Lost) event()   {}
func (Tick) event()   {}

// Send asks a state machine's driver to send a message to a local or remote vnode of the machine's
// partition. The driver later delivers one Answer or one Lost event. A Coordinate or Propose
// message gets a second Answer, which holds Committed.
type Send struct {
	Seq uint32
	To  ring.MemberID
	// Fallback is true if the message addresses the receiver's hints, and not the data that it stores
	// as an owner.
	Fallback bool
	// Partition, if not nil, replaces the machine's partition.
	Partition *ring.PartitionID
	Message   Message
}
