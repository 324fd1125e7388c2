package backup

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// sourceFlags are the flags of all commands that read backups.
type sourceFlags struct {
	vaultFlags
	stream, quiet bool
}

func (f *sourceFlags) define(cmd *cobra.Command) {
	f.vaultFlags.define(cmd)
	cmd.Flags().BoolVar(&f.stream, "stream", false,
		"read pipes, one for each backup, without a temporary copy; corruption is found only when it is reached")
	cmd.Flags().BoolVarP(&f.quiet, "quiet", "q", false, "no progress on stderr")
}

// transferFlags are the flags that backup and restore have in common.
type transferFlags struct {
	sourceFlags
	resume  bool
	workers int
}

func (f *transferFlags) define(cmd *cobra.Command, workers int) {
	f.sourceFlags.define(cmd)
	cmd.Flags().BoolVar(&f.resume, "resume", false, "resume a "+cmd.Name()+" that was interrupted")
	cmd.Flags().IntVar(&f.workers, "workers", workers, "batches in flight; fewer leave more capacity for other clients")
	cmd.Flags().Lookup("retry-for").Usage += ", or members are down"
}

// recordMeter shows the progress of a backup or a restore. The caller must call Close.
type recordMeter struct {
	*progress.Meter
	position atomic.Int64
}

func newRecordMeter(ctl *cli.Session, quiet bool, verb string, total int64) *recordMeter {
	m := new(recordMeter)
	if !quiet {
		m.Meter = progress.New(ctl.Err, ctl.ErrTerminal, verb, func() (int64, int64) {
			return m.position.Load(), total
		})
	}
	return m
}

func (m *recordMeter) add(done []*ringdv1.Record, position int64) {
	for _, r := range done {
		m.Done(1, records.ValueBytes(r))
	}
	m.position.Store(position)
}

// withAdvice returns the error of a backup or restore, with advice on what to do next. A permission
// error keeps its own advice.
func withAdvice(ctx context.Context, err error, advice string) error {
	switch {
	case err == nil || errors.Is(err, client.ErrDenied):
		return err
	case ctx.Err() != nil:
		return exit.New(exit.Failed, advice, "interrupted")
	}
	e := exit.Of(err)
	e.Hint = advice
	return e
}
