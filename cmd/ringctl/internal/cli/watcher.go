package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/bulk/patience"
)

// Watcher asks again and again, and outlasts the loss of members.
type Watcher struct {
	Notes             io.Writer
	Answered, failing bool
}

// Run calls ask, with pauses, until ctx ends or until an error comes that waiting won't cure. Ask calls Heard for each answer.
func (w *Watcher) Run(ctx context.Context, pause time.Duration, ask func() error) error {
	for {
		err := ask()
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
		case patience.Transient(err), errors.Is(err, io.EOF), w.Answered && exit.IsUnimplemented(err):
			w.Missed(err)
		default:
			return err
		}
		if !clock.Sleep(ctx, pause) {
			return nil
		}
	}
}

// Missed notes a failure that waiting may cure. It tells the user only of the first in a row.
func (w *Watcher) Missed(err error) {
	if !w.failing {
		fmt.Fprintf(w.Notes, "no answer (%s); asking again\n", printing.OneLine(Reason(err)))
	}
	w.failing = true
}

// Heard notes an answer. After a failure, it tells the user.
func (w *Watcher) Heard() {
	if w.failing {
		fmt.Fprintln(w.Notes, "the cluster answers again")
	}
	w.Answered, w.failing = true, false
}
