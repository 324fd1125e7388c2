package table

import (
	"fmt"
	"strings"
)

// columnStats holds the statistics on a column's cells from which its type is inferred.
type columnStats struct {
	// notations lists the number formats that fit all numbers seen so far. It is never empty.
	notations []numberFormat
	// Counts of all non-empty cells, of numbers, of booleans, and of amounts: cells such as $1,200 that
	// look numeric but are not parsed as numbers.
	cells, numbers, booleans, amounts int64
	// other is the first cell that is not a number.
	other exampleCell
	// The field marked is the first number that contains a point or a comma. The field doubtful is the
	// first in which that character could separate either decimals or thousands, as in 1.234.
	marked, doubtful exampleCell
	// respelled is the first number that has a plainer spelling, such as 1.10 or 1e3.
	respelled exampleCell
	// rounded is the first cell that looks like an id that a spreadsheet has rounded.
	rounded exampleCell
	// point and comma are the first cells that imply a decimal point and a decimal comma.
	point, comma exampleCell
}

// exampleCell is an example cell to quote in a message. Its line is 0 if none was found.
type exampleCell struct {
	line   int64
	quoted string
}

// found reports whether an example cell has been recorded.
func (c exampleCell) found() bool { return c.line > 0 }

func (c *exampleCell) keepFirst(line int64, cell string) {
	if !c.found() {
		*c = exampleCell{line, fmt.Sprintf("%.40q", cell)}
	}
}

// add records the content of a non-empty cell.
func (s *columnStats) add(line int64, cell string) {
	s.cells++
	var fitting []numberFormat
	for _, n := range s.notations {
		if number, ok := n.number(cell); ok && !isLongID(number) {
			fitting = append(fitting, n)
		}
	}
	if len(fitting) == 0 {
		s.other.keepFirst(line, cell)
		if isBoolean(cell) {
			s.booleans++
		} else if amount.MatchString(cell) {
			s.amounts++
			s.imply(decimalMarkOf(cell), line, cell)
		}
		return
	}
	s.numbers++
	s.notations = fitting
	if !fitting[0].isPlainest(cell) {
		s.respelled.keepFirst(line, cell)
	}
	if !strings.ContainsAny(cell, ".,") {
		return
	}
	s.marked.keepFirst(line, cell)
	switch own, _ := s.marks(); {
	case own.found() && s.doubtful.found(): // both kinds of example are already recorded
	case ambiguousNumber.MatchString(cell):
		s.doubtful.keepFirst(line, cell)
	default:
		s.imply(fitting[0].decimal, line, cell)
	}
}

// imply records cell as evidence that the column uses the given decimal mark. An empty mark is
// ignored.
func (s *columnStats) imply(mark string, line int64, cell string) {
	switch mark {
	case withPoint.decimal:
		s.point.keepFirst(line, cell)
	case withComma.decimal:
		s.comma.keepFirst(line, cell)
	}
}

// marks returns two example cells: the first that supports the decimal mark assumed for the column,
// and the first that contradicts it.
func (s *columnStats) marks() (own, other exampleCell) {
	if s.notations[0].decimal == withPoint.decimal {
		return s.point, s.comma
	}
	return s.comma, s.point
}

// kind infers the column's type: number or boolean if all cells qualify, and text otherwise.
func (s *columnStats) kind() columnType {
	switch s.cells {
	case 0:
	case s.numbers:
		return kindNumber
	case s.booleans:
		return kindBoolean
	}
	return kindText
}

// mostlyNumbers reports whether at least half of the cells look like numbers.
func (s *columnStats) mostlyNumbers() bool { return 2*(s.numbers+s.amounts) >= s.cells }
