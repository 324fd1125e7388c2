package lines

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"unicode/utf8"

	"github.com/ringd/ringd/internal/format/jsonscan"
)

// Dialect names a store whose export wraps values in objects that tell their types, such as
// {"N":"7"}. Indexes don't see through such objects.
type Dialect string

// The dialects, as --unwrap names them.
const (
	DynamoDB Dialect = "dynamodb"
	MongoDB  Dialect = "mongodb"
)

var (
	dynamoDBItem = regexp.MustCompile(`^\{\s*"Item"\s*:\s*\{\s*"[^"]*"\s*:\s*\{\s*"([SNB]S?|M|L|BOOL|NULL)"`)
	mongoDBValue = regexp.MustCompile(`"\$(oid|date|binary|uuid|number(Int|Long|Double|Decimal))"\s*:`)
)

// DialectOf returns the dialect that a JSON object seems to be in, or "".
func DialectOf(row []byte) Dialect {
	switch {
	case dynamoDBItem.Match(row):
		return DynamoDB
	case bytes.Contains(row, []byte(`"$`)) && mongoDBValue.Match(row):
		return MongoDB
	}
	return ""
}

// Unwrap returns a JSON object with plain values in place of the typed ones. Errors have type [*Error].
func (d Dialect) Unwrap(row []byte) ([]byte, error) {
	if !utf8.Valid(row) {
		return nil, errRowNotUTF8
	}
	if _, err := object(row); err != nil {
		return nil, err
	}
	unwrap := unwrapMongoDB
	if d == DynamoDB {
		unwrap = unwrapDynamoDBItem
	}
	plain, err := unwrap(jsonscan.Compact(row), 0)
	if err != nil {
		return nil, &Error{Message: err.Error()}
	}
	return plain, nil
}

// unwrapFunc converts a compact JSON value that lies inside depth objects and lists.
type unwrapFunc func(raw []byte, depth int) ([]byte, error)

// unwrapDepthMax bounds the work, because each level rescans the text nested in it. Neither store
// nests deeper.
const unwrapDepthMax = 200

// unwrapEach converts each value of a compact object or list.
func unwrapEach(raw []byte, depth int, unwrap unwrapFunc) ([]byte, error) {
	if depth >= unwrapDepthMax {
		return nil, fmt.Errorf("nests more than %d deep", unwrapDepthMax)
	}
	if len(raw) == len("{}") {
		return raw, nil
	}
	out := []byte{raw[0]}
	for rest := raw[1:]; len(rest) > 0; rest = rest[1:] {
		var name, value []byte
		value, rest = jsonscan.CutValue(rest)
		if rest[0] == ':' {
			name = value
			out = append(append(out, name...), ':')
			value, rest = jsonscan.CutValue(rest[1:])
		}
		plain, err := unwrap(value, depth+1)
		if err != nil && depth == 0 {
			err = fmt.Errorf("the field %.60s: %w", name, err)
		}
		if err != nil {
			return nil, err
		}
		out = append(append(out, plain...), rest[0]) // a comma, or the closing bracket
	}
	return out, nil
}

// onlyField returns the field of a compact object that has exactly one. Otherwise the name is empty.
func onlyField(raw []byte) (name string, value []byte) {
	if !bytes.HasPrefix(raw, []byte(`{"`)) {
		return "", nil
	}
	quoted, rest := jsonscan.CutValue(raw[1:])
	value, rest = jsonscan.CutValue(rest[1:])
	if rest[0] != '}' {
		return "", nil
	}
	name, _ = Unquote(quoted)
	return name, value
}

// unwrapNumber returns the number in a JSON string, with all its digits.
func unwrapNumber(raw []byte, _ int) ([]byte, error) {
	number := bytes.Trim(raw, `"`)
	if !json.Valid(number) || !isNumber(number) {
		return nil, fmt.Errorf("%.60s is not a number", raw)
	}
	return number, nil
}
