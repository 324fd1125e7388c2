package table

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// columnType is the type of a column.
type columnType string

const (
	kindText    columnType = "text"
	kindNumber  columnType = "number"
	kindBoolean columnType = "boolean"
	// kindJSON holds any JSON values. A string needs its quotes only if it looks like JSON.
	kindJSON columnType = "json"
	// kindString is like kindJSON, but every cell is a string, so a key such as 17 needs no quotes. It
	// is used only for special columns such as $key.
	kindString columnType = "string"
)

// keyColumn is the first column of an exported table.
const keyColumn = "$key"

// lineColumns are the special columns that map to fields of the JSON line itself, such as its key,
// rather than to fields of the value.
var lineColumns = map[string]columnType{
	keyColumn:       kindString,
	"$key_b64":      kindString,
	"$bucket":       kindString,
	"$bucket_b64":   kindString,
	"$bucket_type":  kindString,
	"$value":        kindJSON,
	"$value_b64":    kindString,
	"$content_type": kindString,
	"$metadata":     kindJSON,
	"$expiry":       kindJSON,
	"$element":      kindString,
	"$element_b64":  kindString,
	"$register":     kindString,
	"$register_b64": kindString,
	"$counter":      kindJSON,
	"$flag":         kindBoolean,
	"$hll_b64":      kindString,
	"$fields":       kindJSON,
	"$fields_b64":   kindJSON,
}

// column converts between the cells of a table column and JSON values.
type column struct {
	name string
	// ofLine is true for a special column such as $key or $expiry. See lineColumns.
	ofLine bool
	kind   columnType
	// chosen is true if the header or a flag specifies the type. Otherwise the type is inferred from
	// the cells.
	chosen bool
	// keepsBlanks is true if the table's writer pads no cell, so that white space is part of a text.
	keepsBlanks bool
	stats       columnStats
}

// columnID identifies a column. The name alone is not enough, because a JSON field may be named
// like a special column, such as $key.
type columnID struct {
	name   string
	ofLine bool
}

// parseColumn parses a heading of the form NAME or NAME:TYPE. A heading with a type never denotes a
// special column such as $key.
func parseColumn(heading string) column {
	heading = trim(heading)
	if name := strings.ToLower(heading); lineColumns[name] != "" {
		return column{name: name, ofLine: true, kind: lineColumns[name], chosen: true}
	}
	if i := strings.LastIndexByte(heading, ':'); i > 0 {
		switch k := columnType(strings.ToLower(heading[i+1:])); k {
		case kindText, kindNumber, kindBoolean, kindJSON:
			return column{name: trim(heading[:i]), kind: k, chosen: true}
		}
	}
	return column{name: heading}
}

// trim removes leading and trailing white space, including zero-width characters.
func trim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' })
}

// content returns a cell without surrounding white space, unless that is part of a text: because the
// column is explicitly typed as text, or because it has no explicit type and keeps blanks.
func (c *column) content(cell string) string {
	if (c.chosen && c.kind == kindText) || (!c.chosen && c.keepsBlanks) {
		return cell
	}
	return trim(cell)
}

// decode returns the JSON value for the content of a cell, which is not empty.
func (c *column) decode(cell string) ([]byte, error) {
	switch {
	case c.kind == kindNumber:
		if number, ok := c.stats.notations[0].number(c.unpadded(cell)); ok {
			return []byte(number), nil
		}
		return nil, fmt.Errorf("%.40q is not a number (--decimal says how numbers are written)", cell)
	case c.kind == kindBoolean:
		if isBoolean(cell) {
			return []byte(strings.ToLower(cell)), nil
		}
		return nil, fmt.Errorf("%.40q is neither true nor false", cell)
	case c.readsAsJSON(cell):
		var out bytes.Buffer
		if err := json.Compact(&out, []byte(cell)); err != nil {
			return nil, fmt.Errorf("%.40q is not JSON: %w", cell, err)
		}
		return out.Bytes(), nil
	}
	return lines.Quote(cell), nil
}

// encode returns the cell for a JSON value. It is the reverse of decode.
func (c *column) encode(value []byte) string {
	text, ok := plainText(value)
	// If a key is literally named "$key", quote it. Otherwise an import might mistake its row for a
	// repeated header.
	looksLikeHeader := c.ofLine && text == keyColumn
	if !ok || c.content(text) != text || c.readsAsJSON(text) || looksLikeHeader {
		return string(value)
	}
	return text
}

// unpadded strips a plus sign and leading zeros from cell, if the user specified the column's type.
func (c *column) unpadded(cell string) string {
	if !c.chosen {
		return cell
	}
	return padded.ReplaceAllString(cell, "$1$2")
}

func (c *column) readsAsJSON(cell string) bool {
	if c.kind == kindJSON {
		return strings.ContainsAny(cell[:1], `"{[`) || json.Valid([]byte(cell))
	}
	return c.kind == kindString && cell[0] == '"'
}

func isBoolean(cell string) bool {
	return len(cell) <= len("false") && (strings.EqualFold(cell, "true") || strings.EqualFold(cell, "false"))
}

// plainText decodes a JSON string for use as an unquoted cell. It reports false for other JSON
// values, for the empty string, and for strings with control characters other than tab and line
// feed.
func plainText(value []byte) (text string, ok bool) {
	text, ok = lines.Unquote(value)
	return text, ok && text != "" &&
		!strings.ContainsFunc(text, func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' })
}
