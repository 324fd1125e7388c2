package daemon

import (
	"context"
	"errors"
	"log/slog"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/internal/member"
)

// exitLasting is EX_CONFIG of sysexits.h. The systemd unit names it in RestartPreventExitStatus.
const exitLasting = 78

// A lastingError is an error that every further start would end with too, until a person changes something.
type lastingError struct{ error }

func (e lastingError) Unwrap() error { return e.error }

// markIfLasting takes the error with which a member has ended, and returns it as a lastingError if it is one.
func markIfLasting(ctx context.Context, err error, config ringd.Config, services []ringd.Service) error {
	if err == nil || ctx.Err() != nil || !hasNotifySocket() {
		return err
	}
	config.Logger = slog.New(slog.DiscardHandler) // the start has logged it all
	if member.IsLasting(err, func() error { return ringd.Check(ctx, config, services...) }) {
		return lastingError{err}
	}
	return err
}

// exitStatus returns the status for an error. Only a service manager gets exitLasting, because scripts rely on 1.
func exitStatus(err error) int {
	if _, ok := errors.AsType[lastingError](err); ok && hasNotifySocket() {
		return exitLasting
	}
	return 1
}
