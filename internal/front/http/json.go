package http

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/ringd/ringd/replica"
)

const (
	// valuesPerItem bounds the JSON values in a body, for each item that a batch may have. valuesSpare leaves room for
	// metadata if batches are small.
	valuesPerItem = 64
	valuesSpare   = 10_000
	// valueBytes is the most that one JSON value takes when it is decoded. In the body, it may take three bytes.
	valueBytes = 256
)

// decodeBody decodes the JSON in the body. It refuses unknown fields.
func (x *exchange) decodeBody(into any) error {
	limits, err := x.session.Limits()
	if err != nil {
		return err
	}
	values, err := scanJSON(x.body)
	if err != nil {
		return err
	}
	if most := limits.BatchMax*valuesPerItem + valuesSpare; values > most {
		return replica.Invalid("body", "has %d JSON values, above the limit of %d: a batch may have %d items (batch_max)", values, most, limits.BatchMax)
	}
	if !grow(&x.bodyShare, 2*len(x.body)+values*valueBytes) {
		return errNoRoomForBody
	}
	d := json.NewDecoder(bytes.NewReader(x.body))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return wrongJSON(err)
	}
	if len(bytes.TrimSpace(x.body[d.InputOffset():])) > 0 {
		return replica.Invalid("body", "goes on after byte %d: send one JSON object", d.InputOffset())
	}
	x.body = nil
	return nil
}

// scanJSON returns about how many values a JSON text has. It refuses strings that are not Unicode: encoding/json would
// replace parts of them with U+FFFD, and so write to another key than the one that was meant.
func scanJSON(text []byte) (values int, _ error) {
	errNoUnicode := func() error {
		return replica.Invalid("body", "has a string that is not UTF-8, or half a surrogate pair: give such bytes in base64, in the field that ends in _b64")
	}
	if !utf8.Valid(text) {
		return 0, errNoUnicode()
	}
	const escapeBytes = len(`\u0000`)
	for i, inString := 0, false; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case !inString && (c == ',' || c == '{' || c == '['):
			values++
		case c != '\\':
		case !utf16.IsSurrogate(escapedRune(text[i:])):
			i++
		case utf16.DecodeRune(escapedRune(text[i:]), escapedRune(text[i+escapeBytes:])) == utf8.RuneError:
			return 0, errNoUnicode()
		default:
			i += 2*escapeBytes - 1
		}
	}
	return values, nil
}

// escapedRune returns the code in the escape \uXXXX with which text begins, or 0 if there is none.
func escapedRune(text []byte) rune {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0
	}
	code, _ := strconv.ParseUint(string(text[2:6]), 16, 16) // the decoder refuses a malformed one
	return rune(code)
}

// wrongJSON translates an error of the decoder, which speaks of Go's types.
func wrongJSON(err error) error {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		field := e.Field
		if field == "" {
			field = "body"
		}
		return replica.Invalid(field, "is a JSON %.40s: use the type %s", e.Value, jsonType(e.Type))
	}
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return replica.Invalid("body", "is not JSON at byte %d: %v", e.Offset, e)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return replica.Invalid("body", "is empty or cut short: send one JSON object")
	}
	return replica.Invalid("body", "%.200s", strings.TrimPrefix(err.Error(), "json: "))
}

// jsonType returns the name that JSON Schema has for a type of this package's documents.
func jsonType(t reflect.Type) string {
	switch {
	case t.Kind() == reflect.Pointer:
		return jsonType(t.Elem())
	case t == reflect.TypeFor[json.Number]():
		return "integer"
	case t.Kind() == reflect.String, t == reflect.TypeFor[[]byte]():
		return "string"
	case t.Kind() == reflect.Bool:
		return "boolean"
	case t.Kind() == reflect.Slice:
		return "array"
	case t.Kind() == reflect.Struct, t.Kind() == reflect.Map:
		return "object"
	}
	return "integer"
}

// appendJSON appends a document of this package as one line.
func appendJSON(to []byte, document any) []byte {
	b := bytes.NewBuffer(to)
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	if err := e.Encode(document); err != nil {
		panic(err) // all its types can be encoded
	}
	return b.Bytes()
}

// sendJSON answers with a document.
func (x *exchange) sendJSON(status int, document any) error {
	body := appendJSON(nil, document)
	if err := x.reserveAnswer(len(body)); err != nil {
		return err
	}
	x.send(status, anyJSON, body)
	return nil
}

// textOrBytes returns b for a pair of JSON fields, NAME and NAME_b64. Control characters don't count as text, because each
// would take six bytes.
func textOrBytes(b []byte) (*string, []byte) {
	isControl := func(c byte) bool { return c < ' ' && c != '\n' && c != '\r' && c != '\t' }
	if !utf8.Valid(b) || slices.ContainsFunc(b, isControl) {
		return nil, b
	}
	return new(string(b)), nil
}

// bytesOf is the inverse of textOrBytes. It returns nil if neither field is set.
func bytesOf(name string, text *string, raw []byte) ([]byte, error) {
	switch {
	case text == nil:
		return raw, nil
	case raw != nil:
		return nil, replica.Invalid(name, "stands beside %s_b64: give one of the two", name)
	}
	return append([]byte{}, *text...), nil
}
