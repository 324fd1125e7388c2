package table

import (
	"cmp"
	"strings"
)

const plainAdvice = "if quotes are plain text in this table, give --quoting none"

// quoteStats collects signs of whether a table uses CSV quoting. Many programs write tables without
// any quoting. In such a table, a cell that begins with a quote would swallow all rows up to the
// next quote.
type quoteStats struct {
	// needed is true if some row matches the header only when parsed with CSV quoting.
	needed bool
	// A stray quote can merge several lines into one row. These fields hold the first multi-line row
	// that looks like such an accident, or zero if there is none. If quotes were ignored:
	//   - every line of allRows would be a complete row;
	//   - at least one continuation line of someRows would be a complete row.
	allRows, someRows rawRowStats
	// removed is the line of the first row from which CSV parsing stripped quotes.
	removed int64
}

// add records a row that fits a header with the given number of columns.
func (q *quoteStats) add(row Row, columns int) {
	w := row.written
	if w.quotes == 0 {
		return
	}
	if q.removed == 0 && strings.Count(strings.Join(row.cells, ""), `"`) < w.quotes {
		q.removed = row.Line
	}
	if w.laterCellsMax < columns {
		q.needed = q.needed || w.lastLine > w.line || w.firstCells > len(row.cells)
		return
	}
	if q.someRows.line == 0 {
		q.someRows = w
	}
	if q.allRows.line == 0 && w.laterCellsMin == w.firstCells && w.laterCellsMax == w.firstCells {
		q.allRows = w
	}
}

// checkQuotes returns an error if the table is valid both with and without CSV quoting, and quoting
// would merge rows. In less ambiguous cases, it adds a note.
func (t *Table) checkQuotes() error {
	const spans = "a quoted cell continues to line %d, and contains what looks like separate rows"
	switch q := &t.quotes; {
	case t.options.Quoting != "" || t.header.isExported():
	case q.allRows.line > 0 && !q.needed:
		return errorAt(q.allRows.line, spans+": give --quoting csv if that is meant; "+plainAdvice, q.allRows.lastLine)
	case q.someRows.line > 0:
		first := cmp.Or(q.allRows, q.someRows)
		t.notef("line %d: "+spans+": "+plainAdvice, first.line, first.lastLine)
	case q.removed > 0 && !q.needed && t.header.delimiter == '\t':
		t.notef("line %d: the quotes around cells are removed: "+plainAdvice, q.removed)
	}
	return nil
}
