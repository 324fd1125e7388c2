package table

import (
	"fmt"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
)

// Options are the flags that say how rows are read, as the user typed them. Each may be empty.
type Options struct {
	// Key is the name of the column that has the keys.
	Key string `json:"key,omitempty"`
	// Columns has elements of the form NAME or NAME:TYPE.
	Columns []string `json:"columns,omitempty"`
	// Delimiter is a character, or "tab".
	Delimiter string `json:"delimiter,omitempty"`
	// Decimal is "point" or "comma".
	Decimal string `json:"decimal,omitempty"`
	// Encoding is used if the text is not UTF-8.
	Encoding string `json:"encoding,omitempty"`
}

// Validate returns an error that names the flag whose value is wrong.
func (o Options) Validate() error {
	if d := o.delimiters(); o.Delimiter != "" && (len(d) != 1 || strings.ContainsAny(d, "\"\r\n\ufffd")) {
		return fmt.Errorf("--delimiter %q: give tab, or one ASCII character other than a quote", o.Delimiter)
	}
	if o.Decimal != "" && o.Decimal != "point" && o.Decimal != "comma" {
		return fmt.Errorf("--decimal %q: give point or comma", o.Decimal)
	}
	if o.Encoding != "" && o.encoding() == nil {
		return fmt.Errorf("--encoding %q is not known: give a name such as windows-1252, cp850, macintosh or shift_jis", o.Encoding)
	}
	return nil
}

// OnlyForTables reports whether an option is set that has no meaning for JSON.
func (o Options) OnlyForTables() bool {
	return len(o.Columns) > 0 || o.Delimiter != "" || o.Decimal != "" || o.Encoding != ""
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

// encoding returns nil unless Encoding is a name that browsers or the IANA know.
func (o Options) encoding() encoding.Encoding {
	e, err := htmlindex.Get(o.Encoding)
	if err != nil {
		e, _ = ianaindex.IANA.Encoding(o.Encoding) // nil with an error
	}
	return e
}

// notations returns the ways in which a table with that delimiter may write numbers.
func (o Options) notations(delimiter byte) []notation {
	switch {
	case o.Decimal == "point":
		return []notation{{".", groupedWithPoint}}
	case o.Decimal == "comma":
		return []notation{{",", groupedWithComma}}
	case delimiter == ';':
		// Spreadsheets write semicolons in countries with a decimal comma, but other programs write them too.
		return []notation{{decimal: "."}, {decimal: ","}}
	}
	return []notation{{decimal: "."}}
}
