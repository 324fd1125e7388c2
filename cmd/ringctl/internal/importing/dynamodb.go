package importing

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// This file reads the files of "aws dynamodb" that have lists of items inside an object:
//
//	scan, query       {"Items": [ITEM, ...], "Count": 2, "NextToken": "..."}
//	batch-get-item    {"Responses": {"TABLE": [ITEM, ...]}, "UnprocessedKeys": {}}
//	batch-write-item  {"TABLE": [{"PutRequest": {"Item": ITEM}}, ...]}, also inside "RequestItems"
//
// The scan of a whole table is one such object, so only one item is in memory at a time.

// itemList matches the start of a list of items. It matches no item, because an item's lists are under
// names of at most two letters, such as "L" and "SS".
var itemList = regexp.MustCompile(
	`"Items"\s*:\s*\[|"Responses"\s*:\s*\{\s*"[^"]{3,}"\s*:\s*\[|:\s*\[\s*\{\s*"(Put|Delete)Request"\s*:\s*\{\s*"(Item|Key)"`)

// itemListWithin is how far an import looks for itemList. Before the list may stand the key of an item.
const itemListWithin = 16 << 10

// errEnough ends the reading of items that nobody wants.
var errEnough = errors.New("no more items are wanted")

// itemLists reads the items in a sequence of such objects.
type itemLists struct {
	*jsonSplitter
	// take gets each item, as jsonSplitter.next returns it. If it returns false, reading ends with errEnough.
	take func(item []byte, long bool) bool
	// table is the name of the first list.
	table string
	// lists counts the lists that have begun.
	lists int
	// hasMore is true if the last object says that DynamoDB has further items.
	hasMore bool
}

// readItemLists yields an item for each of DynamoDB's items in b.
func (t *textSource) readItemLists(b *bufio.Reader, skip func(int64) bool, yield func(Item, error) bool) {
	l := itemLists{jsonSplitter: newSplitter(b)}
	number := int64(0)
	l.take = func(item []byte, long bool) bool {
		number++
		if skip(number) {
			return true
		}
		name := fmt.Sprintf("%s:%d, item %d", t.name, l.began, number)
		return yield(t.itemOf(number, name, "item", item, long), nil)
	}
	switch err := l.readAll(); {
	case errors.Is(err, io.EOF):
		t.isPartial.Store(l.hasMore)
	case !errors.Is(err, errEnough):
		yield(Item{}, readErrorAt(t.name, l.began, err))
	}
}

// readAll reads to the end of the input, and then returns io.EOF.
func (l *itemLists) readAll() error {
	for {
		c, err := l.begin()
		if err != nil {
			return err
		}
		before := l.lists
		l.hasMore = false
		if c == '{' {
			if err := l.each('}', l.readField); err != nil {
				return err
			}
		}
		if l.lists == before {
			return errors.New("this stands outside of the scans or batches in the file: remove it, or import it by itself")
		}
	}
}

// readField reads a field of an outermost object, or of its "Responses" or "RequestItems".
func (l *itemLists) readField() error {
	quoted, _, err := l.value()
	if err != nil {
		return err
	}
	name := strings.Trim(string(quoted), `"`)
	c, err := l.peek()
	switch {
	case err != nil:
		return err
	case c == '[' && name != "ConsumedCapacity":
		return l.readList(name)
	case c == '{' && (name == "Responses" || name == "RequestItems"):
		return l.enter('}', l.readField)
	}
	value, _, err := l.value()
	if name == "NextToken" || name == "LastEvaluatedKey" || name == "UnprocessedKeys" {
		isEmpty := string(value) == "null" || len(lines.Fields(value)) == 0 && c == '{'
		l.hasMore = l.hasMore || !isEmpty
	}
	return err
}

// readList reads the list of items that has the given name.
func (l *itemLists) readList(name string) error {
	l.lists++
	if l.table == "" {
		l.table = name
	}
	if name != l.table {
		return fmt.Errorf("the file has the lists %.60q and %.60q: import each table by itself", l.table, name)
	}
	return l.enter(']', func() error {
		item, long, err := l.value()
		if err == nil && !l.take(item, long) {
			return errEnough
		}
		return err
	})
}

// enter is like each, for an object or array whose opening bracket is the next byte.
func (s *jsonSplitter) enter(closing byte, readOne func() error) error {
	if _, err := s.read(); err != nil {
		return err
	}
	return s.each(closing, readOne)
}

// each calls readOne until the object or array that has begun ends with the given bracket.
func (s *jsonSplitter) each(closing byte, readOne func() error) error {
	for {
		c, err := s.peek()
		if err != nil {
			return err
		}
		if c == closing {
			_, err := s.read()
			return err
		}
		if err := readOne(); err != nil {
			return err
		}
	}
}

// peek skips what stands between the values in an object or array, and returns the next byte.
func (s *jsonSplitter) peek() (byte, error) {
	for {
		c, err := s.read()
		if err != nil {
			return 0, unfinished(err)
		}
		if !isSpace(c) && c != ',' && c != ':' {
			s.began = s.line
			return c, s.from.UnreadByte()
		}
	}
}

// value is like next, for the value that peek has found.
func (s *jsonSplitter) value() (value []byte, long bool, err error) {
	c, err := s.read()
	if err != nil {
		return nil, false, unfinished(err)
	}
	return s.finish(c)
}
