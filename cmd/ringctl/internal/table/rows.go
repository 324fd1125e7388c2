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
}

// Rows yields the rows, except for empty ones and repetitions of the header. After an error there are no more.
func (t *Table) Rows() iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		text, err := t.open()
		if err != nil {
			yield(Row{}, err)
			return
		}
		f := newFeed(text, t.encoding, t.header.delimiter)
		for err == nil && f.number < t.header.line-1 {
			err = f.nextLine()
		}
		for r := newRecords(f); err == nil; {
			var row Row
			if row.cells, row.Line, err = r.next(); filled(row.cells) > 0 && !slices.Equal(row.cells, t.header.cells) && !yield(row, nil) {
				return
			}
		}
		if !errors.Is(err, io.EOF) {
			yield(Row{}, err)
		}
	}
}

// check returns an error if a row does not fit the header, or has no usable key.
func (t *Table) check(row Row) error {
	if n := len(t.columns); len(row.cells) < n || filled(row.cells[n:]) > 0 {
		return fmt.Errorf("the row has %d cells, but the header in line %d names %d", len(row.cells), t.header.line, n)
	}
	for i := range t.columns {
		if t.columns[i].name == "" && trim(row.cells[i]) != "" {
			return fmt.Errorf("column %d has %.40q, but no name in line %d", i+1, row.cells[i], t.header.line)
		}
	}
	if t.key < 0 {
		return nil
	}
	switch c, key := &t.columns[t.key], trim(row.cells[t.key]); {
	case key == "":
		return fmt.Errorf("column %q is empty: a key has at least 1 byte", c.name)
	case !c.chosen && rounded.MatchString(key):
		return fmt.Errorf("%.40s looks like an id that a spreadsheet has rounded: save all its digits, or give --column %s:text", key, c.name)
	}
	return nil
}

// Line returns the JSON line that a row stands for.
func (t *Table) Line(row Row) ([]byte, error) {
	if err := t.check(row); err != nil {
		return nil, err
	}
	var line, fields []lines.Field
	if t.key >= 0 {
		line = append(line, lines.Field{Name: "key", JSON: lines.Quote(t.columns[t.key].content(row.cells[t.key]))})
	}
	for i := range t.columns {
		c := &t.columns[i]
		cell := c.content(row.cells[i])
		if cell == "" || t.key >= 0 && c.ofLine && strings.HasPrefix(c.name, keyColumn) { // --key replaces the exported key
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

// withValue returns a line whose value is the object with the given fields, if there are any.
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
		value = lines.Quote(string(value)) // only a string can have an empty content type
	}
	return lines.Object(append(line, lines.Field{Name: "value", JSON: value})), nil
}
