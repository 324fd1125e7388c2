package exit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/knownerror"
)

// Error is a failure as ringctl reports it.
type Error struct {
	Code Code
	// Message says what is wrong, and Hint what to do about it. Hint may be empty.
	Message, Hint string
	// Field is the field of the request that is wrong, if a member named one.
	Field string
	// Needed is how many owners had to answer, and Got how many did.
	Needed, Got  int
	MaybeApplied bool
	// Lasting means that retries will fail until someone has done what Message says.
	Lasting bool
	// ServiceCode is the application's error code, if a service method returned the error.
	ServiceCode string
	// FailedConditions lists the indexes of the transaction conditions that failed.
	FailedConditions []int

	cause error
}

// Error returns the message followed by any hints, separated by semicolons.
func (e *Error) Error() string {
	text := e.Message
	if advice := adviceFor(e.Field, e.refusal()); advice != "" {
		text += "; " + advice
	}
	if e.Hint != "" {
		text += "; " + e.Hint
	}
	return text
}

// refusal returns the words of the member, without the bucket and the key that the user has named.
func (e *Error) refusal() string {
	if c, ok := errors.AsType[*client.Error](e.cause); ok {
		return c.Message
	}
	return e.Message
}

// Unwrap returns the underlying error, if any.
func (e *Error) Unwrap() error { return e.cause }

// New returns an error. Hint says what to do, and may be empty.
func New(code Code, hint, format string, args ...any) *Error {
	return &Error{Code: code, Hint: hint, Message: fmt.Sprintf(format, args...)}
}

// Usagef returns an error about the command line.
func Usagef(format string, args ...any) *Error { return New(Usage, "", format, args...) }

// Of converts err to an Error, choosing the exit code for errors of package client. It returns nil
// if err is nil.
func Of(err error) *Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	e := &Error{Code: Failed, Message: err.Error(), cause: err}
	if c, ok := errors.AsType[*client.Error](err); ok {
		e.Field = c.Field
		e.Needed = c.Needed
		e.Got = c.Got
		e.MaybeApplied = c.MaybeApplied
		e.Lasting = c.Lasting
		e.Code = codeOf(c.Code)
		e.Hint = hint(c)
		if IsOutdated(c) {
			e.Code = Failed
			e.Hint = UpgradeHint
		}
		return e
	}
	switch {
	case errors.Is(err, client.ErrSiblings):
		e.Code = Siblings
	case errors.Is(err, fs.ErrNotExist):
		e.Code = NotFound
	case errors.Is(err, context.DeadlineExceeded):
		e.Code = Unknown
	}
	return e
}

// UpgradeHint is the advice for a member that [IsOutdated].
const UpgradeHint = "the member runs an earlier release, which can't do that: upgrade it"

// IsOutdated reports whether err comes from a member whose release lacks the RPC. gRPC has only its text for that.
func IsOutdated(err error) bool {
	c, ok := errors.AsType[*client.Error](err)
	if !ok || c.Code != client.CodeInvalid {
		return false
	}
	return strings.HasPrefix(c.Message, "unknown service ringd.") ||
		strings.HasPrefix(c.Message, "unknown method ") && strings.Contains(c.Message, " for service ringd.")
}

// OfStop returns the exit code of a bulk command that stopped because of err: Denied or Failed. A
// more specific code, such as Unavailable, would wrongly imply that no key was written.
func OfStop(err error) Code {
	if errors.Is(err, client.ErrDenied) {
		return Denied
	}
	return Failed
}

func codeOf(c client.Code) Code {
	switch c {
	case client.CodeNotFound:
		return NotFound
	case client.CodeInvalid:
		return Usage
	case client.CodePrecondition, client.CodeAborted:
		return Precondition
	case client.CodeUnknown:
		return Unknown
	case client.CodeUnavailable, client.CodeOverloaded:
		return Unavailable
	case client.CodeDenied:
		return Denied
	}
	return Failed
}

func hint(e *client.Error) string {
	if e.Lasting {
		return "" // the message already says what to do
	}
	aboutKey := e.Key != ""
	switch e.Code {
	case client.CodePrecondition:
		if aboutKey {
			return "read the key and decide again"
		}
	case client.CodeAborted:
		if aboutKey {
			return "another write came first: read the key and decide again"
		}
		return "something else changed first: look and decide again"
	case client.CodeUnavailable:
		if knownerror.Starting.Matches(e.Field, e.Message) {
			return "try again, or wait longer with --timeout"
		}
		return `"ringctl status" shows who is up`
	case client.CodeUnknown:
		switch {
		case e.Needed > 0 && e.MaybeApplied && aboutKey: // don't suggest --timeout: the message says if it would help
			return `read the key to find out; "ringctl status" shows who is up`
		case e.Needed > 0:
			return `"ringctl status" shows who is up`
		case !e.MaybeApplied:
			return "try again, or allow more with --timeout"
		case aboutKey:
			return "read the key to find out, or allow more with --timeout"
		}
		return `"ringctl status" shows whether it was done`
	case client.CodeOverloaded:
		if e.RetryAfter > 0 {
			return fmt.Sprintf("try again in %v", e.RetryAfter)
		}
		return "try again later"
	}
	return ""
}
