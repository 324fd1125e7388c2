package table

import (
	"regexp"
	"strings"
)

const (
	// formulaSigns lists the characters that start a spreadsheet formula. East Asian spreadsheets also
	// accept the full-width forms.
	formulaSigns = "-=+@－＝＋＠"
	// cellStart matches where a spreadsheet may begin a cell. A spreadsheet that expects another
	// delimiter ignores the quotes in the middle of a row, and splits a cell at that delimiter and
	// at line breaks.
	cellStart = `(^|[;\t\n])`
	// formula matches the start of a spreadsheet formula, even after leading apostrophes. Such text is
	// escaped again, so that unescaping restores the original.
	formula = `(['"\pZ]*[` + formulaSigns + `])`
)

var (
	unguarded = regexp.MustCompile(cellStart + formula)
	guarded   = regexp.MustCompile(cellStart + `'` + formula)
)

// escapeFormula puts an apostrophe before everything in a cell that a spreadsheet may take for a formula.
func escapeFormula(cell string) string {
	if !strings.ContainsAny(cell, formulaSigns) {
		return cell
	}
	return unguarded.ReplaceAllString(cell, "$1'$2")
}

// unescapeFormula undoes escapeFormula.
func unescapeFormula(cell string) string {
	if !strings.Contains(cell, "'") {
		return cell
	}
	return guarded.ReplaceAllString(cell, "$1$2")
}

// removeGuards removes the apostrophes that an export has put into the cells. The second argument is
// true if the table has the column $key. Any other table is no export, so its quoted cells stay as they are.
func (r *Row) removeGuards(o Options, hasKeyColumn bool) {
	if o.plain() || o.escapeLayers() > 0 {
		return
	}
	for i, cell := range r.cells {
		if hasKeyColumn || !r.isQuoted(i) {
			r.cells[i] = unescapeFormula(cell)
		}
		r.wasGuarded = r.wasGuarded || len(r.cells[i]) < len(cell)
	}
}
