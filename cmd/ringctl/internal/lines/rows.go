package lines

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// ParseRow reads any JSON object as a value, whose key is in the given field. A name such as "user.id" leads into
// nested objects. The error is an [*Error].
func ParseRow(row []byte, keyField string) (Entry, error) {
	if !utf8.Valid(row) {
		return Entry{}, &Error{Message: "it is not UTF-8: save the file as UTF-8"}
	}
	fields, err := object(row)
	if err != nil {
		return Entry{}, err
	}
	raw, err := lookUp(fields, keyField)
	switch {
	case err != nil:
		return Entry{}, &Error{keyField, err.Error()}
	case string(raw) == `""` || raw[0] != '"' && !isNumber(raw):
		return Entry{}, &Error{keyField, fmt.Sprintf("is %.40s: a key is a whole number, or a string of at least 1 byte", compact(raw))}
	}
	key, err := bytesOf("key", raw)
	if err != nil {
		return Entry{}, &Error{keyField, err.Error()}
	}
	return Entry{Key: string(key), Values: []Value{{Data: compact(row), ContentType: jsonType}}}, nil
}

// lookUp returns the field that path names. A field with a dot in its name comes before a nested one.
func lookUp(fields map[string]json.RawMessage, path string) (json.RawMessage, error) {
	if raw, ok := fields[path]; ok {
		return raw, nil
	}
	if outer, rest, ok := strings.Cut(path, "."); ok && fields[outer] != nil {
		inner, err := object(fields[outer])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", outer, err)
		}
		return lookUp(inner, rest)
	}
	return nil, fmt.Errorf("is missing: the fields are %.200s", fmt.Sprintf("%q", slices.Sorted(maps.Keys(fields))))
}

// Field is a field of a JSON object.
type Field struct {
	Name string
	// JSON is the value, without white space.
	JSON []byte
}

// Fields returns the fields of a JSON object in their order. It returns none if src is no object in UTF-8, or has a
// field twice.
func Fields(src []byte) []Field {
	var fields []Field
	seen := make(map[string]bool)
	err := eachField(src, func(name string, raw []byte) {
		seen[name] = true
		fields = append(fields, Field{name, compact(raw)})
	})
	if err != nil || len(seen) < len(fields) || !utf8.Valid(src) {
		return nil
	}
	return fields
}

// Object returns the JSON object that has these fields.
func Object(fields []Field) []byte {
	out := []byte{'{'}
	for i, f := range fields {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(append(appendQuoted(out, []byte(f.Name)), ':'), f.JSON...)
	}
	return append(out, '}')
}

// Quote returns text, which is UTF-8, as a JSON string.
func Quote(text string) []byte { return appendQuoted(make([]byte, 0, len(text)+2), []byte(text)) }

// Unquote returns the text of a valid JSON value. Ok is false if the value is no string, or has no form in UTF-8.
func Unquote(raw []byte) (text string, ok bool) {
	text, err := unquote(raw)
	return text, err == nil
}
