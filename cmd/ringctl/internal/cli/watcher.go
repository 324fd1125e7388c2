package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// Poller polls the cluster, and keeps polling while members are down.
type Poller struct {
	Notes             io.Writer
	Answered, failing bool
}

// Run calls ask repeatedly, with a pause in between, until ctx ends or ask returns a permanent
// error. The ask function must call RecordSuccess for each response.
func (w *Poller) Run(ctx context.Context, pause time.Duration, ask func() error) error {
	for {
		err := ask()
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
		case retry.Transient(err), errors.Is(err, io.EOF):
			w.RecordFailure(err)
		default:
			return err
		}
		if !clock.Sleep(ctx, pause) {
			return nil
		}
	}
}

// RecordFailure records a transient failure. Of consecutive failures, it prints only the first.
func (w *Poller) RecordFailure(err error) {
	if !w.failing {
		fmt.Fprintf(w.Notes, "no answer (%s); asking again\n", printing.OneLine(Reason(err)))
	}
	w.failing = true
}

// RecordSuccess records a response. After a failure, it prints that the cluster is reachable again.
func (w *Poller) RecordSuccess() {
	if w.failing {
		fmt.Fprintln(w.Notes, "the cluster answers again")
	}
	w.Answered = true
	w.failing = false
}
