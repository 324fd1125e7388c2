package table

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
)

var errNotUTF8 = errors.New("the text is not UTF-8: name its encoding, such as --encoding windows-1252 for Excel in Western Europe and America, or save it as UTF-8")

// lineReader feeds input to encoding/csv one line at a time. It adds what that package lacks: it
// limits the size of a row, validates the encoding, and treats a lone carriage return as a line
// break.
type lineReader struct {
	from      *bufio.Reader
	decoded   bool
	delimiter byte
	// plain is true if quotes are ordinary characters, as with --quoting none.
	plain bool
	// escapeLayers is how often the cells have been escaped with backslashes.
	escapeLayers int
	// line is the current line, which ends with a line feed. Unread is the part that Read has not returned yet.
	line, unread []byte
	// ending is the line break that the current line has in the input.
	ending lineEnding
	number int64
	row    rawRowStats
	// endings has the line break of each line of the row. quotedCells has the indexes of its cells that
	// have quotes, in order.
	endings     []lineEnding
	quotedCells []int
}

// lineEnding is a kind of line break.
type lineEnding uint8

const (
	endsWithLF lineEnding = iota
	endsWithCRLF
	endsWithCR
)

var lineEndings = [...]string{endsWithLF: "\n", endsWithCRLF: "\r\n", endsWithCR: "\r"}

// rawRowStats describes the raw input lines that make up one CSV row.
type rawRowStats struct {
	line, lastLine            int64
	bytes, delimiters, quotes int
	quoted                    bool
	// Cell counts of the row's lines if quotes were ignored: the count of the first line, and the
	// minimum and maximum over the non-empty continuation lines (0 if there are none).
	firstCells, laterCellsMin, laterCellsMax int
}

// newLineReader returns a lineReader for r. The encoding is nil for UTF-8.
func newLineReader(r io.Reader, e encoding.Encoding, delimiter byte, o Options) *lineReader {
	if e != nil {
		r = e.NewDecoder().Reader(r)
	}
	return &lineReader{
		from: bufio.NewReader(r), decoded: e != nil, delimiter: delimiter,
		plain: o.plain(), escapeLayers: o.escapeLayers(),
	}
}

func (lr *lineReader) beginRow() { lr.row = rawRowStats{} }

// Read implements io.Reader. It never returns parts of two lines, so its caller does not read beyond a row.
func (lr *lineReader) Read(p []byte) (int, error) {
	if len(lr.unread) == 0 {
		if err := lr.nextLine(); err != nil {
			return 0, err
		}
		if lr.escapeLayers > 0 {
			lr.line = hideEscaped(lr.line, lr.delimiter)
		}
		if err := lr.addToRow(); err != nil {
			return 0, err
		}
		lr.unread = lr.line
	}
	n := copy(p, lr.unread)
	lr.unread = lr.unread[n:]
	return n, nil
}

// nextLine makes the next line the current one. After the last line, it returns io.EOF.
func (lr *lineReader) nextLine() error {
	lr.number++
	err := lr.readLine()
	switch {
	case errors.Is(err, io.EOF) && (len(lr.line) == 0 || string(lr.line) == "\x1a"): // DOS ends a file with Ctrl-Z
		return io.EOF
	case err != nil && !errors.Is(err, io.EOF):
		return &Error{lr.number, err}
	case len(lr.line) > rowBytesMax:
		return errorAt(lr.number, "the line is longer than %d bytes, the limit of an import", rowBytesMax)
	case !utf8.Valid(lr.line):
		return &Error{lr.number, errNotUTF8}
	case lr.decoded && bytes.ContainsRune(lr.line, utf8.RuneError):
		return errorAt(lr.number, "the text is not in the encoding that --encoding names")
	}
	// Concatenated files have byte-order marks between them.
	if !lr.row.quoted {
		lr.line = bytes.TrimPrefix(lr.line, []byte("\ufeff"))
	}
	lr.line = append(lr.line, '\n')
	return nil
}

// readLine reads up to the next line break, or until the line is longer than rowBytesMax.
func (lr *lineReader) readLine() error {
	lr.ending = endsWithLF
	for lr.line = lr.line[:0]; len(lr.line) <= rowBytesMax; {
		c, err := lr.from.ReadByte()
		if err != nil || c == '\n' {
			return err
		}
		if c == '\r' {
			lr.ending = endsWithCRLF
			if c, err = lr.from.ReadByte(); err == nil && c != '\n' {
				lr.ending = endsWithCR
				err = lr.from.UnreadByte()
			}
			return err
		}
		lr.line = append(lr.line, c)
	}
	return nil
}

// addToRow adds the current line to the statistics of its row, and enforces the limits on row size.
func (lr *lineReader) addToRow() error {
	row := &lr.row
	if cells := bytes.Count(lr.line, []byte{lr.delimiter}) + 1; !row.quoted {
		*row = rawRowStats{line: lr.number, firstCells: cells}
		lr.endings = lr.endings[:0]
		lr.quotedCells = lr.quotedCells[:0]
	} else if len(lr.line) > len("\n") {
		row.laterCellsMin = min(cmp.Or(row.laterCellsMin, cells), cells)
		row.laterCellsMax = max(row.laterCellsMax, cells)
	}
	row.lastLine = lr.number
	lr.endings = append(lr.endings, lr.ending)
	for _, c := range lr.line {
		if c == '"' && !lr.plain {
			row.quoted = !row.quoted
			row.quotes++
			if n := len(lr.quotedCells); n == 0 || lr.quotedCells[n-1] != row.delimiters {
				lr.quotedCells = append(lr.quotedCells, row.delimiters)
			}
		} else if c == lr.delimiter && !row.quoted {
			row.delimiters++
		}
	}
	row.bytes += len(lr.line)
	if row.bytes > rowBytesMax+1 {
		return errorAt(row.line, "the row is longer than %d bytes, the limit of an import: is a quote not closed?",
			rowBytesMax)
	}
	if row.delimiters >= cellsMax {
		return errorAt(row.line, "the row has more than %d cells, the limit of an import", cellsMax)
	}
	return nil
}

// restoreEndings gives the cells of the current row the line breaks that they have in the input.
// encoding/csv turns each into a line feed.
func (lr *lineReader) restoreEndings(cells []string) {
	endings := lr.endings
	for i, cell := range cells {
		if !strings.Contains(cell, "\n") {
			continue
		}
		var restored strings.Builder
		for line := range strings.Lines(cell) {
			text, hasEnding := strings.CutSuffix(line, "\n")
			restored.WriteString(text)
			if hasEnding {
				restored.WriteString(lineEndings[endings[0]])
				endings = endings[1:]
			}
		}
		cells[i] = restored.String()
	}
}
