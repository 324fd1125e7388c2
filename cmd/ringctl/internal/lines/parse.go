package lines

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/ringd/ringd/internal/format/jsonscan"
)

// Parse parses one JSON line, without its line break. Errors have type [*Error]. Even on error, the
// entry contains the key if that could be parsed.
func Parse(line []byte) (Entry, error) {
	if !utf8.Valid(line) {
		return Entry{}, &Error{
			Message: "the line is not UTF-8: save the file as UTF-8, or put bytes that are not text in key_b64 or value_b64",
		}
	}
	fields, err := object(line)
	if err != nil {
		return Entry{}, err
	}
	dropNulls(fields)
	var e Entry
	if err := e.parseNames(fields); err != nil {
		return e, err
	}
	e.Part, err = parsePart(fields)
	if e.Part != nil || err != nil {
		return e, err
	}
	raw, ok := fields["siblings"]
	if !ok {
		v, err := value(fields, "", "key", "key_b64", "siblings")
		if err != nil {
			return e, err
		}
		e.Values = []Value{v}
		return e, nil
	}
	for _, other := range []string{"value", "value_b64", "content_type", "metadata", "expiry"} {
		if _, ok := fields[other]; ok {
			return e, &Error{other, "conflicts with siblings: put it inside each sibling"}
		}
	}
	e.Values, err = siblings(raw)
	if err != nil {
		return e, err
	}
	return e, unknownFields(fields, "", "key", "key_b64", "siblings")
}

func siblings(raw json.RawMessage) ([]Value, error) {
	var list []json.RawMessage
	if err := json.Unmarshal(raw, &list); err != nil || len(list) == 0 {
		return nil, &Error{"siblings", "has to be a list of at least one object"}
	}
	values := make([]Value, len(list))
	for i, raw := range list {
		at := fmt.Sprintf("siblings[%d]", i)
		fields, err := object(raw)
		if err != nil {
			return nil, &Error{at, err.Error()}
		}
		dropNulls(fields)
		values[i], err = value(fields, at+".")
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

// dropNulls removes the optional fields that are null, which is how databases write an empty column.
func dropNulls(fields map[string]json.RawMessage) {
	for _, name := range []string{"content_type", "metadata", "expiry"} {
		if string(fields[name]) == "null" {
			delete(fields, name)
		}
	}
}

// object splits a JSON object into its fields. It returns an error if a field occurs twice, because
// nobody can know which of the two was meant.
func object(src []byte) (map[string]json.RawMessage, error) {
	fields := make(map[string]json.RawMessage, 4)
	var twice error
	err := eachField(src, func(name string, raw []byte) {
		if twice == nil && fields[name] != nil {
			twice = &Error{name, "appears twice"}
		}
		fields[name] = raw
	})
	return fields, cmp.Or(err, twice)
}

// eachField calls the given function for each field of the JSON object src, in order.
func eachField(src []byte, take func(name string, raw []byte)) error {
	if err := syntax(src); err != nil {
		return err
	}
	src = jsonscan.SkipSpace(src)
	if src[0] != '{' {
		return &Error{Message: "not a JSON object"}
	}
	for src = jsonscan.SkipSpace(src[1:]); src[0] != '}'; {
		var name, raw []byte
		name, src = jsonscan.CutValue(src)
		raw, src = jsonscan.CutValue(jsonscan.SkipSpace(jsonscan.SkipSpace(src)[1:])) // after the colon
		field, _ := text(name)                                                        // a name with half a surrogate pair is no reason to refuse a value
		take(field, raw)
		src = jsonscan.SkipSpace(src)
		if src[0] == ',' {
			src = jsonscan.SkipSpace(src[1:])
		}
	}
	return nil
}

// syntax returns an error that says why src is not valid JSON.
func syntax(src []byte) error {
	if json.Valid(src) {
		return nil
	}
	var ignored json.RawMessage
	err := json.Unmarshal(src, &ignored)
	s, ok := errors.AsType[*json.SyntaxError](err)
	switch {
	case !ok:
		return &Error{Message: fmt.Sprintf("not JSON: %v", err)}
	case s.Offset >= int64(len(src)) && s.Error() == "unexpected end of JSON input":
		return &Error{
			Message: fmt.Sprintf("not JSON: it ends in the middle, after %d bytes (is the file cut off?)", len(src)),
		}
	}
	return &Error{Message: fmt.Sprintf("not JSON: %v, at byte %d", s, s.Offset)}
}

// unquote returns the text of a valid JSON value, which has to be a string. It refuses half a
// surrogate pair, because nobody can know which bytes were meant.
func unquote(raw json.RawMessage) (string, error) {
	if raw.Kind() != '"' {
		return "", errors.New("has to be a string")
	}
	s, err := text(raw)
	if err != nil {
		return "", errors.New(`has half a surrogate pair (\ud800 to \udfff): give the bytes in base64`)
	}
	return s, nil
}

// text decodes a valid JSON string. For half a surrogate pair, it returns U+FFFD and an error.
func text(raw []byte) (string, error) {
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw[1 : len(raw)-1]), nil
	}
	unquoted, err := jsontext.AppendUnquote(nil, raw)
	return string(unquoted), err
}

