package importing

import (
	"bufio"
	"errors"
	"io"
)

// errUnfinished means that the text ends in the middle of an object or array.
var errUnfinished = errors.New("the object or array that begins here does not end (is the file cut off?)")

// jsonSplitter finds the beginnings and ends of JSON objects that are in an array or follow each
// other. It looks only at brackets and quotes. So an object with an error inside does no harm to
// the next one, and the error is found when the object is parsed.
type jsonSplitter struct {
	from *bufio.Reader
	// line is the current line number. began is the line on which the last object, or the invalid text,
	// begins.
	line, began int64
	// array is the line number at which the enclosing top-level array begins, or 0 outside an array.
	array int64
}

func newSplitter(from *bufio.Reader) *jsonSplitter { return &jsonSplitter{from: from, line: 1} }

// next returns the next object, or any other JSON value found instead. The second result is true if
// the value was discarded for exceeding LineBytesMax. After the last object, the error is io.EOF.
func (s *jsonSplitter) next() (object []byte, long bool, err error) {
	c, err := s.begin()
	if err != nil {
		return nil, false, err
	}
	return s.finish(c)
}

// finish reads the rest of the value whose first byte is c. Its results are those of next.
func (s *jsonSplitter) finish(c byte) (object []byte, long bool, err error) {
	depth := 0
	quoted := false
	escaped := false
	for {
		if !long {
			object = append(object, c)
		}
		if len(object) > LineBytesMax {
			object, long = nil, true
		}
		switch {
		case escaped:
			escaped = false
		case quoted:
			escaped, quoted = c == '\\', c != '"'
		case c == '"':
			quoted = true
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		}
		if depth <= 0 && !quoted && s.atEnd(c) {
			return object, long, nil
		}
		if c, err = s.read(); err != nil {
			return nil, false, unfinished(err)
		}
		if quoted && c == '\n' {
			s.began = s.line - 1
			return nil, false, errors.New(`a string does not end on its line: is a " missing?`)
		}
	}
}

// begin reads up to the first byte of the next object, and returns that byte.
func (s *jsonSplitter) begin() (byte, error) {
	for {
		c, err := s.read()
		if err != nil {
			if errors.Is(err, io.EOF) && s.array > 0 {
				s.began = s.array
				err = errUnfinished
			}
			return 0, err
		}
		s.began = s.line
		switch {
		case isSpace(c) || c == ',' || c == byteOrderMark[0] || c == byteOrderMark[1] || c == byteOrderMark[2]:
		case c == '[' && s.array == 0:
			s.array = s.line
		case c == ']' && s.array > 0:
			s.array = 0
		default:
			return c, nil
		}
	}
}

// atEnd reports whether a value ends with c, a byte outside of all brackets and quotes.
func (s *jsonSplitter) atEnd(c byte) bool {
	if c == '}' || c == ']' || c == '"' {
		return true
	}
	next, err := s.from.Peek(1)
	return err != nil || isSpace(next[0]) || next[0] == ',' || next[0] == ']' || next[0] == '}'
}

func (s *jsonSplitter) read() (byte, error) {
	c, err := s.from.ReadByte()
	if c == '\n' {
		s.line++
	}
	return c, err
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// unfinished converts io.EOF to errUnfinished. It is used in the middle of a JSON value.
func unfinished(err error) error {
	if errors.Is(err, io.EOF) {
		return errUnfinished
	}
	return err
}
