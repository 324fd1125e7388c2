package table

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/text/encoding"
)

// Table is a table whose header and types are known.
type Table struct {
	open     Opener
	encoding encoding.Encoding // nil for UTF-8
	header   header
	columns  []column
	// key is the index of the column that --key names, or -1.
	key int
}

// Survey reads a whole table, to find its header and the types of its columns. It returns an error if the table is
// damaged or ambiguous, but not if single rows are wrong. The options have to be valid.
func Survey(ctx context.Context, open Opener, o Options) (*Table, error) {
	t := &Table{open: open}
	err := t.survey(ctx, o)
	if errors.Is(err, errNotUTF8) && o.Encoding != "" {
		t = &Table{open: open, encoding: o.encoding()}
		err = t.survey(ctx, o)
	}
	if err != nil {
		return nil, err
	}
	return t, nil
}

func (t *Table) survey(ctx context.Context, o Options) error {
	text, err := t.open()
	if err != nil {
		return err
	}
	if t.header, err = findHeader(newFeed(text, t.encoding, 0), o); err != nil {
		return err
	}
	if t.columns, t.key, err = t.header.columns(o); err != nil {
		return err
	}
	for row, err := range t.Rows() {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if t.check(row) == nil {
			t.observe(row)
		}
	}
	return t.decide()
}

// observe adds a row to the evidence of the columns that may have numbers.
func (t *Table) observe(row Row) {
	for i := range t.columns {
		c := &t.columns[i]
		if cell := c.content(row.cells[i]); cell != "" && (!c.chosen || c.kind == kindNumber) {
			c.evidence.add(row.Line, c.unpadded(cell))
		}
	}
}

// decide gives each column its kind.
func (t *Table) decide() error {
	for i := range t.columns {
		c := &t.columns[i]
		if !c.chosen {
			c.kind = c.evidence.kind()
		}
		if cell := c.evidence.doubtful; c.kind == kindNumber && c.evidence.ambiguous() {
			return errorAt(cell.line, "%s in column %q may have decimals or thousands: give --decimal comma or --decimal point", cell.quoted, c.name)
		}
	}
	return nil
}

// Notes tells the user what Survey has decided.
func (t *Table) Notes() []string {
	var notes, fields []string
	if t.header.line > 1 {
		notes = append(notes, fmt.Sprintf("the header is line %d: what stands above it is left out", t.header.line))
	}
	if t.key >= 0 {
		if written := parseColumn(t.header.cells[t.key]).name; written != t.columns[t.key].name {
			notes = append(notes, fmt.Sprintf("column %q is stored as %q; other names keep the header's letter case, unless --column spells them", written, t.columns[t.key].name))
		}
	}
	for _, c := range t.columns {
		if !c.ofLine && (c.chosen || c.evidence.cells > 0) {
			fields = append(fields, c.name+":"+string(c.kind))
		}
		if cell := c.evidence.other; !c.chosen && c.evidence.nearlyNumbers() {
			notes = append(notes, fmt.Sprintf("column %q is stored as text, because line %d has %s (see --column and --decimal)", c.name, cell.line, cell.quoted))
		}
	}
	if len(fields) > 0 {
		notes = append(notes, fmt.Sprintf("the fields are %.1000q", strings.Join(fields, ", ")))
	}
	return notes
}
