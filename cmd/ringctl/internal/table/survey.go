package table

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
)

// Table is a table whose header and types are known.
type Table struct {
	open     Opener
	options  Options
	encoding encoding.Encoding // nil for UTF-8
	header   header
	columns  []column
	// keys has the indexes of the columns that --key names.
	keys []int
	// isSurveyed is true once the types of the columns, and how they write numbers, are known.
	isSurveyed bool

	quotes  quoteStats
	escapes escapeStats
	odd     suspiciousRows
	notes   []string
}

// Survey reads a whole table, to find its header and the types of its columns. It returns an error
// if the table is corrupt or ambiguous, but not for errors in individual rows. The options have to be
// valid.
func Survey(ctx context.Context, open Opener, o Options) (*Table, error) {
	t := &Table{open: open, options: o}
	err := t.survey(ctx)
	if errors.Is(err, errNotUTF8) && o.Encoding != "" {
		t = &Table{open: open, options: o, encoding: o.encoding()}
		if err = t.survey(ctx); err == nil {
			err = t.noteUTF8(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	return t, nil
}

func (t *Table) survey(ctx context.Context) error {
	text, err := t.open()
	if err != nil {
		return err
	}
	t.header, err = findHeader(newLineReader(text, t.encoding, 0, Options{}), t.options)
	if err != nil {
		return err
	}
	t.columns, t.keys, err = t.header.columns(t.options)
	if err != nil {
		return err
	}
	for row, err := range t.Rows() {
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := t.checkHeader(row); err != nil {
			return err
		}
		if t.check(row) != nil {
			continue
		}
		t.quotes.add(row, len(t.columns))
		t.escapes.add(row)
		t.odd.add(row)
		if _, err := t.key(row); err == nil {
			t.observe(row)
		}
	}
	t.isSurveyed = true
	return t.decide()
}

// observe adds a row to the statistics of the columns that may have numbers.
func (t *Table) observe(row Row) {
	for i := range t.columns {
		c := &t.columns[i]
		if cell := c.content(row.cells[i]); cell != "" && (!c.chosen || c.kind == kindNumber) {
			c.stats.add(row.Line, c.unpadded(cell))
			if !c.ofLine && t.looksRounded(c, cell) {
				c.stats.rounded.keepFirst(row.Line, cell)
			}
		}
	}
}

// decide sets each column's type from the collected statistics, and records warnings for the user.
func (t *Table) decide() error {
	if t.header.line > 1 {
		t.notef("the header is line %d: what stands above it is left out", t.header.line)
	}
	if err := t.checkQuotes(); err != nil {
		return err
	}
	t.noteEscapes()
	t.noteOddRows()
	var fields []string
	for i := range t.columns {
		c := &t.columns[i]
		if !c.chosen {
			c.kind = c.stats.kind()
		}
		if err := t.checkDecimals(c); err != nil {
			return err
		}
		if !c.ofLine && (c.chosen || c.stats.cells > 0) {
			fields = append(fields, c.name+":"+string(c.kind))
		}
		if cell := c.stats.rounded; cell.found() {
			t.notef("line %d: %s is stored as it is: if column %q has ids, a spreadsheet has rounded them",
				cell.line, cell.quoted, c.name)
		}
		if cell := c.stats.other; !c.chosen && cell.found() && c.stats.mostlyNumbers() {
			t.notef("column %q is stored as text, because line %d has %s (see --column and --decimal)",
				c.name, cell.line, cell.quoted)
		}
	}
	if err := t.checkKeys(); err != nil {
		return err
	}
	if len(fields) > 0 {
		t.notef("the fields are %.1000q", strings.Join(fields, ", "))
	}
	return nil
}

// checkKeys checks the columns that --key names, and adds notes about them.
func (t *Table) checkKeys() error {
	for n, i := range t.keys {
		c := &t.columns[i]
		if n > 0 {
			if err := t.checkSortKey(c); err != nil {
				return err
			}
		}
		if written := parseColumn(t.header.cells[i]).name; written != c.name {
			t.notef("column %q is stored as %q; other names keep the header's letter case, unless --column spells them",
				written, c.name)
		}
		if cell := c.stats.marked; c.kind == kindNumber && cell.found() && !t.isOrderedNumber(n) {
			t.notef("line %d: %s goes into the key as it is written: if column %q has whole numbers, save only their digits",
				cell.line, cell.quoted, c.name)
		}
	}
	return nil
}

// noteUTF8 adds a warning if a table read in a legacy encoding contains a line that looks like
// UTF-8, as happens when files are concatenated. It checks only single-byte encodings, because text
// in other encodings is often valid UTF-8 by chance.
func (t *Table) noteUTF8(ctx context.Context) error {
	if _, ok := t.encoding.(*charmap.Charmap); !ok {
		return nil
	}
	text, err := t.open()
	if err != nil {
		return err
	}
	for f := newLineReader(text, nil, 0, Options{}); ctx.Err() == nil; {
		switch err := f.nextLine(); {
		case errors.Is(err, io.EOF):
			return nil
		case errors.Is(err, errNotUTF8):
		case err != nil:
			return err
		case utf8.RuneCount(f.line) < len(f.line):
			t.notef("line %d looks like UTF-8, but is read as %s like the others, which garbles its letters",
				f.number, t.options.Encoding)
			return nil
		}
	}
	return ctx.Err()
}

func (t *Table) notef(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// Notes returns messages about the decisions of Survey, and about ambiguities in the table.
func (t *Table) Notes() []string { return t.notes }
