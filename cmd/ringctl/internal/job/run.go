package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// Lease is the lock lease under which a job runs.
type Lease interface {
	// Done returns a channel that is closed when the lease ends.
	Done() <-chan struct{}
	// Until returns when the lease ends unless it is renewed.
	Until() time.Time
}

// Config describes a job.
type Config struct {
	// Command is the command to run. Its SysProcAttr and ExtraFiles fields must be unset.
	Command *exec.Cmd
	Lease   Lease
	// Grace is the time that the processes are given to exit after the lease ends, before they are
	// killed.
	Grace time.Duration
	// Say shows a message to the user immediately.
	Say func(string)
}

// Result is how a job has ended.
type Result struct {
	// Started means that the command was started. Code is what a shell would report as its exit code.
	Started bool
	Code    int
	// MayRun is true if some of the job's processes might still be running.
	MayRun bool
}

// ErrUnwatched means that the job can no longer be supervised, and might still be running.
var ErrUnwatched = errors.New("the helper process that supervises the command has been killed")

// processController controls the processes of a started job. Errors from sending signals are ignored: the
// process has exited, or belongs to another user.
type processController interface {
	// caveat returns a warning about processes that can escape tracking on this system, or "" if none
	// can.
	caveat() string
	// waitCommand waits for the end of the command, and returns its exit code. waitRest then waits
	// for all other processes, and releases what was needed to watch them.
	waitCommand() (code int, err error)
	waitRest() error
	// names describes the processes that may still run. It is empty if none does.
	names() []string

	// pass forwards a signal to the job's processes.
	pass(os.Signal)
	terminate()
	kill()
	// killAt sets a deadline at which the processes are killed even if the caller is suspended, on
	// systems that support this. It replaces the previous deadline.
	killAt(time.Time)
}

const (
	// quietWait is how long processes may outlast the command before the user is told why the lock is still held.
	quietWait = time.Second
	// killedWithin is how long Run waits for processes that it has killed. It can't kill those of other users.
	killedWithin = 5 * time.Second
	// pollInterval is the polling interval on systems that can't signal the exit of a job's processes.
	pollInterval = 20 * time.Millisecond
)

// Run runs a job until all its processes have exited, and forwards signals to them. Canceling ctx
// only prevents the job from starting; once it runs, its processes decide how to react to signals.
func Run(ctx context.Context, c Config) (Result, error) { return run(ctx, c, start) }

// processStarter starts a command, with killAt as the initial deadline for killing it.
type processStarter func(command *exec.Cmd, killAt time.Time) (processController, error)

func run(ctx context.Context, c Config, start processStarter) (Result, error) {
	signals := make(chan os.Signal, len(passedSignals))
	catchSignals(signals)
	defer signal.Stop(signals)
	if ctx.Err() != nil {
		return Result{}, errors.New("interrupted before the command was started")
	}
	if !time.Now().Before(c.Lease.Until()) {
		return Result{}, errors.New("the lease expired before the command was started")
	}

	runtime.LockOSThread() // on Linux, a child may be killed when its starting thread exits; see dieWithParent
	defer runtime.UnlockOSThread()
	all, err := start(c.Command, c.Lease.Until().Add(c.Grace))
	if err != nil {
		return Result{}, fmt.Errorf("starting %s: %w", c.Command.Path, err)
	}
	return c.supervise(all, signals)
}

// catchSignals relays passedSignals to a channel. A signal that is ignored, as under nohup, stays
// ignored, also for the command.
func catchSignals(to chan<- os.Signal) {
	for _, s := range passedSignals {
		if !signal.Ignored(s) {
			signal.Notify(to, s)
		}
	}
}

// supervise waits until all processes have exited, and stops them if the lease ends first.
func (c Config) supervise(all processController, signals <-chan os.Signal) (Result, error) {
	commandEnded, allEnded := make(chan int, 1), make(chan error, 1)
	go func() {
		code, err := all.waitCommand()
		commandEnded <- code
		allEnded <- errors.Join(err, all.waitRest())
	}()
	var saying sync.WaitGroup // print in goroutines, so that a blocked stderr can't stall supervision
	defer saying.Wait()
	if caveat := all.caveat(); caveat != "" {
		saying.Go(func() { c.Say(caveat) })
	}
	extend := time.NewTicker(c.Grace)
	defer extend.Stop()

	result, lost := Result{Started: true}, c.Lease.Done()
	var ended <-chan error // nil until the exit code is known
	var lingering, graceOver, givenUp <-chan time.Time
	for {
		if lost != nil {
			all.killAt(c.Lease.Until().Add(c.Grace))
		}
		select {
		case <-extend.C:
		case s := <-signals:
			all.pass(s)
		case result.Code = <-commandEnded:
			ended, lingering = allEnded, time.After(quietWait)
		case <-lingering:
			if lost != nil {
				saying.Go(func() {
					if names := all.names(); len(names) > 0 {
						// Print this only if processes remain: on a busy machine, the timer can
						// fire before the last exit is reported.
						c.Say("the command has ended; the lock is held until the processes that it started have ended too" + listed(names))
					}
				})
			}
		case err := <-ended:
			result.MayRun = all.caveat() != "" || errors.Is(err, ErrUnwatched)
			return result, err
		case <-lost:
			all.terminate()
			lost, graceOver = nil, time.After(c.Grace)
		case <-graceOver:
			all.kill()
			givenUp = time.After(killedWithin)
		case <-givenUp:
			result.MayRun = true
			return result, nil
		}
	}
}

// listed formats the first few process names as a suffix for a message.
func listed(names []string) (text string) {
	const most = 5
	separator := ": "
	for i, name := range names {
		if i == most {
			return text + fmt.Sprintf(" and %d more", len(names)-most)
		}
		text, separator = text+separator+name, ", "
	}
	return text
}

// waitFor waits for a command, and returns its exit code.
func waitFor(command *exec.Cmd) (code int, err error) {
	err = command.Wait()
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return codeOf(ended.Sys().(syscall.WaitStatus)), nil
	}
	return 0, err
}

// codeOf returns the code that a shell would report for a process that has ended.
func codeOf(status syscall.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}
