package importing

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
)

// readLines yields an item for each line, numbered as an editor shows them. A malformed line yields
// a failed item, and does not affect the next line.
func (t *textSource) readLines(b *bufio.Reader, skip func(int64) bool, yield func(Item, error) bool) {
	for number := int64(1); ; number++ {
		line, long, err := readLine(b)
		if err != nil && !errors.Is(err, io.EOF) {
			yield(Item{}, readErrorAt(t.name, number, err))
			return
		}
		last := err != nil
		if last && len(line) == 0 && !long {
			return
		}
		if !skip(number) {
			name := fmt.Sprintf("%s:%d", t.name, number)
			if !yield(t.itemOf(number, name, "line", line, long), nil) {
				return
			}
		}
		if last {
			return
		}
	}
}

// readObjects yields an item for each JSON object in b, regardless of line breaks.
func (t *textSource) readObjects(b *bufio.Reader, skip func(int64) bool, yield func(Item, error) bool) {
	s := newSplitter(b)
	for number := int64(1); ; number++ {
		object, long, err := s.next()
		if errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			yield(Item{}, readErrorAt(t.name, s.began, err))
			return
		}
		if skip(number) {
			continue
		}
		name := fmt.Sprintf("%s:%d, object %d", t.name, s.began, number)
		if !yield(t.itemOf(number, name, "object", object, long), nil) {
			return
		}
	}
}

// itemOf parses a JSON object into an Item. The kind, "line" or "object", is used in error
// messages. The last argument is true if the text was discarded for exceeding LineBytesMax.
func (t *textSource) itemOf(number int64, name, kind string, object []byte, long bool) Item {
	item := Item{Number: number, Name: name, Size: len(object)}
	// Concatenated files have byte-order marks between them.
	object = bytes.TrimSpace(bytes.TrimPrefix(object, []byte(byteOrderMark)))
	switch {
	case long:
		item.Err = &lines.Error{
			Message: fmt.Sprintf("the %s is longer than %d bytes, the limit of an import", kind, LineBytesMax),
		}
	case len(object) == 0:
		item.Blank = true
	default:
		item.Entry, item.Err = t.parseObject(object, &t.options)
		if item.Err == nil {
			t.orderChecked.Do(func() { t.checkOrder(object, item.Entry.Key) })
		}
	}
	if item.Err != nil && t.options.Unwrap == "" && itemList.Match(object) {
		item.Err = fmt.Errorf("%w; if this is a scan or batch of DynamoDB, give --unwrap dynamodb and --key", item.Err)
	}
	return item
}

// checkOrder sets losesOrder if --sort-keys is not given, and "ordered" would give an object another key.
func (t *textSource) checkOrder(object []byte, key string) {
	o := t.options
	if o.SortKeys != "" || len(o.Keys) < 2 {
		return
	}
	o.SortKeys = table.SortKeysOrdered
	ordered, err := t.parseObject(object, &o)
	t.losesOrder.Store(err == nil && ordered.Key != key)
}

func (t *textSource) parseObject(object []byte, o *table.Options) (e lines.Entry, err error) {
	switch {
	case o.Unwrap != "":
		return o.Unwrap.ParseRow(object, o.KeyForm(o.Unwrap), true)
	case len(o.Keys) == 0:
		if e, err = lines.Parse(object); err != nil {
			t.detectDialect(object)
		}
		return e, err
	}
	e, err = lines.ParseRow(object, o.KeyForm(""))
	if d := t.detectDialect(object); err != nil && d != "" { // the key may be wrapped
		return d.ParseRow(object, o.KeyForm(d), false)
	}
	return e, err
}

// detectDialect returns the dialect of an object, or "", and keeps it for a note.
func (t *textSource) detectDialect(object []byte) lines.Dialect {
	d := lines.DialectOf(object)
	if d != "" {
		t.dialect.Store(d)
	}
	return d
}

// readLine returns a copy of the next line without its line break. The second result is true if the
// line was discarded for exceeding LineBytesMax. The last line is returned with io.EOF.
func readLine(b *bufio.Reader) (line []byte, long bool, err error) {
	for {
		part, err := b.ReadSlice('\n')
		if !long {
			line = append(line, part...)
		}
		if len(line) > LineBytesMax+1 {
			line, long = nil, true
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		return bytes.TrimSuffix(line, []byte("\n")), long, err
	}
}
