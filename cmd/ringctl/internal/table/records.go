package table

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
)

// rowReader splits a text into rows of cells.
type rowReader struct {
	input *lineReader
	csv   *csv.Reader
}

func newRowReader(f *lineReader) *rowReader { return &rowReader{f, f.newCSV(f)} }

// newCSV returns a reader that splits r, which has lines of lr.
func (lr *lineReader) newCSV(r io.Reader) *csv.Reader {
	c := csv.NewReader(r)
	c.Comma = rune(lr.delimiter)
	c.FieldsPerRecord = -1
	// Trimming would drop empty cells if the delimiter is a tab or a space. In cqlsh's files, blanks are data.
	c.TrimLeadingSpace = lr.delimiter > ' ' && lr.escapeLayers == 0
	return c
}

// next returns the next row. After the last row, the error is io.EOF.
func (r *rowReader) next() (Row, error) {
	r.input.beginRow()
	if r.input.plain {
		return r.nextPlain()
	}
	cells, err := r.csv.Read()
	if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
		cells = r.withBareQuotes(wrong)
		if cells == nil {
			return Row{}, errorAt(r.input.row.line, "a quote in this row is not closed, or text follows it: %s", r.quoteAdvice())
		}
	} else if err != nil {
		return Row{}, err
	}
	row := Row{Line: r.input.row.line, cells: cells, written: r.input.row, hasBareQuotes: err != nil}
	if !row.hasBareQuotes {
		r.input.restoreEndings(cells)
		row.quotedCells = slices.Clone(r.input.quotedCells)
	}
	for range r.input.escapeLayers {
		for i, cell := range cells {
			cells[i] = unescape(cell)
		}
	}
	return row, nil
}

// quoteAdvice says what to do about the malformed quotes of the current row.
func (r *rowReader) quoteAdvice() string {
	if r.input.escapeLayers == 0 && bytes.Contains(r.input.line, []byte(`\"`)) {
		return backslashAdvice
	}
	return `write a cell with quotes as "a ""b"" c"; ` + plainAdvice
}

// nextPlain returns the next line as a row, with its cells as they are written.
func (r *rowReader) nextPlain() (Row, error) {
	f := r.input
	if err := f.nextLine(); err != nil {
		return Row{}, err
	}
	if err := f.addToRow(); err != nil {
		return Row{}, err
	}
	return Row{Line: f.number, cells: strings.Split(string(f.line[:len(f.line)-1]), string(f.delimiter))}, nil
}

// withBareQuotes reparses a single-line row that failed because of a bare quote, as in the cell `5"
// disk`. It returns nil for other errors. LazyQuotes is not enabled for the whole input, because an
// unclosed quote would then silently absorb the following rows.
func (r *rowReader) withBareQuotes(wrong *csv.ParseError) []string {
	f := r.input
	if !errors.Is(wrong, csv.ErrBareQuote) || wrong.StartLine != wrong.Line ||
		bytes.Count(f.line, []byte{f.delimiter}) >= cellsMax {
		return nil
	}
	c := f.newCSV(bytes.NewReader(f.line))
	c.LazyQuotes = true
	cells, err := c.Read()
	if err != nil || strings.HasSuffix(cells[len(cells)-1], "\n") {
		return nil
	}
	return cells
}

// filled counts the cells that are not blank.
func filled(cells []string) (n int) {
	for _, cell := range cells {
		if trim(cell) != "" {
			n++
		}
	}
	return n
}
