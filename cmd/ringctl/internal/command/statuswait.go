package command

import (
	"context"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// readyPause is the time between two checks of "status --wait".
const readyPause = 250 * time.Millisecond

// waitReady waits until the cluster is ready. It begins no check after the given time, and gives up at once on errors
// that waiting won't cure, such as a wrong password.
func (a *app) waitReady(ctx context.Context, within time.Duration) error {
	for deadline := time.Now().Add(within); ; {
		err := exit.Of(a.checkReady(ctx))
		switch {
		case err == nil:
			return nil
		case err.Code != exit.Unavailable && err.Code != exit.Unknown:
			return err
		case time.Until(deadline) < readyPause:
			return exit.New(exit.Unavailable, err.Hint, "the cluster is not ready after %v: %s", within, err.Message)
		}
		select {
		case <-time.After(readyPause):
		case <-ctx.Done():
			return errInterrupted
		}
	}
}

// checkReady returns an error unless the partitions have owners, there is a leader, and all members are alive.
func (a *app) checkReady(ctx context.Context) error {
	c, err := a.connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	const hint = `"ringctl status" says more`
	s, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	switch {
	case err != nil:
		return err
	case !s.GetHasOwners():
		return exit.New(exit.Unavailable, hint, "the partitions have no owners")
	case s.GetLeader() == "":
		return exit.New(exit.Unavailable, hint, "no leader is known")
	}
	for _, m := range s.GetMembers() {
		if m.GetLiveness() != ringdv1.Member_ALIVE {
			return exit.New(exit.Unavailable, hint, "member %s is not alive", printing.Name(m.GetName()))
		}
	}
	return nil
}
