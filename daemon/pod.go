package daemon

import (
	"context"
	"errors"
	"os"
	"os/signal"

	"github.com/ringd/ringd"
)

// prepareStop blocks until it is safe to stop m, a member running in a Kubernetes pod. The context
// argument has already been canceled by the first signal. If the member fails, prepareStop returns
// its error.
//
// SIGINT ends the wait. A further SIGTERM does not, because a kubelet that restarts may send it again.
func prepareStop(stopped context.Context, m *ringd.Member) error {
	ctx, cancel := signal.NotifyContext(context.WithoutCancel(stopped), os.Interrupt)
	defer cancel()
	prepared := make(chan struct{})
	go func() {
		defer close(prepared)
		m.PrepareStop(ctx)
		if m.Left() {
			<-ctx.Done() // the member stops with ErrLeft once it is removed from the raft configuration
		}
	}()
	select {
	case <-prepared:
		return nil
	case err := <-m.Failed():
		cancel()
		<-prepared
		if errors.Is(err, ringd.ErrLeft) {
			return nil
		}
		return err
	}
}
