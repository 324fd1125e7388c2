package table

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// header is the row that names the columns, or a candidate for that row.
type header struct {
	line      int64 // 0 if the header is from --header
	delimiter byte
	cells     []string
}

// String names the header in a message.
func (h header) String() string {
	if h.line == 0 {
		return "--header"
	}
	return fmt.Sprint("the header in line ", h.line)
}

// isRepeatedBy reports whether row has the header's names instead of data.
func (h header) isRepeatedBy(row Row) bool {
	if h.line > 0 {
		return slices.EqualFunc(row.cells, h.cells, func(cell, heading string) bool { return withLineFeeds(cell) == heading })
	}
	return slices.EqualFunc(row.cells, h.cells, func(cell, heading string) bool { return cell == parseColumn(heading).name })
}

// withLineFeeds returns a cell with each line break as a line feed, as the cells of a header have them.
func withLineFeeds(cell string) string {
	return strings.ReplaceAll(strings.ReplaceAll(cell, "\r\n", "\n"), "\r", "\n")
}

// IsExported reports whether head looks like the start of a table produced by "ringctl export".
func IsExported(head []byte) bool {
	return bytes.HasPrefix(bytes.TrimPrefix(head, []byte(`"`)), []byte(keyColumn))
}

// isExported reports whether h looks like the header of a table produced by "ringctl export".
func (h header) isExported() bool { return h.cells[0] == keyColumn }

// isKeyColumn reports whether a heading names the column $key.
func isKeyColumn(heading string) bool { return strings.EqualFold(trim(heading), keyColumn) }

// findHeader returns the first row that contains the name of the first key column. It picks the
// delimiter that splits this row into the most cells.
func findHeader(f *lineReader, o Options) (header, error) {
	head, err := readHead(f)
	if err != nil {
		return header{}, err
	}
	if o.Header != "" {
		return givenHeader(head, o), nil
	}
	key := keyColumn
	if len(o.Keys) > 0 {
		key = trim(o.Keys[0])
	}
	isKey := func(cell string) bool { return strings.EqualFold(parseColumn(cell).name, key) }
	var widest, found header
	above := make(map[byte]int) // how many cells the previous line has, by delimiter
	for line := int64(1); len(head) > 0 && line <= headLinesMax; line++ {
		widths := make(map[byte]int)
		for _, d := range []byte(o.delimiters()) {
			// Ignore parse errors: a title line above the header need not be valid CSV.
			row, _ := newRowReader(newLineReader(bytes.NewReader(head), nil, d, o)).next()
			if row.Line != 1 {
				continue // the line is empty
			}
			row.removeGuards(o, slices.ContainsFunc(row.cells, isKeyColumn))
			cells := row.cells
			widths[d] = filled(cells)
			if widths[d] > filled(widest.cells) {
				widest = header{line, d, cells}
			}
			if len(cells) > len(found.cells) && slices.ContainsFunc(cells, isKey) {
				found = header{line, d, cells}
			}
		}
		if d := found.delimiter; found.line > 0 {
			if above[d] > 1 && above[d] == widths[d] {
				return header{}, errorAt(line,
					"this row has %q, but the line above it looks like a row too: check --key, or put an empty line above the header", key)
			}
			return found, nil
		}
		_, head, _ = bytes.Cut(head, []byte("\n"))
		above = widths
	}
	return header{}, noHeader(o.Keys, widest)
}

// givenHeader returns the header in o.Header. It picks the delimiter with which the most of the
// first rows have a cell for each column.
func givenHeader(head []byte, o Options) header {
	h := header{delimiter: o.delimiters()[0], cells: strings.Split(o.Header, ",")}
	if len(h.cells) == 1 {
		return h // any delimiter that the table lacks would seem to fit
	}
	most := 0
	for _, d := range []byte(o.delimiters()) {
		fitting := 0
		r := newRowReader(newLineReader(bytes.NewReader(head), nil, d, o))
		for row, err := r.next(); err == nil; row, err = r.next() {
			if len(row.cells) == len(h.cells) {
				fitting++
			}
		}
		if fitting > most {
			most = fitting
			h.delimiter = d
		}
	}
	return h
}

