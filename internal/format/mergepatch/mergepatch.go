// Package mergepatch applies JSON merge patches (RFC 7396).
//
// It edits the text of a document, and decodes no value. So whatever a patch does not name stays
// byte for byte: numbers of any size, escapes, white space and the order of fields. New fields
// follow the others, in the order of the patch.
package mergepatch

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

// DepthMax is the maximum nesting depth of objects in a patch. It bounds the work, because each
// level rescans the text nested in it.
const DepthMax = 32

// Check returns an error if patch is invalid, whatever the document. The error text completes a
// sentence that begins with "the patch".
func Check(patch []byte) error {
	if !utf8.Valid(patch) {
		return errors.New("is not UTF-8")
	}
	if err := checkJSON(patch); err != nil {
		return err
	}
	_, err := Apply([]byte("{}"), patch)
	return err
}

// Apply returns the patched document. The patch has to have passed [Check]. An error text completes
// a sentence that begins with "the document".
func Apply(document, patch []byte) ([]byte, error) {
	text := bytes.TrimPrefix(document, []byte("\ufeff"))
	if err := checkJSON(text); err != nil {
		return nil, err
	}
	begin, end := len(document)-len(bytes.TrimLeft(text, space)), len(bytes.TrimRight(document, space))
	out := append(make([]byte, 0, len(document)+len(patch)), document[:begin]...)
	out, err := appendMerged(out, string(document[begin:end]), string(bytes.Trim(patch, space)), 1)
	if err != nil {
		return nil, err
	}
	return append(out, document[end:]...), nil
}

// emptyObjectsBytesMax bounds what a patch may add to a document, and still count as a removal.
const emptyObjectsBytesMax = 512

// OnlyRemoves reports whether patch sets nothing but nulls. Such a patch adds the empty objects around
// its nested nulls if the document lacks them, so those have to be small. The patch may be invalid.
func OnlyRemoves(patch []byte) bool {
	if !bytes.Contains(patch, []byte("null")) {
		return false
	}
	added, ok := bytesAroundNulls(gjson.ParseBytes(patch), 1)
	return ok && added <= emptyObjectsBytesMax
}

// bytesAroundNulls returns the size of the nested objects without their nulls. It reports false if
// there is another value, or an empty object.
func bytesAroundNulls(object gjson.Result, depth int) (size int, hasOnlyNulls bool) {
	if !object.IsObject() || depth > DepthMax {
		return 0, false
	}
	for name, value := range object.ForEach {
		hasOnlyNulls = true
		if value.Type == gjson.Null {
			continue
		}
		nested, ok := bytesAroundNulls(value, depth+1)
		if !ok {
			return 0, false
		}
		size += len(name.Raw) + len(":{},") + nested
	}
	return size, hasOnlyNulls
}

// space is the white space of JSON.
const space = " \t\r\n"

// checkJSON returns an error if text is not valid JSON. It uses encoding/json, because gjson's
// parser accepts malformed text, and gjson's validator has no depth limit.
func checkJSON(text []byte) error {
	if json.Valid(text) {
		return nil
	}
	return fmt.Errorf("is not JSON: %w", json.Unmarshal(text, new(json.RawMessage)))
}

// field is one name/value pair of a JSON object. Its original text is f.gap + f.label + f.value.
type field struct {
	name  string // without quotes and escapes
	gap   string // the comma and the white space before the field
	label string // the quoted name, the colon and the white space around that
	value string
}

// eachField calls the given function for each field of a valid JSON object, until it returns an
// error. It returns the text after the last field.
func eachField(object string, take func(field) error) (rest string, _ error) {
	end := len("{")
	for name, value := range gjson.Parse(object).ForEach {
		if err := take(field{name.Str, object[end:name.Index], object[name.Index:value.Index], value.Raw}); err != nil {
			return "", err
		}
		end = value.Index + len(value.Raw)
	}
	return object[end:], nil
}

// errTwice returns the error for a field name that occurs twice in one JSON object. Duplicates are
// rejected because parsers disagree about which one wins.
func errTwice(name string) error { return fmt.Errorf("has the field %.100q twice in one object", name) }

// appendMerged appends the result of MergePatch(target, patch) of RFC 7396. Target is empty for a
// field that does not exist.
func appendMerged(out []byte, target, patch string, depth int) ([]byte, error) {
	if patch[0] != '{' {
		return append(out, patch...), nil
	}
	if depth > DepthMax {
		return nil, fmt.Errorf("has objects that nest more than %d deep", DepthMax)
	}
	if !strings.HasPrefix(target, "{") {
		target = "{}"
	}
	changes, err := changesOf(patch)
	if err != nil {
		return nil, err
	}
	o := objectWriter{out: append(out, '{'), depth: depth, gap: ","}
	rest, err := eachField(target, func(f field) error {
		o.follow(f.gap)
		switch c := changes.byName[f.name]; {
		case c == nil:
			o.begin(f.label)
			o.out = append(o.out, f.value...)
			return nil
		case c.isApplied:
			return errTwice(f.name)
		default:
			c.isApplied = true
			return o.change(f.label, f.value, c.value)
		}
	})
	if len(o.gap) > gapBytesMax {
		o.gap = ","
	}
	for _, c := range changes.inOrder {
		if err == nil && !c.isApplied {
			err = o.change(c.label, "", c.value)
		}
	}
	return append(o.out, rest...), err
}

// patchField is a field of a patch.
type patchField struct {
	field
	isApplied bool
}

// patchFields are the fields of one object of a patch.
type patchFields struct {
	inOrder []*patchField
	byName  map[string]*patchField
}

func changesOf(patch string) (patchFields, error) {
	all := patchFields{byName: make(map[string]*patchField)}
	_, err := eachField(patch, func(f field) error {
		if all.byName[f.name] != nil {
			return errTwice(f.name)
		}
		c := &patchField{field: f}
		all.inOrder = append(all.inOrder, c)
		all.byName[f.name] = c
		return nil
	})
	return all, err
}

// gapBytesMax bounds the white space that each new field copies from the document being patched.
// Otherwise a small patch and a small document could give a huge result.
const gapBytesMax = 64

// An objectWriter writes the fields of a patched object, with the same white space as the target.
type objectWriter struct {
	out   []byte
	depth int
	// indent is the white space before the original object's first field. o.gap is the separator
	// written before each later field.
	indent, gap string
	hasField    bool
}

// follow adopts the original document's formatting, given the separator and white space before one
// of its fields.
func (o *objectWriter) follow(gap string) {
	o.gap = gap
	if !strings.Contains(gap, ",") {
		o.indent, o.gap = gap, ","+gap
	}
}

// begin appends a separator and label, the field's quoted name and colon. The caller appends the
// value.
func (o *objectWriter) begin(label string) {
	gap := o.gap
	if !o.hasField {
		gap = o.indent
	}
	o.out = append(append(o.out, gap...), label...)
	o.hasField = true
}

// change appends a field with its patched value, unless the patch removes the field.
func (o *objectWriter) change(label, value, patch string) (err error) {
	if patch != "null" {
		o.begin(label)
		o.out, err = appendMerged(o.out, value, patch, o.depth+1)
	}
	return err
}
