package table

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// Row is a row below the header.
type Row struct {
	// Line is the line where the row begins.
	Line  int64
	cells []string
	// written describes the row's raw input lines. It is zero with --quoting none.
	written rawRowStats
	// quotedCells has the indexes of the cells that are in quotes, in order.
	quotedCells []int
	// wasGuarded means that removeGuards has changed a cell.
	wasGuarded bool
	// hasRoundedKey means that the cell of the column $key looks like a rounded number, and has no guard.
	hasRoundedKey bool
	// hasBareQuotes means that a cell which is not quoted has a quote.
	hasBareQuotes bool
}

// isQuoted reports whether the cell with the index i is in quotes.
func (r *Row) isQuoted(i int) bool {
	_, found := slices.BinarySearch(r.quotedCells, i)
	return found
}

// content returns what a row has in the column with the index i. A text in quotes keeps its blanks.
func (t *Table) content(row Row, i int) string {
	c := &t.columns[i]
	if c.kind == kindText && row.isQuoted(i) {
		return row.cells[i]
	}
	return c.content(row.cells[i])
}

// Rows yields the rows, except for empty ones and repetitions of the header. After an error there are no more.
func (t *Table) Rows() iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		text, err := t.open()
		if err != nil {
			yield(Row{}, err)
			return
		}
		f := newLineReader(text, t.encoding, t.header.delimiter, t.options)
		for err == nil && f.number < t.header.line-1 {
			err = f.nextLine()
		}
		keyAt := slices.IndexFunc(t.header.cells, isKeyColumn)
		for r := newRowReader(f); err == nil; {
			var row Row
			row, err = r.next()
			row.hasRoundedKey = keyAt >= 0 && keyAt < len(row.cells) && rounded.MatchString(row.cells[keyAt])
			row.removeGuards(t.options, keyAt >= 0)
			hasData := filled(row.cells) > 0 && !t.header.isRepeatedBy(row)
			if hasData && !yield(row, nil) {
				return
			}
		}
		if !errors.Is(err, io.EOF) {
			yield(Row{}, err)
		}
	}
}

// check returns an error if a row does not fit the header.
func (t *Table) check(row Row) error {
	if n := len(t.columns); len(row.cells) < n || filled(row.cells[n:]) > 0 {
		err := fmt.Errorf("the row has %d cells, but %v names %d", len(row.cells), t.header, n)
		if row.written.quotes > 0 {
			return fmt.Errorf("%w; the row contains quotes, and ends in line %d: %s", err, row.written.lastLine, plainAdvice)
		}
		return err
	}
	for i := range t.columns {
		if t.columns[i].name == "" && trim(row.cells[i]) != "" {
			return fmt.Errorf("column %d has %.40q, but no name in %v", i+1, row.cells[i], t.header)
		}
	}
	return nil
}

// looksRounded reports whether a cell of column c may be an id that a spreadsheet has rounded. That is
// ruled out if the user has chosen the column's type, or if the table is one of cqlsh.
func (t *Table) looksRounded(c *column, cell string) bool {
	return !c.chosen && t.options.escapeLayers() == 0 && strings.Contains(cell, "E+") && rounded.MatchString(cell)
}

// key builds the key of a validated row from its --key columns. It returns "" if the keys come from
// the special column $key.
func (t *Table) key(row Row) (string, error) {
	if len(t.keys) == 0 {
		if row.hasRoundedKey {
			return "", errors.New("$key looks like an id that a spreadsheet has rounded: write a ' and all its digits")
		}
		return "", nil
	}
	parts := make([]string, len(t.keys))
	for n, i := range t.keys {
		c := &t.columns[i]
		switch part := trim(row.cells[i]); {
		case part == "":
			return "", fmt.Errorf("column %q is empty: a key has at least 1 byte", c.name)
		case t.looksRounded(c, part):
			return "", fmt.Errorf("%.40s looks like an id that a spreadsheet has rounded: save all its digits, or give --column %s:text or --column %[2]s:number", part, c.name)
		}
		parts[n] = t.content(row, i)
		if t.isSurveyed && t.isOrderedNumber(n) {
			number, err := c.decode(parts[n])
			if err == nil {
				parts[n], err = lines.OrderedNumber(string(number))
			}
			if err != nil {
				return "", fmt.Errorf("column %q: %w", c.name, err)
			}
		}
	}
	return lines.JoinKey(t.options.Keys, parts, t.options.KeySeparator)
}

// Line converts row to a JSON line in the import format.
func (t *Table) Line(row Row) ([]byte, error) {
	if err := t.check(row); err != nil {
		return nil, err
	}
	key, err := t.key(row)
	if err != nil {
		return nil, err
	}
	var line, fields []lines.Field
	if key != "" {
		line = append(line, lines.Field{Name: "key", JSON: lines.Quote(key)})
	}
	for i := range t.columns {
		c := &t.columns[i]
		cell := t.content(row, i)
		// --key overrides the $key column of an exported table.
		isReplacedKey := key != "" && c.ofLine && strings.HasPrefix(c.name, keyColumn)
		if cell == "" || isReplacedKey {
			continue
		}
		value, err := c.decode(cell)
		switch {
		case err != nil:
			return nil, fmt.Errorf("column %q: %w", c.name, err)
		case c.ofLine:
			line = append(line, lines.Field{Name: c.name[1:], JSON: value})
		default:
			fields = append(fields, lines.Field{Name: c.name, JSON: value})
		}
	}
	return withValue(line, fields)
}

// withValue encodes line as a JSON object. If the second argument is not empty, its fields are
// added as a nested object named "value".
func withValue(line, fields []lines.Field) ([]byte, error) {
	has := func(name string) bool {
		return slices.ContainsFunc(line, func(f lines.Field) bool { return f.Name == name })
	}
	if len(fields) == 0 {
		return lines.Object(line), nil
	}
	if has("value") {
		return nil, fmt.Errorf("the row has both $value and the field %q: leave one of them empty", fields[0].Name)
	}
	value := lines.Object(fields)
	if has("content_type") {
		value = lines.Quote(string(value)) // as a string, since inline JSON with an empty content type is imported as application/json
	}
	return lines.Object(append(line, lines.Field{Name: "value", JSON: value})), nil
}
