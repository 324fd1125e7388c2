package importing

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync/atomic"

	"github.com/ringd/ringd/cmd/ringctl/internal/spool"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
	"github.com/ringd/ringd/internal/base/textfile"
)

// textSource is a file or a pipe, with JSON objects or a table.
type textSource struct {
	name    string
	options table.Options
	// raw returns a reader from the start of the input. If t.once is true, the input can be read only
	// once.
	raw  func() io.Reader
	once bool
	// dialect holds a lines.Dialect once an object with typed values has been read without --unwrap.
	dialect atomic.Value

	// The remaining fields are set by textSource.examine.
	layout jsonLayout
	// table is nil if the text is JSON.
	table *table.Table
	// pipe holds the unread part of an input that can be read only once. For a table, t.copy holds the
	// part already read.
	pipe *bufio.Reader
	copy spool.File
}

// withText sets up s to parse JSON or a table from the reader that raw() returns. It returns s.
func (s *Source) withText(o table.Options, raw func() io.Reader, release func() error) *Source {
	t := &textSource{name: s.Name, options: o, raw: raw, once: s.Identity == ""}
	s.examine = t.examine
	s.Items = t.items
	s.Notes = t.notes
	s.Close = func() error { return errors.Join(t.copy.Close(), release()) }
	return s
}

func (t *textSource) open() (*bufio.Reader, error) {
	if t.pipe != nil {
		return t.pipe, nil
	}
	r, err := textfile.NewReader(t.raw())
	if err != nil {
		return nil, err
	}
	return bufio.NewReaderSize(r, 256<<10), nil
}

// examine detects the format of the input. It reports whether it has read the whole input in doing
// so.
func (t *textSource) examine(ctx context.Context) (checked bool, err error) {
	b, err := t.open()
	if err != nil {
		return false, fmt.Errorf("%s: %w", t.name, err)
	}
	if t.once {
		t.pipe = b
	}
	t.layout = layoutOf(b)
	if b.Buffered() == 0 {
		return false, nil
	}
	if isTable(b, t.layout, t.options) {
		if t.options.Unwrap != "" {
			return false, fmt.Errorf("%s is not JSON, which --unwrap is for", t.name)
		}
		return true, t.survey(ctx)
	}
	if t.options.OnlyForTables() {
		return false, fmt.Errorf("%s is JSON, but --column, --quoting, --decimal and --encoding are for tables", t.name)
	}
	return false, nil
}

// items yields the rows or objects. Items for which skip returns true are not parsed.
func (t *textSource) items(skip func(int64) bool) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		if t.table != nil {
			t.readRows(skip, yield)
			return
		}
		switch b, err := t.open(); {
		case err != nil:
			yield(Item{}, fmt.Errorf("%s: %w", t.name, err))
		case t.layout == objectPerLine:
			t.readLines(b, skip, yield)
		default:
			t.readObjects(b, skip, yield)
		}
	}
}

func (t *textSource) notes() []string {
	if d := t.dialect.Load(); d != nil {
		return []string{
			fmt.Sprintf("%s has values that are wrapped in their types, which indexes can't use: give --unwrap %s and --key to store plain ones, and --overwrite to replace what is stored", t.name, d),
		}
	}
	if t.table == nil {
		return nil
	}
	return t.table.Notes()
}
