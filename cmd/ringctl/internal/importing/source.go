package importing

import (
	"compress/flate"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
)

// Open opens the directory, JSON file or table at path. The caller must call Source.Check before
// Run, and Source.Close afterwards.
func Open(path string, o table.Options) (*Source, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		if len(o.Keys) > 0 || o.OnlyForTables() {
			return nil, fmt.Errorf("%s is a directory, whose files are stored whole: --key and the flags for tables need a file. To import several as one, use \"cat FILE... | ringctl import -\"", path)
		}
		return openDir(path)
	}
	if info.Mode().IsRegular() && info.Size() == 0 && strings.EqualFold(filepath.Ext(path), ".gz") {
		return nil, fmt.Errorf("%s can't be read as gzip: it is empty", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	s := &Source{Name: path, Position: new(atomic.Int64)}
	if !info.Mode().IsRegular() {
		return s.withText(o, func() io.Reader { return &countingReader{f, s.Position} }, f.Close), nil
	}
	s.Bytes = info.Size()
	s.Identity = fmt.Sprintf("file %s, %d bytes, of %d", absolute(path), info.Size(), info.ModTime().UnixNano())
	fromStart := func() io.Reader {
		s.Position.Store(0)
		return &countingReader{io.NewSectionReader(f, 0, info.Size()), s.Position}
	}
	return s.withText(o, fromStart, f.Close), nil
}

// Stdin is like Open, but reads from r. Closing the source does not close r.
func Stdin(r io.Reader, o table.Options) *Source {
	s := &Source{Name: "stdin", Position: new(atomic.Int64)}
	return s.withText(o, func() io.Reader { return &countingReader{r, s.Position} }, func() error { return nil })
}

// Check reads a file to its end, so that a corrupt file or a wrong format is detected before
// anything is stored. It ignores errors that affect only a single object. JSON from a pipe can be
// read only once, and is not checked.
func (s *Source) Check(ctx context.Context) error {
	if s.examine != nil {
		if checked, err := s.examine(ctx); checked || err != nil {
			return err
		}
	}
	if s.Identity == "" {
		return nil
	}
	for _, err := range s.Items(func(int64) bool { return ctx.Err() == nil }) {
		if ctx.Err() != nil {
			return exit.ErrInterrupted
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// countingReader is a reader that counts the bytes read.
type countingReader struct {
	r io.Reader
	n *atomic.Int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n.Add(int64(n))
	return n, err
}

// readErrorAt wraps a fatal read error with the source's name and the line number.
func readErrorAt(name string, line int64, err error) error {
	_, corrupt := errors.AsType[flate.CorruptInputError](err)
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = fmt.Errorf("%w: the data ends in the middle (is the file cut off?)", err)
	case corrupt || errors.Is(err, gzip.ErrChecksum) || errors.Is(err, gzip.ErrHeader):
		err = fmt.Errorf("the gzip data is damaged: %w", err)
	}
	return fmt.Errorf("%s:%d: %w", name, line, err)
}
