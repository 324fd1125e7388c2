package table

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"

	"github.com/ringd/ringd/cmd/ringctl/internal/lines"
)

// Options holds the unparsed values of the import flags that control how rows are read. Each may be
// empty.
type Options struct {
	// Keys names the columns of which a key is made. If there are several, KeySeparator joins them.
	Keys         []string `json:"keys,omitempty"`
	KeySeparator string   `json:"key_separator,omitempty"`
	// SortKeys is "ordered" or "plain": how a number after the first part of a key is written.
	SortKeys string `json:"sort_keys,omitempty"`
	// Columns has elements of the form NAME or NAME:TYPE.
	Columns []string `json:"columns,omitempty"`
	// Header has the headings of a table that lacks them, with commas between them.
	Header string `json:"header,omitempty"`
	// Delimiter is a character, or "tab".
	Delimiter string `json:"delimiter,omitempty"`
	// Quoting is "csv", "none", "backslash" or "backslash-twice". If it is empty, CSV quoting applies,
	// but a table is rejected if a quoted cell appears to span several rows by accident.
	Quoting string `json:"quoting,omitempty"`
	// Decimal is "point" or "comma".
	Decimal string `json:"decimal,omitempty"`
	// Encoding is used if the text is not UTF-8.
	Encoding string `json:"encoding,omitempty"`
	// Unwrap names the store whose typed values in JSON objects become plain ones.
	Unwrap lines.Dialect `json:"unwrap,omitempty"`
}

// Validate returns an error that names the flag whose value is wrong.
func (o Options) Validate() error {
	for i, key := range o.Keys {
		if trim(key) == "" {
			return errors.New("--key is empty: name a column or a field")
		}
		if slices.Contains(o.Keys[:i], key) {
			return fmt.Errorf("--key %q is given twice", key)
		}
	}
	if o.KeySeparator != "" && (len(o.Keys) < 2 || !utf8.ValidString(o.KeySeparator)) {
		return errors.New("--key-separator must be UTF-8, and applies only to a key of several parts: give --key at least twice")
	}
	if o.SortKeys != "" && (len(o.Keys) < 2 || o.SortKeys != SortKeysOrdered && o.SortKeys != SortKeysPlain) {
		return errors.New("--sort-keys must be ordered or plain, and applies only to a key of several parts: give --key at least twice")
	}
	if o.Quoting != "" && o.Quoting != "csv" && !o.plain() && o.escapeLayers() == 0 {
		return fmt.Errorf("--quoting %q is not valid: give csv, none, backslash or backslash-twice", o.Quoting)
	}
	if d := o.delimiters(); o.Delimiter != "" && (len(d) != 1 || strings.ContainsAny(d, "\"\r\n\ufffd")) {
		return fmt.Errorf("--delimiter %q is not valid: give tab, or one ASCII character other than a quote",
			o.Delimiter)
	}
	if o.Decimal != "" && o.Decimal != "point" && o.Decimal != "comma" {
		return fmt.Errorf("--decimal %q is not valid: give point or comma", o.Decimal)
	}
	if o.Encoding != "" && o.encoding() == nil {
		return fmt.Errorf("--encoding %q is not known: give a name such as windows-1252, cp850, macintosh or shift_jis",
			o.Encoding)
	}
	if o.Unwrap != "" && o.Unwrap != lines.DynamoDB && o.Unwrap != lines.MongoDB {
		return fmt.Errorf("--unwrap %q is not valid: give dynamodb or mongodb", o.Unwrap)
	}
	if len(o.Keys) == 0 && (o.Unwrap != "" || o.Header != "") {
		return errors.New("--key is missing: --header and --unwrap need the column or field that has the key")
	}
	return nil
}

// OnlyForTables reports whether an option is set that has no meaning for JSON.
func (o Options) OnlyForTables() bool {
	return len(o.Columns) > 0 || o.Header != "" || o.Delimiter != "" ||
		o.Quoting != "" || o.Decimal != "" || o.Encoding != ""
}

// delimiters returns the characters that may separate the cells.
func (o Options) delimiters() string {
	switch o.Delimiter {
	case "":
		return ",;\t|"
	case "tab", `\t`:
		return "\t"
	}
	return o.Delimiter
}

// plain reports whether quotes are ordinary characters, as with --quoting none.
func (o Options) plain() bool { return o.Quoting == "none" }

// escapeLayers returns how often the cells have been escaped with backslashes.
func (o Options) escapeLayers() int {
	switch o.Quoting {
	case "backslash":
		return 1
	case "backslash-twice":
		return 2
	}
	return 0
}

// encoding looks up o.Encoding among the WHATWG and IANA encoding names. It returns nil if the name
// is unknown.
func (o Options) encoding() encoding.Encoding {
	e, err := htmlindex.Get(o.Encoding)
	if err != nil {
		e, _ = ianaindex.IANA.Encoding(o.Encoding) // e is nil if the name is unknown
	}
	return e
}

// notations returns the number formats that are possible in a table with the given delimiter.
func (o Options) notations(delimiter byte) []numberFormat {
	switch {
	case o.Decimal == "point":
		return []numberFormat{withPoint}
	case o.Decimal == "comma":
		return []numberFormat{withComma}
	case delimiter == ';':
		// Allow both decimal marks. Spreadsheets use semicolons in locales with a decimal comma, but other
		// programs use them with a decimal point.
		return []numberFormat{{decimal: "."}, {decimal: ","}}
	}
	return []numberFormat{{decimal: "."}}
}
