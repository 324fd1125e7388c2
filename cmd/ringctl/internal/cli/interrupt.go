package cli

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// A read or write of a standard stream can't be cancelled, and blocks for as long as the process at the
// other end of a pipe does. So each runs in a goroutine of its own, which an interrupted command leaves
// behind. The process ends soon after that.

// lastWriteWithin is how long an interrupted command waits for a write to stdout or stderr.
const lastWriteWithin = 2 * time.Second

// ioResult is the result of a Read or a Write.
type ioResult struct {
	n   int
	err error
}

// begin calls a Read or Write method in a new goroutine, and returns the channel for its result.
func begin(method func([]byte) (int, error), p []byte) <-chan ioResult {
	done := make(chan ioResult, 1)
	go func() {
		n, err := method(p)
		done <- ioResult{n, err}
	}()
	return done
}

// interruptibleReader returns exit.ErrInterrupted once ctx has ended, even if its stream blocks.
type interruptibleReader struct {
	ctx    context.Context
	stream io.Reader
	buffer []byte // an abandoned read must not use the caller's memory
}

// Read implements io.Reader.
func (r *interruptibleReader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, exit.ErrInterrupted
	}
	if len(r.buffer) < len(p) {
		r.buffer = make([]byte, len(p))
	}
	select {
	case result := <-begin(r.stream.Read, r.buffer[:len(p)]):
		return copy(p, r.buffer[:result.n]), result.err
	case <-r.ctx.Done():
		return 0, exit.ErrInterrupted
	}
}

// interruptibleWriter returns exit.ErrInterrupted if its stream blocks after ctx has ended, and from then
// on. It is safe for concurrent use.
type interruptibleWriter struct {
	ctx    context.Context
	stream io.Writer
	mu     struct {
		sync.Mutex
		buffer []byte // an abandoned write must not use the caller's memory
		err    error
	}
}

// Write implements io.Writer.
func (w *interruptibleWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.err != nil {
		return 0, w.mu.err
	}
	w.mu.buffer = append(w.mu.buffer[:0], p...)
	done := begin(w.stream.Write, w.mu.buffer)
	select {
	case result := <-done:
		return result.n, result.err
	case <-w.ctx.Done():
	}
	select {
	case result := <-done:
		return result.n, result.err
	case <-time.After(lastWriteWithin):
		w.mu.err = exit.ErrInterrupted
		return 0, w.mu.err
	}
}
