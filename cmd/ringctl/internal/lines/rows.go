package lines

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ringd/ringd/internal/format/jsonscan"
)

var errRowNotUTF8 = &Error{Message: "the object is not UTF-8: save the file as UTF-8"}

// KeyForm says how the key of a row is formed.
type KeyForm struct {
	// Fields names the parts of the key. A name such as "user.id" refers to a nested field.
	Fields    []string
	Separator string
	// IsOrdered is true if each number after the first part is written as by [OrderedNumber].
	IsOrdered bool
}

// ParseRow turns an arbitrary JSON object into an entry, whose value is the whole object. Errors have
// type [*Error].
func ParseRow(row []byte, form KeyForm) (Entry, error) {
	if !utf8.Valid(row) {
		return Entry{}, errRowNotUTF8
	}
	fields, err := object(row)
	if err != nil {
		return Entry{}, err
	}
	parts := make([]string, len(form.Fields))
	for i, name := range form.Fields {
		parts[i], err = keyPart(fields, name, form.IsOrdered && i > 0)
		if err != nil {
			return Entry{}, &Error{name, err.Error()}
		}
	}
	key, err := JoinKey(form.Fields, parts, form.Separator)
	if err != nil {
		return Entry{}, err
	}
	return Entry{Key: key, Values: []Value{{Data: jsonscan.Compact(row), ContentType: jsonType}}}, nil
}

// ParseRow is like the function [ParseRow], for a row in the dialect d. The key comes from the
// unwrapped row, and so does the value if unwraps is set.
func (d Dialect) ParseRow(row []byte, form KeyForm, unwraps bool) (Entry, error) {
	plain, err := d.Unwrap(row)
	if err != nil {
		return Entry{}, err
	}
	if d == DynamoDB && form.IsOrdered {
		if err := refuseBinary(row, form.Fields[1:]); err != nil {
			return Entry{}, err
		}
	}
	e, err := ParseRow(plain, form)
	if err == nil && !unwraps {
		e.Values[0].Data = jsonscan.Compact(row)
	}
	return e, err
}

// keyPart returns the value of the named field as text, for use in a key.
func keyPart(fields map[string]json.RawMessage, name string, isOrdered bool) (string, error) {
	raw, err := lookUp(fields, name)
	switch {
	case err != nil:
		return "", fmt.Errorf("%w%s", err, KeyAdvice(name))
	case string(raw) == `""`, raw[0] != '"' && !isNumber(raw):
		return "", fmt.Errorf("is %.40s: a key is a whole number, or a string of at least 1 byte",
			jsonscan.Compact(raw))
	case isOrdered && isNumber(raw):
		return OrderedNumber(string(raw))
	}
	part, err := bytesOf("key", raw)
	return string(part), err
}

// JoinKey joins parts, the values of the named fields, into one key. Only the last part may contain
// the separator. This ensures that different parts yield different keys, and that the first part
// names the key's collection (the keys with that prefix). Errors have type [*Error].
func JoinKey(names, parts []string, separator string) (string, error) {
	for i, part := range parts[:len(parts)-1] {
		if strings.Index(part+separator, separator) < len(part) {
			// The part contains the separator, or overlaps it: "a:" followed by "::" would split after "a".
			return "", &Error{
				names[i], fmt.Sprintf("%.40q can't be told from the %q that follows it in the key: choose another --key-separator", part, separator),
			}
		}
	}
	return strings.Join(parts, separator), nil
}

// KeyAdvice returns a hint to append to the error for a --key that was not found. It is empty
// unless the name looks like a list.
func KeyAdvice(name string) string {
	if !strings.Contains(name, ",") {
		return ""
	}
	return "; for a key of several parts, repeat --key"
}

// lookUp returns the field that path names. A field with a dot in its name takes precedence over a nested one.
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

// Fields returns the fields of a JSON object in their order. It returns none if src is not an
// object in UTF-8, or has a field twice.
func Fields(src []byte) []Field {
	var fields []Field
	seen := make(map[string]bool)
	err := eachField(src, func(name string, raw []byte) {
		seen[name] = true
		fields = append(fields, Field{name, jsonscan.Compact(raw)})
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

// Unquote decodes raw, which must be valid JSON. It reports false if raw is not a string, or can't
// be represented in UTF-8.
func Unquote(raw []byte) (text string, ok bool) {
	text, err := unquote(raw)
	return text, err == nil
}