// value parses one value and its attributes from the fields of a JSON object. The second argument
// is a prefix for field names in errors, such as "siblings[1].". The remaining arguments name extra
// fields that are allowed.
func value(fields map[string]json.RawMessage, at string, others ...string) (Value, error) {
	var v Value
	err := unknownFields(fields, at, append(others, "value", "value_b64", "content_type", "metadata", "expiry")...)
	if err != nil {
		return v, err
	}
	if raw, ok := fields["content_type"]; ok {
		s, err := unquote(raw)
		if err != nil {
			return v, &Error{at + "content_type", err.Error()}
		}
		v.ContentType = s
	}
	if raw, ok := fields["metadata"]; ok {
		pairs, err := object(raw)
		if err != nil {
			return v, &Error{at + "metadata", "has to be an object of strings, with each name once"}
		}
		v.Metadata = make(map[string]string, len(pairs))
		for name, raw := range pairs {
			s, err := unquote(raw)
			if err != nil {
				return v, &Error{at + "metadata." + name, err.Error()}
			}
			v.Metadata[name] = s
		}
	}
	if raw, ok := fields["expiry"]; ok {
		var err error
		v.Expiry, err = expiry(raw)
		if err != nil {
			return v, &Error{at + "expiry", err.Error()}
		}
	}
	plain, isPlain := fields["value"]
	coded, isCoded := fields["value_b64"]
	switch {
	case isPlain && isCoded:
		return v, &Error{at + "value_b64", "conflicts with value: give one of the two"}
	case isCoded:
		b, err := decode(coded)
		if err != nil {
			return v, &Error{at + "value_b64", err.Error()}
		}
		v.Data = b
	case !isPlain:
		return v, &Error{at + "value", "is missing: give value, value_b64 or siblings"}
	case plain[0] == '"':
		s, err := unquote(plain)
		if err != nil {
			return v, &Error{at + "value", err.Error()}
		}
		v.Data = []byte(s)
	default:
		v.Data = jsonscan.Compact(plain)
		if v.ContentType == "" {
			v.ContentType = jsonType
		}
	}
	return v, nil
}

func unknownFields(fields map[string]json.RawMessage, at string, known ...string) error {
next:
	for name := range fields {
		for _, k := range known {
			if name == k {
				continue next
			}
		}
		return &Error{at + name, `no such field: see "ringctl help format"`}
	}
	return nil
}

func decode(raw json.RawMessage) ([]byte, error) {
	s, err := unquote(raw)
	if err != nil {
		return nil, err
	}
	b, err := base64.StdEncoding.Strict().DecodeString(s)
	if err != nil {
		return nil, errors.New("not base64 (the standard alphabet, with padding)")
	}
	return b, nil
}
