package jsonpatch

import (
	"errors"
	"fmt"
	"slices"
)

// operand says what an operation needs besides its path.
type operand uint8

const (
	needsNothing operand = iota
	needsFrom
	needsValue
	needsNumber
)

// applyFunc returns the document after an operation.
type applyFunc func(op *operation, document string) (string, error)

// kinds has all kinds of operations, by name.
var kinds = map[string]struct {
	needs operand
	apply applyFunc
}{
	"add":       {needsValue, add},
	"remove":    {needsNothing, remove},
	"replace":   {needsValue, replace},
	"move":      {needsFrom, move},
	"copy":      {needsFrom, copyValue},
	"test":      {needsValue, test},
	"default":   {needsValue, addIfAbsent},
	"increment": {needsNumber, increment},
	"test-gt":   {needsNumber, testOrder("above", +1)},
	"test-ge":   {needsNumber, testOrder("at least", +1, 0)},
	"test-lt":   {needsNumber, testOrder("below", -1)},
	"test-le":   {needsNumber, testOrder("at most", -1, 0)},
}

func add(op *operation, document string) (string, error) { return addAt(document, op.path, op.value) }

func addAt(document string, path pointer, value string) (string, error) {
	at, err := locate(document, path)
	if err != nil {
		return "", err
	}
	if at.exists() && !at.isInList {
		return at.replace(value), nil
	}
	return at.insert(value), nil
}

func addIfAbsent(op *operation, document string) (string, error) {
	at, err := locate(document, op.path)
	if err != nil || at.exists() {
		return document, err
	}
	return at.insert(op.value), nil
}

func remove(op *operation, document string) (string, error) {
	at, err := locateExisting(document, op.path)
	if err != nil {
		return "", err
	}
	return at.remove(), nil
}

func replace(op *operation, document string) (string, error) {
	at, err := locateExisting(document, op.path)
	if err != nil {
		return "", err
	}
	return at.replace(op.value), nil
}

func move(op *operation, document string) (string, error) {
	from, err := locateExisting(document, op.from)
	if err != nil || op.from.text == op.path.text {
		return document, err
	}
	return addAt(from.remove(), op.path, from.value())
}

func copyValue(op *operation, document string) (string, error) {
	from, err := locateExisting(document, op.from)
	if err != nil {
		return "", err
	}
	return addAt(document, op.path, from.value())
}

func increment(op *operation, document string) (string, error) {
	at, err := locate(document, op.path)
	switch {
	case err != nil:
		return "", err
	case at.exists():
		sum, err := sumOf(at.value(), op.number)
		return at.replace(sum), err
	case at.isInList:
		return "", errMissing(at.name)
	}
	return at.insert(op.value), nil
}

func test(op *operation, document string) (string, error) {
	at, err := locateExisting(document, op.path)
	if err == nil && !areEqualTexts(at.value(), op.value) {
		err = errors.New("the value differs")
	}
	return document, err
}

// testOrder returns a test that passes if the document's number minus the operation's has one of
// the given signs.
func testOrder(relation string, signs ...int) applyFunc {
	return func(op *operation, document string) (string, error) {
		at, err := locateExisting(document, op.path)
		if err != nil {
			return "", err
		}
		n, err := parseNumber(at.value())
		if err == nil && !slices.Contains(signs, n.Cmp(op.number)) {
			err = fmt.Errorf("%s is not %s %s", at.value(), relation, op.value)
		}
		return document, err
	}
}
