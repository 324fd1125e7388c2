package importing

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
)

// beginsAsJSON matches input that starts with a JSON object or array, or is all white space so far.
// It does not match a table title such as "[Report]". Like layoutOfHead, it tolerates one other
// line before the first object.
var beginsAsJSON = regexp.MustCompile(`^[\s\x{feff}\[]*([{\]]|$)|^\s*.*\s*\n\{\s*"`)

// isTable reports whether the text in b is to be read as a table.
func isTable(b *bufio.Reader, l jsonLayout, o table.Options) bool {
	head, _ := b.Peek(b.Buffered())
	if l == noObjects || o.Delimiter != "" || o.Header != "" || table.IsExported(head) {
		return true
	}
	return len(o.Keys) > 0 && !beginsAsJSON.Match(head)
}

// survey makes a first pass over a CSV or TSV input to determine its layout. A pipe is copied to a
// temporary file for the second pass.
func (t *textSource) survey(ctx context.Context) (err error) {
	open := func() (io.Reader, error) {
		if t.pipe != nil {
			return io.MultiReader(t.copy.Reader(), io.TeeReader(t.pipe, &t.copy)), nil
		}
		return t.open()
	}
	t.table, err = table.Survey(ctx, open, t.options)
	switch {
	case ctx.Err() != nil:
		return exit.ErrInterrupted
	case err != nil:
		return t.tableError(err)
	case t.pipe != nil:
		t.pipe.Reset(io.MultiReader()) // reading a terminal again would wait for a second EOF
	}
	return nil
}

// readRows yields an item for each row of the table.
func (t *textSource) readRows(skip func(int64) bool, yield func(Item, error) bool) {
	number := int64(0)
	for row, err := range t.table.Rows() {
		if err != nil {
			yield(Item{}, t.tableError(err))
			return
		}
		number++
		if skip(number) {
			continue
		}
		line, err := t.table.Line(row)
		item := Item{Number: number, Name: fmt.Sprintf("%s:%d", t.name, row.Line), Size: len(line), Err: err}
		if err == nil {
			item.Entry, item.Err = lines.Parse(line)
		}
		if !yield(item, nil) {
			return
		}
	}
}

func (t *textSource) tableError(err error) error {
	if at, ok := errors.AsType[*table.Error](err); ok {
		return readErrorAt(t.name, at.Line, at.Err)
	}
	return fmt.Errorf("%s: %w", t.name, err)
}
