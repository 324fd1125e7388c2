package term

import (
	"slices"

	"github.com/ringd/ringd/replica"
)

// Condition selects the terms that a query matches. The zero value matches all terms.
type Condition struct {
	// Only one of these ranges applies. A condition that compares numbers matches the codes in the range numbers. Any other
	// condition matches the texts in the range texts.
	numbers, texts replica.KeyRange
	// spelling, if not empty, restricts a comparison of numbers: a term that is a text matches only if it equals spelling.
	// A term that is a number still matches by value, however it is written.
	spelling string
}

// Equal matches the given text. If the text reads as a number, Equal also matches numbers of the same value.
func Equal(text string) Condition {
	if n, ok := numberCode(text); ok {
		return Condition{numbers: replica.PrefixRange(string(n)), spelling: text}
	}
	return Condition{texts: replica.KeyRange{From: text, To: text + "\x00"}}
}

// Prefix matches the texts that begin with prefix.
func Prefix(prefix string) Condition { return Condition{texts: replica.PrefixRange(prefix)} }

// TextsBetween matches the texts between two inclusive bounds, in the order of their bytes. An empty bound leaves that
// side open.
func TextsBetween(from, through string) Condition {
	if through != "" {
		through += "\x00"
	}
	return Condition{texts: replica.KeyRange{From: from, To: through}}
}

// Between matches the terms between two inclusive bounds. If the bounds read as numbers, it compares by value, and
// matches both numbers and texts that read as numbers. Otherwise it is like TextsBetween.
func Between(from, through string) Condition {
	low, hasLow := numberCode(from)
	high, hasHigh := numberCode(through)
	if hasLow != (from != "") || hasHigh != (through != "") || !hasLow && !hasHigh {
		return TextsBetween(from, through)
	}
	codes := replica.KeyRange{From: string(low), To: replica.PrefixRange(string(high)).To}
	return Condition{numbers: codes.Intersect(replica.PrefixRange(kindNumber))}
}

func (c Condition) comparesNumbers() bool { return c.numbers != replica.KeyRange{} }

// IsEmpty reports whether the lower bound is above the upper one.
func (c Condition) IsEmpty() bool {
	if c.comparesNumbers() {
		return !c.numbers.Contains(c.numbers.From)
	}
	return !c.texts.Contains(c.texts.From)
}

// Entries returns the range of index entries that a query has to scan. The range may include entries that don't match.
func (c Condition) Entries() replica.KeyRange {
	switch {
	case c == Condition{}:
		return replica.KeyRange{}
	case c.comparesNumbers():
		return replica.KeyRange{From: Code(c.numbers.From).Entry(""), To: Code(c.numbers.To).Entry("")}
	}
	names := replica.KeyRange{From: textCode(c.texts.From).Entry("")}
	if len(c.texts.To) > textBytesMax {
		names.To = (textCode(c.texts.To) + "\x00").Entry("")
	} else if c.texts.To != "" {
		names.To = textCode(c.texts.To).Entry("")
	}
	return names
}

// Wants reports whether c matches the term t, which the index lists under the given Code. A text that reads as a number is
// listed under two codes. It matches under at most one of them, so a query finds it only once.
func (c Condition) Wants(t Term, at Code) bool {
	switch {
	case c.comparesNumbers():
		return c.numbers.Contains(string(at)) && (t.IsNumber || c.spelling == "" || t.Text == c.spelling)
	case c == Condition{}:
		_, readsAsNumber := numberCode(t.Text)
		return at.isAmongNumbers() == readsAsNumber
	}
	return !at.isAmongNumbers() && c.texts.Contains(t.Text)
}

// Find returns the first term that is listed under the given Code and for which [Condition.Wants] is true.
func (c Condition) Find(terms []Term, at Code) (Term, bool) {
	for _, t := range terms {
		if c.Wants(t, at) && slices.Contains(t.appendCodes(nil), at) {
			return t, true
		}
	}
	return Term{}, false
}
