package lock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/job"
)

// runLocked runs the child process while holding the lease, and releases the lock once the child
// and all its descendants have exited.
func runLocked(
	ctx context.Context, ctl *cli.Session, lease *coord.Lease, name string, ttl time.Duration, child *exec.Cmd,
) error {
	child.Stdin, child.Stdout, child.Stderr = ctl.RawStreams()
	child.Env = append(os.Environ(), "RINGD_LOCK_NAME="+name, "RINGD_LOCK_TOKEN="+strconv.FormatUint(lease.Token(), 10))
	ctl.SetAnswered(true) // stdout belongs to the child

	result, runErr := job.Run(ctx, job.Config{
		Command: child, Lease: lease,
		// If renewals fail, the client gives up the lease while ttl/5 is still left before the lock can
		// expire. The child gets half of that time to exit.
		Grace: ttl / 10,
		Say:   func(line string) { fmt.Fprintf(ctl.Err, "ringctl: lock %q: %s\n", name, line) },
	})
	hint := "the command may have done only a part of its work"
	if result.MayRun {
		hint += ", and its subprocesses may still run"
	}
	if errors.Is(runErr, job.ErrUnwatched) {
		return exit.New(exit.Unknown, hint, "lock %q stays taken for up to %v: %v", name, ttl, runErr)
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), ctl.Timeout)
	defer cancel()
	switch err := lease.Unlock(ctx); {
	case errors.Is(err, coord.ErrLost) && !result.Started:
		// The command never started, so don't use exit.Unknown, which would imply that it ran.
		return exit.New(exit.Unavailable, notRun, "lock %q: %v", name, err)
	case errors.Is(err, coord.ErrLost):
		return exit.New(exit.Unknown, hint, "lock %q: %v", name, err)
	case err != nil:
		fmt.Fprintf(ctl.Err, "ringctl: lock %q stays taken for up to %v: %v\n", name, ttl, err)
	}
	if result.Code != 0 {
		// The child has already reported its failure. Discard stderr, or Main would explain the child's
		// exit code as one of ringctl's own.
		ctl.DiscardErr()
		return exit.New(exit.Code(result.Code), "", "exit status %d", result.Code)
	}
	return runErr
}
