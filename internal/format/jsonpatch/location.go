package jsonpatch

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
)

// space is the white space of JSON.
const space = " \t\r\n"

// location is the place in a document's text at which a value is, or at which it would be added.
type location struct {
	document string
	// The value is document[begin:end]. If there is none, both are the end of the last item of the
	// enclosing object or list.
	begin, end int
	// itemBegin is where the field's name begins. In a list, it equals begin.
	itemBegin int
	name      string // the last step of the path
	isInList  bool
}

func (l location) exists() bool  { return l.begin < l.end }
func (l location) value() string { return l.document[l.begin:l.end] }

func errMissing(step string) error { return fmt.Errorf("%.100q does not exist", step) }

// locate follows path, of which only the last step may be missing. The document is valid JSON,
// without white space around it.
func locate(document string, path pointer) (l location, err error) {
	l = location{document: document, end: len(document)}
	for _, step := range path.steps {
		switch {
		case !l.exists():
			err = errMissing(l.name)
		case document[l.begin] == '{':
			l, err = l.field(step)
		case document[l.begin] == '[':
			l, err = l.element(step)
		default:
			err = fmt.Errorf("the parent of %.100q is neither an object nor a list", step)
		}
		if err != nil {
			return l, err
		}
	}
	return l, nil
}

func locateExisting(document string, path pointer) (location, error) {
	l, err := locate(document, path)
	if err == nil && !l.exists() {
		err = errMissing(l.name)
	}
	return l, err
}

// afterItems returns the location of a new last item in the object or list at l.
func (l location) afterItems(name string) location {
	end := len(strings.TrimRight(l.document[:l.end-1], space))
	return location{document: l.document, begin: end, end: end, name: name, isInList: l.document[l.begin] == '['}
}

// field returns the location of a field of the object at l.
func (l location) field(name string) (location, error) {
	found := l.afterItems(name)
	for label, value := range gjson.Parse(l.value()).ForEach {
		if label.Str != name {
			continue
		}
		if found.exists() { // parsers disagree about which one counts
			return found, fmt.Errorf("the field %.100q occurs twice in one object", name)
		}
		found.itemBegin = l.begin + label.Index
		found.begin = l.begin + value.Index
		found.end = found.begin + len(value.Raw)
	}
	return found, nil
}

// element returns the location of an element of the list at l.
func (l location) element(step string) (location, error) {
	found := l.afterItems(step)
	if step == "-" {
		return found, nil
	}
	position, err := strconv.Atoi(step)
	if err != nil || position < 0 || strconv.Itoa(position) != step {
		return found, fmt.Errorf("%.100q is not a position in a list", step)
	}
	length := 0
	for _, value := range gjson.Parse(l.value()).ForEach {
		if length == position {
			found.begin = l.begin + value.Index
			found.end = found.begin + len(value.Raw)
			found.itemBegin = found.begin
			return found, nil
		}
		length++
	}
	if position > length {
		return found, fmt.Errorf("position %d is beyond the list, whose length is %d", position, length)
	}
	return found, nil
}

// replace returns the document with text in place of the value at l.
func (l location) replace(text string) string {
	return l.document[:l.begin] + text + l.document[l.end:]
}

// insert returns the document with a new item at l. Only in a list may l have a value, which then
// follows the new one.
func (l location) insert(value string) string {
	if l.exists() {
		return l.replace(value + "," + l.value())
	}
	var item []byte
	if before := l.document[l.begin-1]; before != '{' && before != '[' {
		item = append(item, ',')
	}
	if !l.isInList {
		item = append(gjson.AppendJSONString(item, l.name), ':')
	}
	return l.replace(string(item) + value)
}

// remove returns the document without the item at l and its comma.
func (l location) remove() string {
	before, after := l.document[:l.itemBegin], l.document[l.end:]
	if rest, hasNext := strings.CutPrefix(strings.TrimLeft(after, space), ","); hasNext {
		return before + strings.TrimLeft(rest, space)
	}
	return strings.TrimSuffix(strings.TrimRight(before, space), ",") + after
}