// readHead returns the first lines of the input, which are searched for the header.
func readHead(f *lineReader) (head []byte, err error) {
	for f.number < headLinesMax && len(head) < headBytesMax {
		if err := f.nextLine(); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		head = append(head, f.line[:min(len(f.line), headBytesMax-len(head))]...)
	}
	return head, nil
}

// noHeader returns the error for input in which no row names the key column. The error quotes the
// widest row, which is most likely the header.
func noHeader(keys []string, widest header) error {
	has := ""
	if widest.line > 0 {
		has = fmt.Sprintf("; line %d has %.300s", widest.line, fmt.Sprintf("%.60q", widest.cells))
	}
	if len(keys) == 0 {
		return fmt.Errorf("the input is not JSON. If it is a table (CSV), name the column of the keys with --key%s",
			has)
	}
	if filled(widest.cells) <= 1 {
		has += fmt.Sprintf(" (--delimiter says what separates the cells, of which there may be %d)", cellsMax)
	}
	return fmt.Errorf("found no header with the column %q in the first %d lines%s%s; if the table has no header, name its columns with --header",
		keys[0], headLinesMax, has, lines.KeyAdvice(keys[0]))
}

// columns returns the table's columns, as defined by the header and the options, and the indexes of
// the --key columns. There are no indexes if the keys come from the special column $key.
func (h header) columns(o Options) (columns []column, keys []int, err error) {
	for _, cell := range h.cells {
		c := parseColumn(cell)
		c.keepsBlanks = o.escapeLayers() > 0
		c.stats.notations = o.notations(h.delimiter)
		columns = append(columns, c)
	}
	// pandas and R write the numbers of the rows into a first column without a name.
	columns[0].name = cmp.Or(columns[0].name, "column1")
	for columns[len(columns)-1].name == "" {
		columns = columns[:len(columns)-1]
	}
	if err := h.checkNames(columns); err != nil {
		return nil, nil, err
	}
	if len(o.Keys) != 1 || !strings.EqualFold(o.Keys[0], keyColumn) {
		keys, err = h.chooseAll(columns, "--key", o.Keys, func(name string) column { return column{name: trim(name)} })
		if err != nil {
			return nil, nil, err
		}
	}
	_, err = h.chooseAll(columns, "--column", o.Columns, parseColumn)
	return columns, keys, err
}

// chooseAll resolves each value of the given flag to a column index, using h.choose. No two values
// may name the same column.
func (h header) chooseAll(
	columns []column, flag string, values []string, parse func(string) column,
) (chosen []int, err error) {
	for _, value := range values {
		i, err := h.choose(columns, parse(value))
		if err != nil {
			return nil, err
		}
		if slices.Contains(chosen, i) {
			return nil, fmt.Errorf("%s is given twice for the column %q", flag, columns[i].name)
		}
		chosen = append(chosen, i)
	}
	return chosen, nil
}

func (h header) checkNames(columns []column) error {
	seen := make(map[columnID]int)
	for i, c := range columns {
		id := columnID{c.name, c.ofLine}
		if first, ok := seen[id]; ok && c.name != "" {
			return errorAt(h.line, "columns %d and %d are both named %.60q: rename one", first+1, i+1, c.name)
		}
		seen[id] = i
	}
	return nil
}

// choose returns the index of the column named by a --key or --column flag, ignoring case. It
// applies the flag's spelling and type to that column.
func (h header) choose(columns []column, flag column) (int, error) {
	var matches []int
	for i, c := range columns {
		if c.ofLine || !strings.EqualFold(c.name, flag.name) {
			continue
		}
		if c.name == flag.name {
			matches = []int{i}
			break
		}
		matches = append(matches, i)
	}
	if len(matches) == 0 {
		return 0, errorAt(h.line, "the header has no column %q (the types are text, number, boolean and json)",
			flag.name)
	}
	c := &columns[matches[0]]
	if len(matches) > 1 {
		return 0, errorAt(h.line, "%q may mean the column %q or %q: spell it as the header does",
			flag.name, c.name, columns[matches[1]].name)
	}
	c.name = flag.name
	if flag.chosen {
		c.kind = flag.kind
		c.chosen = true
	}
	return matches[0], nil
}
