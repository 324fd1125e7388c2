package importing

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

// jsonLayout describes how the JSON objects in the input are arranged.
type jsonLayout int

const (
	undecided jsonLayout = iota
	// objectPerLine is the layout of JSON lines. A malformed line does not affect the others.
	objectPerLine
	// freeFormObjects is every other layout: objects in an array, objects that take several lines,
	// or several objects on one line.
	freeFormObjects
	// dynamoDBLists is the layout of DynamoDB's scans and batch files.
	dynamoDBLists
	noObjects
)

// byteOrderMark is the Unicode BOM, which is skipped at the start of the input.
const byteOrderMark = "\ufeff"

// layoutOf determines the JSON layout of the input from its beginning. It reads no more than it
// needs, because a program that writes to a pipe may be slow.
func layoutOf(b *bufio.Reader) jsonLayout {
	for {
		_, err := b.Peek(b.Buffered() + 1)
		head, _ := b.Peek(b.Buffered())
		if l := layoutOfHead(head, errors.Is(err, io.EOF)); l != undecided {
			return l
		}
		if err != nil {
			return objectPerLine // the first line is longer than the buffer
		}
	}
}

// layoutOfHead determines the JSON layout from head, the first bytes of the input. The second
// argument is true if head is the entire input.
func layoutOfHead(head []byte, complete bool) jsonLayout {
	strange := 0
	for line := range bytes.Lines(head) {
		ended := complete || bytes.HasSuffix(line, []byte("\n"))
		line = bytes.TrimLeft(bytes.TrimPrefix(line, []byte(byteOrderMark)), " \t\r\n")
		switch {
		case len(line) == 0:
		case line[0] == '{' && strange > 0:
			return objectPerLine
		case line[0] == '{':
			return layoutOfObject(line, ended)
		case line[0] == '[':
			return freeFormObjects
		case ended:
			// Tolerate one line that is not JSON: it may be malformed, or a message from the
			// program that wrote the file.
			strange++
			if strange > 1 {
				return noObjects
			}
		}
	}
	switch {
	case !complete:
		return undecided
	case strange > 0:
		return noObjects
	}
	return objectPerLine // the input is blank
}

// layoutOfObject determines the JSON layout from the first line that begins an object. The second
// argument is true if the whole line has been read.
func layoutOfObject(line []byte, ended bool) jsonLayout {
	s := newSplitter(bufio.NewReader(bytes.NewReader(line)))
	_, _, err := s.next()
	rest, _ := io.ReadAll(s.from) // reading from memory can't fail
	switch {
	case err == nil && len(bytes.TrimSpace(rest)) > 0, ended && errors.Is(err, errUnfinished):
		return freeFormObjects
	case ended:
		return objectPerLine
	}
	return undecided
}
