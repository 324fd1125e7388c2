package importing

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
	"github.com/ringd/ringd/cmd/ringctl/internal/spool"
	"github.com/ringd/ringd/cmd/ringctl/internal/table"
	"github.com/ringd/ringd/internal/base/textfile"
)

// textSource is a file or a pipe, with JSON objects or a table.
type textSource struct {
	name    string
	options table.Options
	// raw returns a reader from the start of the input. If t.once is true, the input can be read only
	// once.
	raw  func() io.Reader
	once bool
	// dialect holds a lines.Dialect once an object with typed values has been read without --unwrap.
	dialect atomic.Value
	// isPartial is true once a scan or batch has ended, and has said that DynamoDB has further items.
	isPartial atomic.Bool
	// losesOrder is true if a key has a number that sorts as text. Only one object is checked.
	losesOrder   atomic.Bool
	orderChecked sync.Once

	// The remaining fields are set by textSource.examine.
	layout jsonLayout
	// table is nil if the text is JSON.
	table *table.Table
	// pipe holds the unread part of an input that can be read only once. For a table, t.copy holds the
	// part already read.
	pipe *bufio.Reader
	copy spool.File
}

// withText sets up s to parse JSON or a table from the reader that raw() returns. It returns s.
func (s *Source) withText(o table.Options, raw func() io.Reader, release func() error) *Source {
	t := &textSource{name: s.Name, options: o, raw: raw, once: s.Identity == ""}
	s.examine = t.examine
	s.Items = t.items
	s.Notes = t.notes
	s.Close = func() error { return errors.Join(t.copy.Close(), release()) }
	return s
}

func (t *textSource) open() (*bufio.Reader, error) {
	if t.pipe != nil {
		return t.pipe, nil
	}
	r, err := unpacked(t.raw())
	if err != nil {
		return nil, err
	}
	b := bufio.NewReaderSize(textfile.NewReader(withMark(r)), 256<<10)
	// Peek reports an error only once, but the decoder returns it again.
	if head, _ := b.Peek(signatureBytes); bytes.Contains(head, []byte{0}) {
		return nil, errors.New("it is not text in UTF-8 or UTF-16: unpack it, or save the sheet as text")
	}
	return b, nil
}

// signatureBytes is how far an import looks for a zero byte. Spreadsheets, most archives and text in
// UTF-32 have one there.
const signatureBytes = 16

// unpacked returns the content of r, which may be compressed with gzip.
func unpacked(r io.Reader) (*bufio.Reader, error) {
	const bufferBytes = 64 << 10
	b := bufio.NewReaderSize(r, bufferBytes)
	if head, _ := b.Peek(2); string(head) != "\x1f\x8b" {
		return b, nil
	}
	z, err := gzip.NewReader(b)
	if err != nil {
		return nil, fmt.Errorf("the input begins like a gzip file, but can't be read as gzip: %w", err)
	}
	return bufio.NewReaderSize(z, bufferBytes), nil
}

// withMark adds the byte-order mark to UTF-16 that lacks it, because "ringctl help format" promises
// UTF-16 of any kind. Such text has a zero byte in its first character, if that is ASCII.
func withMark(b *bufio.Reader) io.Reader {
	head, _ := b.Peek(2)
	switch bytes.IndexByte(head, 0) {
	case 0:
		return io.MultiReader(strings.NewReader("\xfe\xff"), b)
	case 1:
		return io.MultiReader(strings.NewReader("\xff\xfe"), b)
	}
	return b
}

// examine detects the format of the input. It reports whether it has read the whole input in doing
// so.
func (t *textSource) examine(ctx context.Context) (checked bool, err error) {
	b, err := t.open()
	if err != nil {
		return false, fmt.Errorf("%s: %w", t.name, err)
	}
	if t.once {
		t.pipe = b
	}
	t.layout = layoutOf(b)
	if b.Buffered() == 0 {
		return false, nil
	}
	if isTable(b, t.layout, t.options) {
		if t.options.Unwrap != "" {
			return false, fmt.Errorf("%s is not JSON, which --unwrap is for", t.name)
		}
		return true, t.survey(ctx)
	}
	if t.options.OnlyForTables() {
		return false, fmt.Errorf("%s is JSON, but --column, --quoting, --decimal and --encoding are for tables", t.name)
	}
	if t.options.Unwrap == lines.DynamoDB {
		if head, _ := b.Peek(itemListWithin); itemList.Match(head) { // the next read returns the error again
			t.layout = dynamoDBLists
		}
	}
	return false, nil
}

// items yields the rows or objects. Items for which skip returns true are not parsed.
func (t *textSource) items(skip func(int64) bool) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		if t.table != nil {
			t.readRows(skip, yield)
			return
		}
		switch b, err := t.open(); {
		case err != nil:
			yield(Item{}, fmt.Errorf("%s: %w", t.name, err))
		case t.layout == objectPerLine:
			t.readLines(b, skip, yield)
		case t.layout == dynamoDBLists:
			t.readItemLists(b, skip, yield)
		default:
			t.readObjects(b, skip, yield)
		}
	}
}

func (t *textSource) notes() (notes []string) {
	detected, _ := t.dialect.Load().(lines.Dialect)
	if detected != "" {
		notes = append(notes,
			fmt.Sprintf("%s has values that are wrapped in their types, which indexes can't use: give --unwrap %s and --key to store plain ones, and --overwrite to replace what is stored", t.name, detected))
	}
	if t.isPartial.Load() {
		notes = append(notes, t.name+" ends with a NextToken, LastEvaluatedKey or UnprocessedKeys: DynamoDB has more items than this file")
	}
	if t.losesOrder.Load() {
		notes = append(notes, "in the keys, numbers sort as text, with 10 before 9: --sort-keys ordered keeps the order of numbers")
	}
	if t.table != nil {
		notes = append(notes, t.table.Notes()...)
	}
	if t.options.KeyForm(cmp.Or(t.options.Unwrap, detected)).IsOrdered {
		notes = append(notes, `after the first part of a key, a number such as 12 is written as "p00212.": see "ringctl help format"`)
	}
	return notes
}
