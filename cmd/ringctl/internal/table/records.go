package table

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"strings"
)

// records splits a text into rows of cells.
type records struct {
	feed *feed
	csv  *csv.Reader
}

func newRecords(f *feed) *records { return &records{f, newCSV(f, f.delimiter)} }

func newCSV(r io.Reader, delimiter byte) *csv.Reader {
	c := csv.NewReader(r)
	c.Comma, c.FieldsPerRecord = rune(delimiter), -1
	c.TrimLeadingSpace = delimiter > ' ' // with tabs, it would drop empty cells
	return c
}

// next returns the cells of the next row, and the line where the row begins. After the last row, the error is io.EOF.
func (r *records) next() (cells []string, line int64, err error) {
	r.feed.beginRow()
	cells, err = r.csv.Read()
	line = r.feed.row.line
	if wrong, ok := errors.AsType[*csv.ParseError](err); ok {
		if cells = r.withBareQuotes(wrong); cells == nil {
			return nil, line, errorAt(line, `a quote in this row is not closed, or text follows it: write a cell with quotes as "a ""b"" c"`)
		}
	} else if err != nil {
		return nil, line, err
	}
	for i := range cells {
		cells[i] = unguard(cells[i])
	}
	return cells, line, nil
}

// withBareQuotes reads a row of one line again, if it has a cell such as 5" disk. It returns nil for other errors.
// LazyQuotes is not used for the whole text, because an unclosed quote would then swallow the next rows unnoticed.
func (r *records) withBareQuotes(wrong *csv.ParseError) []string {
	f := r.feed
	if !errors.Is(wrong, csv.ErrBareQuote) || wrong.StartLine != wrong.Line || bytes.Count(f.line, []byte{f.delimiter}) >= cellsMax {
		return nil
	}
	c := newCSV(bytes.NewReader(f.line), f.delimiter)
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
