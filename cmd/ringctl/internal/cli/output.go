package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/text/runes"
	"golang.org/x/text/transform"

	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// terminalWriter wraps stdout or stderr. On a terminal, it replaces control characters with visible
// ones, so that escape sequences in stored text have no effect, and it word-wraps long lines other
// than data. Output to files and pipes is unchanged.
type terminalWriter struct {
	file   io.Writer         // the stream as the process has it
	stream io.Writer         // writes to file, unless the command is interrupted
	text   *transform.Writer // nil if stream is not a terminal
	// columns is the width at which lines are wrapped, or 0 for no wrapping.
	columns atomic.Int64
	// answered is true once the command has written any part of its result.
	answered atomic.Bool
	// failure is the error of the first write that failed.
	failure atomic.Pointer[error]
}

// columnsMin is the narrowest width at which output is wrapped. Table headers need that much.
const columnsMin = 40

func newOutput(ctx context.Context, w io.Writer, terminal bool, columns int) *terminalWriter {
	o := &terminalWriter{file: w, stream: &interruptibleWriter{ctx: ctx, stream: w}}
	if columns > 0 {
		o.columns.Store(int64(max(columns, columnsMin)))
	}
	if terminal {
		o.text = transform.NewWriter(o.stream, runes.Map(visible))
	}
	return o
}

// Write implements io.Writer.
func (w *terminalWriter) Write(p []byte) (int, error) {
	if len(p) > 0 {
		w.answered.Store(true)
	}
	n, err := w.write(p)
	if err != nil {
		w.failure.CompareAndSwap(nil, &err)
	}
	return n, err
}

func (w *terminalWriter) write(p []byte) (int, error) {
	if w.text == nil {
		return w.stream.Write(p)
	}
	if w.Columns() == 0 {
		return w.text.Write(p)
	}
	if _, err := io.WriteString(w.text, printing.Wrap(string(p), w.Columns())); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Columns implements printing.Terminal.
func (w *terminalWriter) Columns() int { return int(w.columns.Load()) }

// Screen returns the stream itself, on which package progress draws with escape sequences.
func (w *terminalWriter) Screen() io.Writer { return w.file }

// close writes what is left of an incomplete rune at the end.
func (w *terminalWriter) close() {
	if w.text != nil {
		_ = w.text.Close() // there is nowhere left to report the error
	}
}

// visible returns a printable substitute for r if r would control the terminal or change the text
// direction. Otherwise it returns r.
func visible(r rune) rune {
	const pictures = '\u2400' // start of Unicode's Control Pictures block, which is in ASCII order
	switch {
	case r == '\n' || r == '\t':
		return r
	case r < ' ':
		return pictures + r
	case r == '\x7f':
		return '\u2421'
	case r > '\x7f' && r < '\u00a0', r >= '\u202a' && r <= '\u202e', r >= '\u2066' && r <= '\u2069':
		return '\ufffd'
	}
	return r
}

// Note prints a remark on stderr.
func (s *Session) Note(text string) { fmt.Fprintln(s.Err, "note:", text) }

// Data returns stdout for keys, values and scripts. It turns off line wrapping, so that the output
// can be copied from a terminal.
func (s *Session) Data() io.Writer {
	s.out.columns.Store(0)
	return s.out
}

// OutError returns an error if a write to stdout has failed, as on a full device. A closed pipe is no
// failure: its reader has all that it wants.
func (s *Session) OutError() error {
	failure := s.out.failure.Load()
	if failure == nil || errors.Is(*failure, syscall.EPIPE) {
		return nil
	}
	return fmt.Errorf("the output is incomplete, but what the command has changed stays: %w", *failure)
}

// SetAnswered records whether the command's result goes to stdout. If it does, Report will not
// append a JSON error to stdout. Every write to stdout also sets this flag.
func (s *Session) SetAnswered(answered bool) { s.out.answered.Store(answered) }

// RawStreams returns the process's own streams, for a child process to inherit.
func (s *Session) RawStreams() (in io.Reader, out, errOut io.Writer) {
	return s.in.stream, s.out.file, s.errOut.file
}

// DiscardErr drops all that is written to stderr from now on.
func (s *Session) DiscardErr() {
	s.errOut.stream = io.Discard
	s.errOut.text = nil
}

// SyncOut makes stdout durable if the shell has redirected it to a file.
func (s *Session) SyncOut() error {
	if f, ok := s.out.file.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			return f.Sync()
		}
	}
	return nil
}
