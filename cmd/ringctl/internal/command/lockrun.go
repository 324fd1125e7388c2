package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	ossignal "os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// runLocked runs child under the lease, and then frees the lock.
func (a *app) runLocked(ctx context.Context, lease *coord.Lease, name string, ttl time.Duration, child *exec.Cmd) error {
	errOut := a.Err.(*output)
	child.Stdin, child.Stdout, child.Stderr = a.In, a.out.Screen(), errOut.Screen()
	child.Env = append(os.Environ(), "RINGD_LOCK_NAME="+name, "RINGD_LOCK_TOKEN="+strconv.FormatUint(lease.Token(), 10))
	a.out.answered.Store(true) // stdout belongs to the child

	// The lease ends a fifth of the TTL before the lock can expire. The child gets half of that time to stop.
	mayHaveStrays, runErr := supervise(ctx, lease, child, ttl/10)

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.timeout)
	defer cancel()
	switch err := lease.Unlock(ctx); {
	case errors.Is(err, coord.ErrLost) && child.Process == nil:
		return exit.New(exit.Unavailable, notRun, "lock %q: %v", name, err) // exit.Unknown is for a command that has run
	case errors.Is(err, coord.ErrLost):
		hint := "the command may have done only a part of its work"
		if mayHaveStrays {
			hint += ", and its subprocesses may still run"
		}
		return exit.New(exit.Unknown, hint, "lock %q: %v", name, err)
	case err != nil:
		fmt.Fprintf(a.Err, "ringctl: lock %q stays taken for up to %v: %v\n", name, ttl, err)
	}
	if ended, ok := errors.AsType[*exec.ExitError](runErr); ok {
		// The child has said what went wrong. Main would add a line that explains the code as one of ringctl's own.
		errOut.stream, errOut.text = io.Discard, nil
		return exit.New(exitCodeOf(ended), "", "%v", ended)
	}
	return runErr
}

// exitCodeOf returns the code that a shell would report for a process that has ended.
func exitCodeOf(ended *exec.ExitError) exit.Code {
	if status, ok := ended.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return exit.Code(128 + int(status.Signal()))
	}
	return exit.Code(ended.ExitCode())
}

// supervise runs child until it exits, and passes signals on to it. If the lease ends, supervise asks the child to stop, and
// kills it after grace. The end of ctx only keeps the child from starting: after that, the child decides what a signal means.
// mayHaveStrays reports that signals could not reach the subprocesses of the child, which may therefore still run.
func supervise(ctx context.Context, lease *coord.Lease, child *exec.Cmd, grace time.Duration) (mayHaveStrays bool, err error) {
	signals := make(chan os.Signal, len(passedSignals))
	for _, s := range passedSignals {
		if !ossignal.Ignored(s) { // under nohup, the child has to ignore it too
			ossignal.Notify(signals, s)
		}
	}
	defer ossignal.Stop(signals)
	if ctx.Err() != nil || lease.Err() != nil {
		return false, errors.New("interrupted before the command was started")
	}

	// Linux kills the child when the thread that started it ends, so that thread must outlive the child.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	job, err := startJob(child)
	if err != nil {
		return false, fmt.Errorf("starting %s: %w", child.Path, err)
	}
	defer job.close()
	mayHaveStrays = !job.reachesSubprocesses()
	exited := make(chan error, 1)
	go func() { exited <- child.Wait() }()
	for {
		select {
		case err := <-exited:
			return mayHaveStrays, err
		case s := <-signals:
			job.pass(s)
		case <-lease.Done():
			job.terminate()
			time.Sleep(grace) // even if the child exits sooner: the processes that it has started may need the time
			job.kill()
			return mayHaveStrays, <-exited
		}
	}
}
