package client

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// The kinds of errors, for errors.Is. Every error is an [*Error], for errors.As.
var (
	// ErrNotFound means that the key has no value, or the bucket type doesn't exist.
	ErrNotFound = errors.New("not found")
	// ErrInvalid means that the request is wrong or exceeds a limit. Error.Field says where.
	ErrInvalid = errors.New("invalid")
	// ErrPrecondition means that the condition of [IfAbsent], [IfExists] or [IfMatch] or a
	// condition of a [Transaction] was not met. The write was not applied.
	ErrPrecondition = errors.New("precondition failed")
	// ErrAborted means that the key changed while the condition of a write was checked. The write
	// was not applied. Read the key again.
	ErrAborted = errors.New("aborted")
	// ErrUnavailable means that too few owners, or no member at all, could be reached. A write was
	// certainly not applied.
	ErrUnavailable = errors.New("unavailable")
	// ErrUnknown means that the outcome is unknown, because no answer came in time. If
	// Error.MaybeApplied is set, a write may have been applied, or may still be.
	ErrUnknown = errors.New("outcome unknown")
	// ErrOverloaded means that the members, or the client itself, have too much to do. Nothing was applied.
	ErrOverloaded = errors.New("overloaded")
	// ErrDenied means that the caller lacks permission for the request, or could not be
	// authenticated. Nothing was applied.
	ErrDenied = errors.New("denied")
	// ErrInternal means that there is a fault in a member. Nothing was applied.
	ErrInternal = errors.New("internal error")

	// ErrUnauthenticated means that the client did not log in, or that its user or password is
	// wrong. A member that requires TLS also says this to a client without TLS. Such an error is
	// also ErrDenied.
	ErrUnauthenticated = errors.New("not logged in")
	// ErrTLS means that one side refused the other's certificate, or that the member does not use
	// TLS. Such an error is also ErrDenied.
	ErrTLS = errors.New("TLS refused")
	// ErrClosed means that [Client.Close] was called. Such an error is also ErrUnavailable or ErrUnknown.
	ErrClosed = errors.New("the client is closed")
)

// Code is the kind of an [Error]. There is one for each of the errors above.
type Code uint8

// Each code corresponds to the error of the same name, such as CodeNotFound to [ErrNotFound].
const (
	CodeInternal Code = iota
	CodeNotFound
	CodeInvalid
	CodePrecondition
	CodeAborted
	CodeUnavailable
	CodeUnknown
	CodeOverloaded
	CodeDenied
)

var codeTable = [...]struct {
	sentinel error
	grpc     codes.Code
	// final is true if another attempt would get the same answer.
	final bool
}{
	CodeInternal:     {ErrInternal, codes.Internal, false},
	CodeNotFound:     {ErrNotFound, codes.NotFound, true},
	CodeInvalid:      {ErrInvalid, codes.InvalidArgument, true},
	CodePrecondition: {ErrPrecondition, codes.FailedPrecondition, true},
	CodeAborted:      {ErrAborted, codes.Aborted, true},
	CodeUnavailable:  {ErrUnavailable, codes.Unavailable, false},
	CodeUnknown:      {ErrUnknown, codes.DeadlineExceeded, false},
	CodeOverloaded:   {ErrOverloaded, codes.ResourceExhausted, false},
	CodeDenied:       {ErrDenied, codes.PermissionDenied, true},
}

// String returns the code in words.
func (c Code) String() string { return codeTable[c].sentinel.Error() }

// Error is a request that failed, or whose outcome is unknown.
type Error struct {
	Code Code
	// Op is the operation, such as "get" or "put". Bucket and Key name its target.
	Op, Bucket, Key string
	// Message says what went wrong. It mostly comes from a member.
	Message string
	// Field is the field of the request that was wrong, for CodeInvalid.
	Field string
	// Needed is the number of owners required for the quorum. Got is the number that answered.
	Needed, Got int
	// MaybeApplied is true if the write may have been applied, or may still be. It is only set with CodeUnknown.
	MaybeApplied bool
	// RetryAfter is how long to wait before another try, for CodeOverloaded. It is 0 if no member suggested a delay.
	RetryAfter time.Duration
	// Lasting means that retries will fail until someone fixes the problem that Message describes.
	Lasting bool
	// RequestID is the id of the write. If the outcome of an unconditional write is unknown, send
	// it again soon with the same id ([WithRequestID]), so that members recognize it as a retry.
	// [Delivery] says what that guarantees. Repeat a write to a strict key only if it has [IfMatch]
	// with a value's context, or is [ExactlyOnce].
	RequestID RequestID
	// Attempts is how many attempts were made, and Address is where the last one went.
	Attempts int
	Address  string

	cause error
	// rejection is ErrUnauthenticated or ErrTLS if the member rejected the client, and otherwise nil.
	// Another member may still accept the client: it has its own certificate, and may learn of a new
	// password earlier.
	rejection error
	// fromMember is true if a member returned the error, as opposed to gRPC or the client.
	fromMember bool
	// refusesAll is true if the member guarantees that no attempt of an exactly-once write was or will
	// be applied. hadNoEffect is true if this attempt was not applied, although others may have been.
	refusesAll, hadNoEffect bool
	// inFlightBytesFull is true if the request was not sent because too many bytes are in flight.
	inFlightBytesFull bool
	// exceedsMessageSize is true if a message exceeded gRPC's size limit: either the request, which
	// the member then never saw, or the answer.
	exceedsMessageSize bool
	// inParts is true if the key is too large for one answer, but can be read in parts.
	inParts bool
	// refusal is the response to a transaction whose conditions failed. The field mayBeFinal is true if
	// a retry can prove that no attempt of the transaction will ever be applied. That is possible if a
	// failed condition is on a version, or if the transaction is exactly-once.
	refusal    *ringdv1.TransactResponse
	mayBeFinal bool
}

