package jsonscan

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// CheckFields returns an error if text, which encoding/json has decoded into target, sets one
// field of a struct or one key of a map twice. The decoder has then dropped the first value, or
// mixed the two. As in the decoder, the case of letters counts only for the keys of maps. Values
// that decode themselves, such as a json.RawMessage, are not checked.
//
// It also returns an error if a struct's field with one of the names in notNull is null.
func CheckFields(text []byte, target any, notNull ...string) error {
	c := fieldChecker{rest: text, notNull: notNull}
	return c.value(layoutOf(reflect.TypeOf(target)))
}

// fieldChecker finds duplicate and null fields in one pass over a JSON text.
type fieldChecker struct {
	rest    []byte
	notNull []string
}

func (c *fieldChecker) value(l *typeLayout) error {
	c.rest = SkipSpace(c.rest)
	switch first := c.rest[0]; {
	case l == nil || (first != '[' && first != '{'):
		_, c.rest = CutValue(c.rest)
		return nil
	case first == '[':
		return c.array(l.element)
	case l.kind == reflect.Struct:
		return c.structFields(l)
	}
	return c.mapKeys(l.element)
}

func (c *fieldChecker) array(element *typeLayout) error {
	for c.next() {
		if err := c.value(element); err != nil {
			return err
		}
	}
	return nil
}

func (c *fieldChecker) structFields(l *typeLayout) error {
	seen := make([]string, 0, 16)
	for c.next() {
		f, isKnown := l.fieldNamed(c.name())
		if isKnown {
			if slices.Contains(seen, f.name) {
				return errRepeated(f.name)
			}
			seen = append(seen, f.name)
		}
		if SkipSpace(c.rest)[0] == 'n' && slices.Contains(c.notNull, f.name) {
			return fmt.Errorf("has null in the field %q: give it a value, or leave it out", f.name)
		}
		if err := c.value(f.layout); err != nil {
			return err
		}
	}
	return nil
}

func (c *fieldChecker) mapKeys(element *typeLayout) error {
	seen := make(map[string]bool)
	for c.next() {
		key := string(c.name())
		if seen[key] {
			return errRepeated(key)
		}
		seen[key] = true
		if err := c.value(element); err != nil {
			return err
		}
	}
	return nil
}

// next moves past the bracket or comma before an array's next element, or before an object's next
// field. If there is none, it moves past the closing bracket and reports false.
func (c *fieldChecker) next() bool {
	c.rest = SkipSpace(c.rest)
	if !isClosing(c.rest[0]) {
		c.rest = SkipSpace(c.rest[1:])
	}
	if isClosing(c.rest[0]) {
		c.rest = c.rest[1:]
		return false
	}
	return true
}

func isClosing(c byte) bool { return c == ']' || c == '}' }

// name moves past the name of a field and its colon. It returns the name without quotes and escapes.
func (c *fieldChecker) name() []byte {
	quoted, rest := CutValue(c.rest)
	c.rest = SkipSpace(rest)[1:]
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var name string
	_ = json.Unmarshal(quoted, &name) // the string is valid
	return []byte(name)
}

// errRepeated returns the error for a field name that occurs twice in one JSON object. Duplicates
// are rejected because parsers disagree about which one wins.
func errRepeated(name string) error {
	return fmt.Errorf("has the field %.100q twice in one object", name)
}
