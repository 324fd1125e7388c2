package table

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// total matches the label of a totals row, such as "Sum" or "Grand total".
var total = regexp.MustCompile(`(?i)^((grand )?totals?|sum|summe|gesamt):?$`)

// suspiciousRows records the line numbers of rows that fit the header but may be misinterpreted. A line
// number is 0 if there is no such row.
type suspiciousRows struct {
	// guarded is the line of the first row in which an escaped formula, such as '=A1, had its
	// apostrophe removed.
	guarded int64
	// widest is the line of the first row with the most cells. cellsMin and cellsMax are the lowest and
	// highest cell counts of any row.
	widest             int64
	cellsMin, cellsMax int
	last               Row
}

// add records a row that fits the header.
func (s *suspiciousRows) add(row Row) {
	if s.guarded == 0 && row.wasGuarded {
		s.guarded = row.Line
	}
	n := len(row.cells)
	if n > s.cellsMax {
		s.widest = row.Line
		s.cellsMax = n
	}
	s.cellsMin = min(cmp.Or(s.cellsMin, n), n)
	s.last = row
}

// noteOddRows adds a warning for each kind of suspicious row found, such as a row of totals.
func (t *Table) noteOddRows() {
	o := &t.odd
	if o.last.Line > 0 && total.MatchString(trim(o.last.cells[0])) {
		t.notef("line %d looks like a row of totals, but counts as a row like the others", o.last.Line)
	}
	if t.header.isExported() {
		return
	}
	if o.guarded > 0 {
		t.notef("line %d: a ' before =, +, - or @ is removed, as in an exported table", o.guarded)
	}
	// Extra empty cells in only some rows may come from an unquoted delimiter. Under the header
	// "id,stock,note", the row "7,1,200," is read as stock 1 and note 200, but may mean stock 1,200.
	if o.cellsMax > max(o.cellsMin, len(t.header.cells)) {
		t.notef("line %d has more cells than the header and other rows: if a %q in it belongs to a cell, the cells after it are in the wrong columns",
			o.widest, t.header.delimiter)
	}
}

// checkHeader returns an error if row looks like the header of a second table in the same file.
// That table's rows would be imported with the wrong column names.
func (t *Table) checkHeader(row Row) error {
	isExportedHeader := t.header.isExported() && row.cells[0] == keyColumn
	if isExportedHeader || (len(t.keys) > 0 && t.hasMostNames(row)) {
		return errorAt(row.Line,
			"this row looks like a header, but differs from %v: import each table by itself", t.header)
	}
	return nil
}

// hasMostNames reports whether a row contains the name of the first key column, and the names of
// most columns.
func (t *Table) hasMostNames(row Row) bool {
	has := func(c column) bool {
		return slices.ContainsFunc(row.cells, func(cell string) bool { return strings.EqualFold(trim(cell), c.name) })
	}
	if !has(t.columns[t.keys[0]]) {
		return false
	}
	names := 0
	for _, c := range t.columns {
		if c.name != "" && has(c) {
			names++
		}
	}
	return names > max(1, len(t.columns)/2)
}
