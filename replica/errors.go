package replica

import (
	"errors"
	"fmt"
	"time"
)

// Kind tells what went wrong, as precisely as a caller needs it. It travels with the error between
// members and to the client.
type Kind uint8

// The kinds of failure.
const (
	KindInternal     Kind = iota // a fault in ringd, or no other kind fits
	KindInvalid                  // the request is wrong; Field says where
	KindNotFound                 // a bucket type or member that the request names does not exist
	KindPrecondition             // the condition if_absent or if_match is not met
	KindAborted                  // the key changed while the condition was checked
	KindUnavailable              // not enough owners answered; not applied, unless MaybeApplied is set
	KindUnknown                  // the deadline passed, or a member was lost, before the outcome was known
	KindOverloaded               // refused before anything was done; RetryAfter says when to retry
	KindStaleRing                // the sender's ring is older than the receiver's
	KindNotOwner                 // the receiver does not own the partition by its own ring
	KindStorage                  // the disk returned an error; this says nothing about the key
	KindCorrupt                  // a record has a wrong checksum; this says nothing about the key

	// The next two kinds are returned only to clients, never between members.
	KindUnauthenticated // the caller has not proved who it is
	KindDenied          // the caller lacks a grant
)

var kindNames = [...]string{
	"internal error", "invalid", "not found", "precondition failed", "aborted", "unavailable",
	"outcome unknown", "overloaded", "stale ring", "not an owner", "storage error", "corrupt record",
	"not logged in", "denied",
}

// String returns the kind in words.
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// Error is a failed request or message.
type Error struct {
	Kind Kind
	// Field names the invalid field, or the limit that was exceeded. Use [ReasonOf] to distinguish
	// causes programmatically.
	Field   string
	Message string
	// Needed and Got are how many owners had to answer and how many did, for KindUnavailable and KindUnknown.
	Needed, Got int
	// MaybeApplied says that a write may have been, or may yet be, applied.
	MaybeApplied bool
	RetryAfter   time.Duration // KindOverloaded
	// Lasting says that a retry can't succeed until an operator has done what Message says.
	Lasting bool
	// Final is true if the refusal of an exactly-once write to a strict key holds for all attempts of
	// the request, past and future.
	Final bool
	// HadNoEffect is true if this attempt of a retried write was not applied, and never will be.
	// MaybeApplied is then set only because of the other attempts.
	HadNoEffect bool
	// IsAdvised is true if Message already says whether a longer timeout would help.
	IsAdvised bool
}

// IsFinal reports whether err is a refusal that holds for all attempts of its request.
func IsFinal(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Final && !e.MaybeApplied
}

// Error implements error.
func (e *Error) Error() string {
	s := e.Message
	if s == "" {
		s = e.Kind.String()
	}
	if e.Needed > 0 {
		s += fmt.Sprintf(" (needed answers from %d of the owners, got %d)", e.Needed, e.Got)
	}
	if e.MaybeApplied {
		s += "; it may have been applied"
	}
	return s
}

// Errorf returns an error of the given kind.
func Errorf(k Kind, format string, args ...any) *Error {
	return &Error{Kind: k, Message: fmt.Sprintf(format, args...)}
}

// TooLarge returns the error for a read of a key that has more bytes than one answer can carry.
func TooLarge(bytes, most int) *Error {
	return ReasonTooLarge.Errorf("has %d bytes, but one answer can carry only %d: ask for it in parts, or without the values", bytes, most)
}

// Invalid returns an error of KindInvalid that names the field.
func Invalid(field, format string, args ...any) *Error {
	return &Error{Kind: KindInvalid, Field: field, Message: field + ": " + fmt.Sprintf(format, args...)}
}

// TimeUnknown returns the error of a member that needs the time of day, but whose clock is
// unconfirmed. The argument describes what the member can't determine.
func TimeUnknown(what string) *Error {
	return Errorf(KindUnavailable,
		"the member can't tell %s, because no other member has confirmed its clock: start the members that are down, and set the clocks right", what)
}

// KindOf returns the kind of err. It is KindInternal if err wraps no Error.
func KindOf(err error) Kind {
	var e *Error
	if errors.As(err, &e) {
		return e.Kind
	}
	return KindInternal
}
