package term

import (
	"strings"

	"github.com/ringd/ringd/internal/base/sortkey"
)

// Term is a text or a number under which an index lists a key.
type Term struct {
	// Text is the term itself. For a number, it holds the number as it was originally written.
	Text     string
	IsNumber bool
}

// SortCode is the form of a term by which an index sorts. In the order of their bytes, numbers come
// first, by value, and then texts. A text that reads as a number has two codes, one of each kind,
// because metadata and the cells of a table can hold numbers only as text. The two forms are:
//
//	'n', the number (see appendNumber), 'n' or 't' for the kind of the term, its Text
//	't', the first textBytesMax bytes of the text
//
// A compound index has codes of a third form (see compound.go). [SortCode.Last] turns them into the above.
type SortCode string

const (
	kindNumber = "n"
	kindText   = "t"
	// textBytesMax is the length to which a string is truncated in an index entry, which keeps entries
	// small. Longer strings with the same prefix share a SortCode, and a query reads the values to tell
	// them apart.
	textBytesMax = 256
)

// appendCodes appends the sort keys under which t is indexed: two for a string that is also a valid
// number, and otherwise one.
func (t Term) appendCodes(dst []SortCode) []SortCode {
	kind := kindNumber
	if !t.IsNumber {
		kind, dst = kindText, append(dst, textCode(t.Text))
	}
	if n, ok := numberCode(t.Text); ok {
		dst = append(dst, n+SortCode(kind)+SortCode(t.Text))
	}
	return dst
}

func textCode(text string) SortCode { return SortCode(kindText + text[:min(len(text), textBytesMax)]) }

func (c SortCode) isAmongNumbers() bool { return strings.HasPrefix(string(c), kindNumber) }

// Term returns the term that has the code c. It returns false if c may hold a truncated text. The
// caller then has to take the term from the key's value.
func (c SortCode) Term() (Term, bool) {
	if text, ok := strings.CutPrefix(string(c), kindText); ok {
		return Term{Text: text}, len(text) < textBytesMax
	}
	// The last 'n' or 't' is the kind marker, because the number's text after it contains neither
	// letter.
	i := strings.LastIndexAny(string(c), kindNumber+kindText)
	return Term{Text: string(c[i+1:]), IsNumber: i > 0 && c[i:i+1] == kindNumber}, i > 0
}

// Entry returns the name of the index entry that lists key under c. Names sort by code, and then by key.
func (c SortCode) Entry(key string) string { return string(sortkey.Append(nil, []byte(c))) + key }

// CutEntry is the inverse of [SortCode.Entry].
func CutEntry(name string) (_ SortCode, key string, _ error) {
	code, rest, err := sortkey.Cut([]byte(name))
	return SortCode(code), string(rest), err
}
