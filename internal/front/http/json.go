package http

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ringd/ringd/internal/format/jsonscan"
	"github.com/ringd/ringd/replica"
)

const (
	// A request body may contain valuesPerItem JSON values for each item that a batch may have, plus
	// valuesSpare. The latter leaves room for metadata if the batch limit is small.
	valuesPerItem = 64
	valuesSpare   = 10_000
	// valueBytes is the most memory that one decoded JSON value takes, although its encoding may be as
	// short as three bytes.
	valueBytes = 256
)

// narrowingFields are the fields of request bodies that restrict what a write replaces or deletes. A
// null in one of them must not count as leaving it out.
var narrowingFields = []string{"context", "if_match", "if_absent", "if_exists", "conditions", "fields"}

// bodyOptions are the rules of encoding/json, with the errors of encoding/json/v2. Only those say where
// a type's own UnmarshalJSON has failed.
var bodyOptions = jsonv2.JoinOptions(
	json.DefaultOptionsV1(),
	json.ReportErrorsWithLegacySemantics(false),
	jsonv2.RejectUnknownMembers(true),
	// Invalid bytes would become U+FFFD, so the request could write to the wrong key.
	jsontext.AllowInvalidUTF8(false),
)

// decodeBody decodes the JSON in the body. It refuses unknown and repeated fields, and a null in
// narrowingFields.
func (x *requestState) decodeBody(into any) error {
	limits, err := x.session.Limits()
	if err != nil {
		return err
	}
	values := measureJSON(x.body).decoded
	if most := limits.BatchMax*valuesPerItem + valuesSpare; values > most {
		return replica.Invalid("body",
			"has %d JSON values, above the limit of %d: a batch may have %d items (batch_max)",
			values, most, limits.BatchMax)
	}
	if !grow(&x.bodyShare, 2*len(x.body)+values*valueBytes) {
		return errNoMemoryForBody
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(x.body), bodyOptions)
	if err := jsonv2.UnmarshalDecode(d, into); err != nil {
		return wrongJSON(x.body, err)
	}
	if len(bytes.TrimSpace(x.body[d.InputOffset():])) > 0 {
		return replica.Invalid("body", "has trailing data after byte %d: send one JSON object", d.InputOffset())
	}
	if err := jsonscan.CheckFields(x.body, into, narrowingFields...); err != nil {
		return replica.Invalid("body", "%v", err)
	}
	x.body = nil
	return nil
}

// wrongJSON converts an error of the decoder into one that names JSON types instead of Go types.
func wrongJSON(body []byte, err error) error {
	if e, ok := errors.AsType[*jsonv2.SemanticError](err); ok {
		return wrongField(e)
	}
	if json.Valid(body) { // which ignores the encoding of strings
		return replica.Invalid("body",
			"has a string that is not UTF-8, or half a surrogate pair: give such bytes in base64, in the field that ends in _b64")
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return replica.Invalid("body", "is empty or cut short: send one JSON object")
	}
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return replica.Invalid("body", "is not JSON at byte %d: %v", e.ByteOffset+1, e.Err)
	}
	return replica.Invalid("body", "%.200v", err)
}

// wrongField returns the error for valid JSON that does not fit the request.
func wrongField(e *jsonv2.SemanticError) error {
	if errors.Is(e.Err, jsonv2.ErrUnknownName) {
		return replica.Invalid("body", "unknown field %.200q", e.JSONPointer.LastToken())
	}
	field := fieldAt(e.JSONPointer)
	if corrupt, ok := errors.AsType[base64.CorruptInputError](e.Err); ok {
		return replica.Invalid(field, "%v", corrupt)
	}
	given := strings.TrimSpace(kindNames[e.JSONKind] + " " + string(e.JSONValue))
	return replica.Invalid(field, "is a JSON %.40s: use the type %s", given, jsonType(e.GoType))
}

// kindNames has the names of the JSON types, by the first character of a value.
var kindNames = map[jsontext.Kind]string{
	'n': "null", 't': "bool", 'f': "bool", '"': "string", '0': "number", '[': "array", '{': "object",
}

// fieldAt returns the name by which errors refer to a place in a request body, such as "items.key"
// for /items/3/Key. It has neither positions in lists, nor the names that users give their metadata.
func fieldAt(place jsontext.Pointer) string {
	var path []string
	for name := range place.Tokens() {
		if _, err := strconv.Atoi(name); err == nil {
			continue
		}
		name = strings.ToLower(name)
		path = append(path, name)
		if name == "metadata" {
			break
		}
	}
	return cmp.Or(strings.Join(path, "."), "body")
}

// jsonType returns the JSON Schema type name for the Go type t.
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

// appendJSON appends the JSON encoding of document, as one line.
func appendJSON(to []byte, document any) []byte {
	b := bytes.NewBuffer(to)
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	if err := e.Encode(document); err != nil {
		panic(err) // all response types of this package can be encoded
	}
	return b.Bytes()
}

// sendJSON sends document as a JSON response with the given status.
func (x *requestState) sendJSON(status int, document any) error {
	body := appendJSON(nil, document)
	if err := x.reserveAnswer(len(body)); err != nil {
		return err
	}
	x.send(status, anyJSON, body)
	return nil
}

// textOrBytes returns the values for a pair of JSON fields, NAME and NAME_b64: b as a string if it
// is text, and otherwise as bytes. Control characters don't count as text, because each would need
// a six-byte escape.
func textOrBytes(b []byte) (*string, []byte) {
	isControl := func(c byte) bool { return c < ' ' && c != '\n' && c != '\r' && c != '\t' }
	if !utf8.Valid(b) || slices.ContainsFunc(b, isControl) {
		return nil, b
	}
	return new(string(b)), nil
}

// bytesOf is the inverse of textOrBytes. It returns nil if neither field is set.
func bytesOf[S ~string](name string, text *S, raw []byte) ([]byte, error) {
	switch {
	case text == nil:
		return raw, nil
	case raw != nil:
		return nil, replica.Invalid(name, "can't be combined with %s_b64: give one of the two", name)
	}
	return append([]byte{}, *text...), nil
}

// textOrNumber is a string that may also be given as a JSON integer: 42 is decoded as "42".
type textOrNumber string

// UnmarshalJSON implements json.Unmarshaler.
func (t *textOrNumber) UnmarshalJSON(value []byte) error {
	if len(bytes.TrimLeft(value, "-0123456789")) == 0 {
		*t = textOrNumber(value)
		return nil
	}
	text, err := unquote(value)
	*t = textOrNumber(text)
	return err
}

// unquote returns the text of a valid JSON value, or an error if that is not a string.
func unquote(value []byte) ([]byte, error) {
	if value[0] == '"' && bytes.IndexByte(value, '\\') < 0 {
		return value[1 : len(value)-1], nil
	}
	var text string
	err := json.Unmarshal(value, &text)
	return []byte(text), err
}