// Error returns the operation, the cause, and the address of the member.
func (e *Error) Error() string {
	var b strings.Builder
	if e.Op != "" {
		b.WriteString(e.Op)
		if e.Bucket != "" {
			b.WriteString(" " + quoted(e.Bucket))
		}
		if e.Key != "" {
			b.WriteString(" " + quoted(e.Key))
		}
		b.WriteString(": ")
	}
	b.WriteString(e.Code.String())
	if e.Message != "" {
		b.WriteString(": " + e.Message)
	} else if e.Field != "" {
		b.WriteString(": " + e.Field)
	}
	if e.Needed > 0 && e.Message == "" {
		fmt.Fprintf(&b, ": needed answers from %d of the owners, got %d", e.Needed, e.Got)
	}
	if e.MaybeApplied {
		b.WriteString("; it may have been applied")
	}
	if e.cause != nil {
		b.WriteString(": " + e.cause.Error())
	}
	if e.Attempts > 1 {
		fmt.Fprintf(&b, " (%d attempts, last at %s)", e.Attempts, e.Address)
	} else if e.Address != "" {
		fmt.Fprintf(&b, " (at %s)", e.Address)
	}
	return b.String()
}

// quoted quotes a name for an error message, and shortens it if it is long.
func quoted(name string) string {
	const most = 100
	if len(name) > most {
		return fmt.Sprintf("%.*q...", most, name)
	}
	return strconv.Quote(name)
}

// Is reports whether target is the sentinel error for e.Code. A denial also matches its reason,
// [ErrUnauthenticated] or [ErrTLS].
func (e *Error) Is(target error) bool {
	if codeTable[e.Code].sentinel == target {
		return true
	}
	return e.Code == CodeDenied && e.rejection != nil && e.rejection == target
}

// Unwrap returns the error of the caller's context, or [ErrClosed], if that ended the request.
func (e *Error) Unwrap() error { return e.cause }

// GRPCStatus returns e as a gRPC status, in the form in which members return errors.
func (e *Error) GRPCStatus() *status.Status {
	return status.New(codeTable[e.Code].grpc, e.Error())
}

func invalid(field, message string) *Error {
	return &Error{Code: CodeInvalid, Field: field, Message: field + ": " + message}
}

// final reports whether another attempt would get the same answer.
func (e *Error) final() bool { return e.Lasting || codeTable[e.Code].final }

// codeOf maps a gRPC status code to the kind of error that callers see. Unexpected codes become CodeInternal.
func codeOf(c codes.Code) Code {
	switch c {
	case codes.InvalidArgument, codes.Unimplemented, codes.OutOfRange:
		return CodeInvalid
	case codes.NotFound:
		return CodeNotFound
	case codes.FailedPrecondition, codes.AlreadyExists:
		return CodePrecondition
	case codes.Aborted:
		return CodeAborted
	case codes.Unavailable:
		return CodeUnavailable
	case codes.DeadlineExceeded, codes.Canceled:
		return CodeUnknown
	case codes.ResourceExhausted:
		return CodeOverloaded
	case codes.Unauthenticated, codes.PermissionDenied:
		return CodeDenied
	}
	return CodeInternal
}

// rejectionOf returns ErrUnauthenticated if the gRPC status code means that the member rejected the
// client's login, and otherwise nil.
func rejectionOf(c codes.Code) error {
	if c == codes.Unauthenticated {
		return ErrUnauthenticated
	}
	return nil
}

// fromDetail translates an error that a member returned.
func fromDetail(d *ringdv1.ErrorDetail) *Error {
	e := &Error{
		Code:         codeOf(codes.Code(d.GetCode())),
		Message:      d.GetMessage(),
		Field:        d.GetField(),
		Needed:       int(d.GetNeeded()),
		Got:          int(d.GetGot()),
		MaybeApplied: d.GetMaybeApplied(),
		Lasting:      d.GetLasting(),
		rejection:    rejectionOf(codes.Code(d.GetCode())),
		fromMember:   true,
		inParts:      d.GetTooLarge(),
		refusesAll:   d.GetFinal(),
		hadNoEffect:  d.GetHadNoEffect(),
	}
	if d.GetRetryAfter() != nil {
		e.RetryAfter = max(0, d.GetRetryAfter().AsDuration())
	}
	// After a deadline, the outcome is always unknown.
	e.MaybeApplied = e.MaybeApplied || e.Code == CodeUnknown
	return e
}

// fromStatus translates the error of a gRPC call. If the status has an ErrorDetail, the member
// returned the error. Otherwise it comes from gRPC or from a proxy, and the member may have carried
// out the request.
func fromStatus(err error) *Error {
	st := status.Convert(err)
	for _, d := range st.Details() {
		if d, ok := d.(*ringdv1.ErrorDetail); ok {
			return fromDetail(d)
		}
	}
	e := &Error{Code: codeOf(st.Code()), Message: st.Message(), MaybeApplied: true, rejection: rejectionOf(st.Code())}
	switch st.Code() {
	case codes.ResourceExhausted:
		// gRPC has only this text to tell its size limit from the refusal of an overloaded proxy.
		if strings.Contains(st.Message(), "larger than max") {
			e.Code = CodeInvalid
			e.exceedsMessageSize = true
		}
	case codes.Unimplemented, codes.Unauthenticated:
		// A member sends these without an ErrorDetail, for an unknown method and for a client without TLS.
		e.MaybeApplied = false
	}
	return e
}
