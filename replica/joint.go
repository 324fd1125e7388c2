package replica

import (
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// These messages make a joint write, which commits transactions in one phase. Package joint explains
// the protocol. Only JointOffer travels between members.

// JointState is one key of a joint write, with its new state.
type JointState struct {
	Key       Key
	Partition ring.PartitionID
	// Base is the ballot of the state that Object was built on.
	Base   causal.Ballot
	Object []byte // causal encoding, with its value; nil if the key gets no new state
}

// JointTransaction is one of the transactions in a joint write.
type JointTransaction struct {
	*Transact
	// Primary is the key at which a retry finds out whether the transaction has committed.
	Primary Key
	// IsRepeatable is true if the transaction writes, and may be retried. Primary then remembers it.
	IsRepeatable bool
}

// BeginJoint asks the coordinator's vnodes to hold some keys, and to execute transactions on them, in
// order. The answer is JointBegun. After a Failure that was not applied, no key is held.
type BeginJoint struct {
	// Keys has each key of the transactions once, without a state.
	Keys         []JointState
	Transactions []JointTransaction
	// Others are the two other owners of all keys.
	Others [2]ring.MemberID
	// MustOffer asks for an offer even if the transactions change nothing.
	MustOffer bool
}

// JointBegun says that the pending record of a joint write is durable. The keys stay held until EndJoint.
// If Pending has no offer, there is no record, and no key is held.
type JointBegun struct {
	Pending PendingJoint
	// Unchanged is set in place of an offer if the transactions have only read states that are chosen. It
	// has their ballots as bases.
	Unchanged []JointState
	// Results has the outcome of each transaction, or nil for one that was left out. The outcomes hold if the
	// first offer is accepted, or if another owner has no later states than Unchanged.
	Results []*TransactAnswer
}

// PendingJoint is a joint write whose outcome its coordinator does not know yet. As a message, it asks the
// coordinator's vnodes to replace the pending record. The answer is Committed.
type PendingJoint struct {
	ID uint64
	// Epoch is that of the ring in which the joint write began.
	Epoch ring.Epoch
	// Slots lists, for each key, the slots that the coordinator and the two other owners had then.
	Slots [][causal.JointOwners]uint8
	// Offers has the states that the transactions have made, followed by those of each recovery that has
	// made an offer. All have the same keys, in the same order.
	Offers [][]JointState
}

// JointOffer asks an owner to accept the states of several keys, all or none. The answer is Accepted, once
// they are durable.
type JointOffer struct{ States []JointState }

// EndJoint asks the coordinator's vnodes to store the outcome of a joint write, and to release its keys.
// The answer is Committed, once the outcome is durable.
type EndJoint struct {
	ID uint64
	// States has all held keys. A key may appear a second time, without a state.
	States []JointState
	// HasVote is true if another owner has just accepted the states, so that the coordinator may vote for them.
	HasVote bool
}

func (BeginJoint) message()   {}
func (JointBegun) message()   {}
func (PendingJoint) message() {}
func (JointOffer) message()   {}
func (EndJoint) message()     {}
