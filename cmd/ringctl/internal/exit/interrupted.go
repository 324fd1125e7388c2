package exit

import (
	"context"
	"errors"
)

// ErrInterrupted is returned when the user interrupts a command, as with Ctrl-C.
var ErrInterrupted = New(Failed, "", "interrupted")

// Interrupted returns an "interrupted" error with the given hint if ctx is done, and err otherwise.
func Interrupted(ctx context.Context, err error, hint string) error {
	if ctx.Err() != nil {
		return New(Failed, hint, "interrupted")
	}
	return err
}

// Stopped returns the error of a bulk operation that ended early because of err. The first argument
// names the operation, such as "the import".
func Stopped(what string, err error, hint string) error {
	if errors.Is(err, ErrInterrupted) {
		return New(Failed, hint, "interrupted")
	}
	if IsOutdated(err) {
		hint = UpgradeHint
	}
	return New(OfStop(err), hint, "%s stopped: %v", what, err)
}
