package table

import (
	"fmt"
	"strings"
)

// evidence is what the cells of a column say about its kind.
type evidence struct {
	// notations are those in which all numbers so far can be read. There is at least one.
	notations []notation
	// cells counts the cells that are not empty. Amounts are those that look like numbers, but are not read so.
	cells, numbers, booleans, amounts int64
	// other is the first cell that is no number.
	other sample
	// doubtful is the first number that has two readings. Settled says that another number shows the right one.
	doubtful sample
	settled  bool
}

// sample is a cell for a message. Its line is 0 if there is none.
type sample struct {
	line   int64
	quoted string
}

func (s *sample) keepFirst(line int64, cell string) {
	if s.line == 0 {
		*s = sample{line, fmt.Sprintf("%.40q", cell)}
	}
}

// add takes in the content of a cell, which is not empty.
func (e *evidence) add(line int64, cell string) {
	e.cells++
	var fitting []notation
	for _, n := range e.notations {
		if number, ok := n.number(cell); ok && !isLongID(number) {
			fitting = append(fitting, n)
		}
	}
	if len(fitting) == 0 {
		e.other.keepFirst(line, cell)
		if isBoolean(cell) {
			e.booleans++
		} else if amount.MatchString(cell) {
			e.amounts++
		}
		return
	}
	e.numbers++
	if !e.settled && strings.ContainsAny(cell, ".,") {
		e.settled = !twoReadings.MatchString(cell)
		if len(e.notations) > 1 {
			e.doubtful.keepFirst(line, cell)
		}
	}
	e.notations = fitting
}

// kind returns the kind that all cells fit.
func (e *evidence) kind() kind {
	switch e.cells {
	case 0:
	case e.numbers:
		return kindNumber
	case e.booleans:
		return kindBoolean
	}
	return kindText
}

// ambiguous reports whether nothing shows what the separator in the numbers means.
func (e *evidence) ambiguous() bool { return e.doubtful.line > 0 && !e.settled }

// nearlyNumbers reports whether the column is text, although at least half of its cells look like numbers.
func (e *evidence) nearlyNumbers() bool {
	return e.other.line > 0 && 2*(e.numbers+e.amounts) >= e.cells
}
