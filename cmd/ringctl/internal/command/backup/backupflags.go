package backup

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/backupfile"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/patience"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/cmd/ringctl/internal/records"
)

// sourceFlags are the flags of all commands that read backups.
type sourceFlags struct{ stream, quiet bool }

func (f *sourceFlags) define(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.stream, "stream", false, "read pipes, one for each backup, without a temporary copy; damage is found only when it is reached")
	cmd.Flags().BoolVarP(&f.quiet, "quiet", "q", false, "no progress on stderr")
}

// copyFlags are the flags that backup and restore have in common.
type copyFlags struct {
	sourceFlags
	resume   bool
	workers  int
	retryFor time.Duration
}

func (f *copyFlags) define(cmd *cobra.Command, workers int) {
	f.sourceFlags.define(cmd)
	cmd.Flags().BoolVar(&f.resume, "resume", false, "go on with a "+cmd.Name()+" that was interrupted")
	cmd.Flags().IntVar(&f.workers, "workers", workers, "batches on their way at once; fewer leave more room for other clients")
	cmd.Flags().DurationVar(&f.retryFor, "retry-for", patience.DefaultRetryFor, "how long to try while members are away")
}

// openBackups opens the backups at the paths, and verifies their checksums. With s.All, it reads all records too. The
// caller closes s in any case.
func openBackups(ctx context.Context, ctl *cli.Session, s *backupfile.Sources, f sourceFlags, paths []string) error {
	if ctl.InTerminal && slices.Contains(paths, "-") {
		return exit.Usagef("- reads a backup from stdin, which is a terminal: use a pipe, or name a file or directory")
	}
	s.Stdin, s.Stream = ctl.In, f.stream
	if !f.quiet {
		text := func() string { return "verifying backups: " + progress.Bytes(s.BytesRead.Load()) + " read" }
		defer progress.Show(ctl.Err, ctl.ErrTerminal, text, func() (int64, int64) { return 0, 0 }).Close()
	}
	if err := s.Open(ctx, paths...); err != nil || !s.All {
		return err
	}
	return s.Verify(ctx)
}

// recordMeter shows the progress of a backup or a restore. Its owner has to call Close.
type recordMeter struct {
	*progress.Meter
	position atomic.Int64
}

func newRecordMeter(ctl *cli.Session, quiet bool, verb string, total int64) *recordMeter {
	m := new(recordMeter)
	if !quiet {
		m.Meter = progress.New(ctl.Err, ctl.ErrTerminal, verb, func() (int64, int64) { return m.position.Load(), total })
	}
	return m
}

func (m *recordMeter) add(done []*ringdv1.Record, position int64) {
	for _, r := range done {
		m.Done(1, records.ValueBytes(r))
	}
	m.position.Store(position)
}

// withAdvice returns the error of a backup or restore, with advice on what to do next. A refusal keeps its own advice.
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
