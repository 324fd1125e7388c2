package table

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file reads the escapes of cqlsh's COPY TO. cqlsh first writes backslashes and control
// characters as Python would. Its CSV writer then puts a backslash before each quote, and since
// Python 3.10 before each backslash too. So some files are escaped twice, and don't say so.

const backslashAdvice = `if \" stands for a quote, as in cqlsh's COPY TO, give --quoting backslash`

var escape = regexp.MustCompile(`\\([\\nrt]|x[0-9a-fA-F]{2})`)

// hideEscaped rewrites each escaped quote or delimiter of a line as \xHH, so that encoding/csv takes
// it for text.
func hideEscaped(line []byte, delimiter byte) []byte {
	if bytes.IndexByte(line, '\\') < 0 {
		return line
	}
	out := make([]byte, 0, len(line))
	isEscaped := false
	for _, c := range line {
		if isEscaped && (c == '"' || c == delimiter) {
			out = fmt.Appendf(out, "x%02x", c)
		} else {
			out = append(out, c)
		}
		isEscaped = c == '\\' && !isEscaped
	}
	return out
}

// unescape replaces the escapes in a cell. Any other backslash stays.
func unescape(cell string) string {
	if !strings.Contains(cell, `\`) {
		return cell
	}
	return escape.ReplaceAllStringFunc(cell, func(match string) string {
		r, _, _, _ := strconv.UnquoteChar(match, 0) // Go has all these escapes
		return string(r)
	})
}

// escapeStats holds the lines of the first rows that have signs of another quoting, or 0.
type escapeStats struct{ quote, escape int64 }

func (s *escapeStats) add(row Row) {
	hasQuote := func(cell string) bool { return strings.Contains(cell, `\"`) }
	if s.quote == 0 && row.hasBareQuotes && slices.ContainsFunc(row.cells, hasQuote) {
		s.quote = row.Line
	}
	if s.escape == 0 && slices.ContainsFunc(row.cells, func(cell string) bool { return unescape(cell) != cell }) {
		s.escape = row.Line
	}
}

// noteEscapes adds a note if cells are stored with what may be an escape.
func (t *Table) noteEscapes() {
	switch s, o := t.escapes, t.options; {
	case o.Quoting == "" && s.quote > 0:
		t.notef("line %d: a backslash before a quote is kept: "+backslashAdvice, s.quote)
	case o.Quoting == "" && o.Header != "" && s.escape > 0:
		t.notef(`line %d: an escape such as \n or \\ is kept: for cqlsh's COPY TO, give --quoting backslash`, s.escape)
	case o.escapeLayers() == 1 && s.escape > 0:
		t.notef(`line %d still has an escape such as \n or \\: if cqlsh has doubled it, as under Python 3.10 and later, give --quoting backslash-twice`, s.escape)
	}
}
