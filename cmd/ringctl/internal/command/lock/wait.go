package lock

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/clock"
)

// quietWait is how long ringctl waits for a lock before it says why.
const quietWait = time.Second

// acquire takes the lock, and waits for it as the flags say. notHeld is the hint that is shown to
// the user with any error.
func acquire(
	ctx context.Context, ctl *cli.Session, c *client.Client, name string, f lockFlags, notHeld string,
) (*coord.Lease, error) {
	lock, err := f.open(ctx, c, name)
	if err != nil {
		return nil, lockError(name, err, notHeld)
	}
	take, limit := lock.Lock, f.wait
	if f.noWait {
		take, limit = lock.TryLock, ctl.Timeout
	}
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	if limit > 0 {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeoutCause(waiting, limit,
			fmt.Errorf("gave up after %v of waiting for the lock", limit))
		defer cancel()
	}
	var notice sync.WaitGroup
	notice.Go(func() { sayWaiting(waiting, ctl, lock, name) })
	lease, err := take(waiting)
	stop()
	notice.Wait()
	if err == nil {
		return lease, nil
	}

	why := err.Error()
	if errors.Is(err, coord.ErrLocked) && !f.noWait { // look up the holder: only the error of --no-wait names it
		why = whyWaiting(context.WithoutCancel(ctx), lock)
		if ctx.Err() == nil {
			return nil, exit.New(exit.Precondition, notHeld, "lock %q: gave up after %v: %s", name, limit, why)
		}
	}
	if ctx.Err() != nil {
		return nil, exit.New(exit.Failed, "", "interrupted while waiting for lock %q: %s", name, why)
	}
	return nil, lockError(name, err, notHeld)
}

// sayWaiting prints one line that says why the command has not started after quietWait. It prints
// nothing if ctx ends first.
func sayWaiting(ctx context.Context, ctl *cli.Session, lock *coord.Lock, name string) {
	if !clock.Sleep(ctx, quietWait) {
		return
	}
	if why := whyWaiting(ctx, lock); ctx.Err() == nil {
		fmt.Fprintf(ctl.Err, "Waiting for lock %q: %s\n", name, why)
	}
}

// whyWaiting reads the lock, and returns a clause that names its holder or the cluster's error.
func whyWaiting(ctx context.Context, lock *coord.Lock) string {
	ctx, cancel := context.WithTimeout(ctx, cli.ExplainTimeout)
	defer cancel()
	holder, err := lock.Holder(ctx)
	switch {
	case err == nil:
		return fmt.Sprintf("the lock is held by %q", holder.Value)
	case errors.Is(err, coord.ErrNoHolder):
		return "the lock is free, but earlier waiters come first, or the cluster has not accepted the write"
	}
	if last, ok := errors.AsType[*client.Error](err); ok {
		err = last // report the cluster's error, not the expiry of cli.ExplainTimeout
	}
	return "the lock can't be read: " + printing.FirstLine(err.Error())
}
