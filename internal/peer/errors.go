package peer

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/base/version"
)

// The reasons why a request has no answer, in addition to wire.ErrUnsendable.
var (
	// ErrUnreachable means that there is no connection to the member. The request has certainly not
	// reached its Handler.
	ErrUnreachable = errors.New("the member is not connected")
	// ErrQueueFull means that too many requests wait to be sent to the member, or wait for its
	// answers. The request was certainly not sent.
	ErrQueueFull = errors.New("too many requests wait for the member")
	// ErrBroken means that the stream broke after the request may have been sent.
	ErrBroken = errors.New("the connection to the member broke before it answered")
	// ErrNoAnswer means that the deadline passed. See [MayHaveArrived].
	ErrNoAnswer = errors.New("the member did not answer in time")
	// ErrRefused means that one of the two members refuses to talk to the other. The text says why,
	// and what to do. For requests, it is wrapped in ErrUnreachable.
	ErrRefused = errors.New("refused")
	// ErrTLS means that one of the two members does not accept the other's certificate, or that
	// only one has TLS. It is wrapped in ErrUnreachable. It is not an ErrRefused, because a failed
	// handshake tells nothing about the other member's cluster.
	ErrTLS = errors.New("TLS failed")
	// ErrOtherLog means that the member uses a different raft log than the dialer, as after a disaster
	// recovery. Such an error is also an ErrRefused.
	ErrOtherLog = errors.New("the member uses a different raft log")
	// ErrClosed means that the transport was closed. For requests, it is wrapped in ErrUnreachable.
	ErrClosed = errors.New("the transport is closed")
)

// errPeerRemoved says that the member no longer belongs to the cluster.
var errPeerRemoved = errors.New("the member is no longer in the cluster")

// errAddressTaken says that the member was not dialed; see Config.HasLostAddress.
var errAddressTaken = errors.New("another member has its address now")

// errUnused means that a connection was closed after a long time without requests.
var errUnused = errors.New("the idle connection was closed")

// errExpired is the error for a request whose deadline passed before it was sent.
var errExpired = fmt.Errorf("%w: the deadline passed before the request was sent", ErrNoAnswer)

// MayHaveArrived reports whether the member may have received a request that ended with err.
func MayHaveArrived(err error) bool {
	return errors.Is(err, ErrBroken) || (errors.Is(err, ErrNoAnswer) && !errors.Is(err, errExpired))
}

// refusalError is an ErrRefused with its reason.
type refusalError struct {
	reason       string
	otherLog     bool // the error also matches ErrOtherLog
	isOldRelease bool // the error also matches version.ErrOldRelease
	// isTemporary is true if the refusal is normal while a member starts, and ends by itself.
	isTemporary bool
}

func refuse(format string, args ...any) error {
	return &refusalError{reason: fmt.Sprintf(format, args...)}
}

// refuseOldRelease refuses a member of a release up to 0.6, which shares no version of the protocol with this one.
func refuseOldRelease(subject string) *refusalError {
	return &refusalError{reason: version.OldReleaseError(subject).Error(), isOldRelease: true}
}

func refuseForNow(format string, args ...any) error {
	return &refusalError{reason: fmt.Sprintf(format, args...), isTemporary: true}
}

func (r *refusalError) Error() string { return "refused: " + r.reason }
func (r *refusalError) Is(target error) bool {
	return target == ErrRefused || (target == ErrOtherLog && r.otherLog) || (target == version.ErrOldRelease && r.isOldRelease)
}

// needsOperator reports whether err lasts until an operator removes its cause.
func needsOperator(err error) bool {
	if r, ok := errors.AsType[*refusalError](err); ok {
		return !r.isTemporary
	}
	return errors.Is(err, ErrTLS)
}
