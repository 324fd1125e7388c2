// Package table converts between tables (CSV, TSV) and the lines of import and export.
//
// Both directions read their input twice. [Survey] finds the header and the type of each column,
// and [Table.Rows] then converts the rows. [Write] finds the columns that the lines need, and then
// writes the rows. Only one row is in memory at a time.
package table

import (
	"fmt"
	"io"
)

// Help is the part of "ringctl help format" that is about tables.
const Help = `Tables (CSV, TSV)

import stores each row as a JSON object, under the key in the column that --key
names. The header is the first row with that name, in any letter case, within 100
lines. Cells are separated by commas, semicolons, tabs or |, or by --delimiter.
Empty rows, empty cells, and blanks around names and cells are left out. A table
that is not in UTF-8 or UTF-16 needs --encoding. A row has at most 16384 cells.

  id,name,zip,age
  7,Ada,01067,36      is stored as {"id":7,"name":"Ada","zip":"01067","age":36}

With several --key, the key has these columns in that order. Between them stands the
separator of the bucket type, or /, or --key-separator. Only the last column may
contain it.

A text in quotes keeps its blanks, delimiters and line breaks, and has "" for a quote.
With --quoting none, each line is a row, and quotes and apostrophes are plain text. If
a quoted cell seems to swallow rows, the table needs --quoting none or --quoting csv.

A table without a header needs one, such as --header id,name,zip:text. With --quoting
backslash, \" is a quote, and \\, \n, \r, \t and \xHH are escapes too. cqlsh's COPY TO
needs both flags. If it has written a line break as \\n, give --quoting backslash-twice.

A column has one type: number or boolean if all its cells fit, and text otherwise.
To choose the type, give --column zip:text, or write zip:text in the header.

  number   as in JSON. 007, +49 and whole numbers of over 15 digits count as text,
           unless you choose this type. A table with semicolons may have 1,5.
           --decimal point reads 1,234.5, and --decimal comma reads 1.234,5
  boolean  true or false, in any letter case
  text     if you choose this type, blanks after a cell are kept without quotes too
  json     any JSON value; a cell that does not look like JSON is a text

export writes a row for each value, and a column for each field of JSON objects,
up to 1000. The rest of a line goes to columns named $key, $value, $expiry and so
on. The header has a type wherever import would take another. import reads such a
table without --key.

A text that begins with =, +, - or @ gets a ' before it, so that no spreadsheet
takes it for a formula. The same holds after a semicolon, tab or line break inside
a cell. Whole numbers of over 11 digits get a ' too, and texts such as 007 or 12:30,
so that a spreadsheet keeps their digits. import removes that '.`

const (
	// rowBytesMax is the maximum size of an imported row. It equals the limit for a JSON line.
	rowBytesMax = 32 << 20
	// cellsMax is the maximum number of cells in an imported row. It equals Excel's column limit.
	cellsMax = 16384
	// headLinesMax and headBytesMax bound the search for the header.
	headLinesMax = 100
	headBytesMax = 1 << 20
	// fieldsMax limits the number of JSON fields that become columns in an export, and nameBytesMax
	// limits the length of their names, so that the header fits in headBytesMax. An object that exceeds
	// either limit is written into a single cell.
	fieldsMax    = 1000
	nameBytesMax = 256
)

// Opener returns a reader of the same text each time it is called.
type Opener func() (io.Reader, error)

// Error is a fatal error at a given line of a table.
type Error struct {
	Line int64
	Err  error
}

// Error returns the line and the cause.
func (e *Error) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// errorAt returns an error at a line. Line 0 is that of a header which is not in the table.
func errorAt(line int64, format string, args ...any) error {
	if line == 0 {
		return fmt.Errorf(format, args...)
	}
	return &Error{line, fmt.Errorf(format, args...)}
}
