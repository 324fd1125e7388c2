package replica

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// Transact is a client's transaction. It must name at least one key, and may write each key at most
// once. As a message, it asks the coordinator of the keys' joint writes to carry the transaction out.
// The answer is TransactAnswer.
type Transact struct {
	Conditions []KeyCondition
	Operations []Operation
	// ID is the same for all attempts of the request, and not zero.
	ID causal.RequestID
	// Once requests exactly-once execution: the transaction's primary key remembers ID for the time set
	// by once_window.
	Once bool
	// Repeated marks a retry whose earlier attempt may have been applied, or may still be. Failed
	// conditions are then reported only once it is certain that no attempt was or will be applied.
	Repeated bool
	// KeepsRefusal lets the primary key record that a retry of this request was rejected, so that a
	// delayed attempt can't commit afterwards. It requires the field Once. See Write.
	KeepsRefusal bool
	// Timeout is the request's timeout. 0 means the timeout of the first key's bucket type.
	Timeout time.Duration
}

// A KeyCondition is a precondition on one key. It is checked before any of the transaction's
// operations.
type KeyCondition struct {
	Key Key
	Condition
}

// An Operation is a get, a put, a patch or a delete. Only the fields Key, Delete, Value, Patch,
// ContentType, Meta and Expiry of the embedded Write are used.
type Operation struct {
	IsGet bool
	Write
}

// TransactAnswer is the outcome of a transaction.
type TransactAnswer struct {
	// Failed lists the positions of the conditions that don't hold, in order. If there are any, the
	// transaction has had no effect.
	Failed []int
	// Refusal is the error of a patch that can't be applied. The transaction has then had no effect. Only
	// a joint write sets it: members tell each other of it in a Failure.
	Refusal *Error
	// IsReplay is set if an earlier attempt of the request has already committed. The field States is
	// then empty.
	IsReplay bool
	// States[i] is the state of operation i's key just after that operation, or nil if the key has no
	// value. Only the state of a get is complete: of the others, use the version.
	States []*causal.Sibling
}

// FailedPatch returns the error of a transaction whose operation at the given position has a patch that
// can't be applied. Its kind is KindInvalid if the value or its metadata is at fault, as for a patch outside
// a transaction. The cause's field shows that, because a key's leader gives all causes one kind.
func FailedPatch(position int, cause error) *Error {
	kind := KindPrecondition
	if e, ok := errors.AsType[*Error](cause); ok && (e.Field == "value" || e.Field == "metadata") {
		kind = KindInvalid
	}
	field := fmt.Sprintf("operations[%d]", position)
	return &Error{Kind: kind, Field: field, Message: field + ": " + cause.Error()}
}

func (Transact) message()       {}
func (TransactAnswer) message() {}

// The types below are the parts of a transaction with locks that travel to the leaders of its keys.
// Package replica/txn explains that protocol.

// Transaction is one attempt to change several keys together.
type Transaction struct {
	ID uint64 // random
	// Began is when the first attempt began, in Unix milliseconds.
	Began int64
	// Lease is how long others wait for a renewal before they abort the transaction. Safety does not depend on it.
	Lease time.Duration
	// Primary is the key that decides whether the transaction commits. It is locked first. So if it
	// holds neither the transaction's lock nor its commit record, the transaction either will never
	// commit, or has been applied completely.
	Primary Key
}

// IsOlderThan reports whether t began before other, with ties broken by ID. It orders transactions
// that wait for each other.
func (t Transaction) IsOlderThan(other Transaction) bool {
	return cmp.Or(cmp.Compare(t.Began, other.Began), cmp.Compare(t.ID, other.ID)) < 0
}

// Lock identifies an intent: a transaction's lock on one key, along with any write staged there.
type Lock struct {
	Key Key
	// Ticket is the ballot with which the lock was acquired, and becomes the version of the staged
	// write. It distinguishes this lock from one created by a delayed duplicate of the same message. It
	// is 0 if messages can't take effect twice.
	Ticket causal.Ballot
}

// Step is what a transaction asks of one key.
type Step struct {
	Kind        StepKind
	Transaction Transaction
	// Ticket identifies the lock that the step applies to: see Lock.Ticket.
	Ticket causal.Ballot
	// Others lists the transaction's other keys that have staged writes. It is used by StepCommit.
	Others []Lock

	// The remaining fields apply only to a StepLock on a strict key.

	// Conditions have to hold, or the key is not locked.
	Conditions []Condition
	// Stages says that the enclosing Write is staged at the key, to be applied if the transaction
	// commits.
	Stages bool
	// Since, if not 0, is a lower bound for the version that an earlier attempt of the request may have
	// written to Transaction.Primary.
	Since causal.Ballot
}

// StepKind says what a step does.
type StepKind uint8

// The kinds of steps. Their numbers travel between members.
const (
	StepLock    StepKind = iota // creates an intent: a lock, possibly with a staged write
	StepExtend                  // renews an intent, and may add to it
	StepCommit                  // at the primary key: applies its staged write, and records the keys in Step.Others
	StepDecide                  // at the primary: aborts the transaction, unless it is committed
	StepFinish                  // unlocks the key, and applies the staged write if Step.Ticket matches
	StepRelease                 // unlocks the key without applying the staged write
	StepForget                  // at the primary: removes the commit record

	StepKindMax = StepForget
)

// StepAnswer says how a step has ended.
type StepAnswer struct {
	Outcome Outcome
	// Ticket identifies the lock that a StepLock has created or found.
	Ticket causal.Ballot
	// Holder is the transaction that blocks the step.
	Holder Transaction
	// Failed has the positions of the step's conditions that don't hold.
	Failed []int
}

// Outcome is the kind of a StepAnswer.
type Outcome uint8

// The outcomes. Their numbers travel between members.
const (
	OutcomeDone      Outcome = iota
	OutcomeBlocked           // another transaction has locked the key
	OutcomeAborted           // the transaction has lost its lock
	OutcomeRefused           // the step was rejected, for example because a condition failed
	OutcomeApplied           // an earlier attempt of the request has committed
	OutcomeForgotten         // the key no longer knows whether an earlier attempt has committed

	OutcomeMax = OutcomeForgotten
)

// Condition is what a transaction requires of a strict key.
type Condition struct {
	Kind    ConditionKind
	Version causal.Ballot // for IfVersion
	Value   []byte        // for IfValue
}

// ConditionKind says what a condition requires.
type ConditionKind uint8

// The kinds of conditions. Their numbers travel between members.
const (
	IfAbsent  ConditionKind = iota // the key has no value
	IfExists                       // the key has a value
	IfVersion                      // the key has a value with this version
	IfValue                        // the key has this value

	ConditionKindMax = IfValue
)

// Holds reports whether the condition holds for the state of a key, which is nil if there is none.
// IfValue never holds for a value that was not loaded (causal.Sibling.Apart).
func (c Condition) Holds(s *causal.Sibling) bool {
	switch {
	case s == nil || s.Tombstone:
		return c.Kind == IfAbsent
	case c.Kind == IfVersion:
		return s.State.Version == c.Version
	case c.Kind == IfValue:
		return !s.Apart && bytes.Equal(s.Value, c.Value)
	}
	return c.Kind == IfExists
}
