package table

import (
	"regexp"
	"strings"
)

// A guard is an apostrophe that makes a spreadsheet take a cell for a text. An export guards formulas,
// and digits that a spreadsheet would not save as they were. An import removes the guards.

const (
	// spreadsheetDigitsMax is the length of the longest whole number that Excel saves with all its digits.
	spreadsheetDigitsMax = 11
	// numeral matches what a spreadsheet reads as a number, an amount, a time or a short date, apart from
	// the sign. It leaves out dates such as 2026-01-31.
	numeral = `([(\p{Sc}.,]*\d[\d.,:/%)\p{Sc} ]*([eE][-+]?\d+|[AaPp][Mm])?|\d\d?-\d\d?)$`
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
	// A text that has apostrophes before a numeral gets one more, so that an import can always remove one.
	unguardedNumeral = regexp.MustCompile(`^(-|'*)` + numeral)
	guardedNumeral   = regexp.MustCompile(`^'+` + numeral)
)

// guard returns a cell with its guards. isText is true if the cell stands for a JSON string, and isFirst
// if it begins its row.
func guard(cell string, isText, isFirst bool) string {
	isNumeric := isNumber(cell)
	isWhole := isNumeric && !strings.ContainsAny(cell, ".eE")
	isLong := isWhole && len(strings.TrimPrefix(cell, "-")) > spreadsheetDigitsMax
	switch {
	case isLong, isText && !isWhole && unguardedNumeral.MatchString(cell):
		return "'" + cell
	case !isFirst && isNumeric:
		// A negative number needs no guard, except in the first cell: a spreadsheet that reads the whole
		// row as one cell could take it for a formula.
		return cell
	}
	return escapeFormula(cell)
}

// escapeFormula puts an apostrophe before everything in a cell that a spreadsheet may take for a formula.
func escapeFormula(cell string) string {
	if !strings.ContainsAny(cell, formulaSigns) {
		return cell
	}
	return unguarded.ReplaceAllString(cell, "$1'$2")
}

// unescapeFormula undoes escapeFormula.
func unescapeFormula(cell string) string { return guarded.ReplaceAllString(cell, "$1$2") }

// removeGuards removes the apostrophes that an export has put into the cells. The second argument is
// true if the table has the column $key. Any other table is no export, so its quoted cells stay as they are.
func (r *Row) removeGuards(o Options, hasKeyColumn bool) {
	if o.plain() || o.escapeLayers() > 0 {
		return
	}
	for i, cell := range r.cells {
		switch {
		case !strings.Contains(cell, "'"):
		case hasKeyColumn && guardedNumeral.MatchString(cell):
			r.cells[i] = cell[1:]
		case hasKeyColumn || !r.isQuoted(i):
			r.cells[i] = unescapeFormula(cell)
		}
		r.wasGuarded = r.wasGuarded || len(r.cells[i]) < len(cell)
	}
}
