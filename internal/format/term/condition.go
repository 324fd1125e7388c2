package term

import (
	"slices"

	"github.com/ringd/ringd/replica"
)

// Condition says which terms a query wants. The zero value wants all.
type Condition struct {
	// numbers has the wanted codes, if the condition compares numbers. Otherwise texts has the wanted texts.
	numbers, texts replica.KeyRange
	// spelling, if not empty, is how a text has to be written to count as one of the numbers.
	spelling string
}

// Equal wants the given text. If that reads as a number, it also wants the numbers of the same value.
func Equal(text string) Condition {
	if n, ok := numberCode(text); ok {
		return Condition{numbers: replica.PrefixRange(string(n)), spelling: text}
	}
	return Condition{texts: replica.KeyRange{From: text, To: text + "\x00"}}
}

// Prefix wants the texts that begin with prefix.
func Prefix(prefix string) Condition { return Condition{texts: replica.PrefixRange(prefix)} }

// TextsBetween wants the texts from one through the other, in the order of their bytes. An empty bound is none.
func TextsBetween(from, through string) Condition {
	if through != "" {
		through += "\x00"
	}
	return Condition{texts: replica.KeyRange{From: from, To: through}}
}

// Between is TextsBetween, unless the bounds read as numbers. Then it wants numbers, and texts that read as numbers.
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

// Entries returns a range that has the names of all wanted entries, and perhaps others.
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

// Wants reports whether c wants the term t at one of its places. It wants no term at both.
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

// Find returns one of the terms that has the given place, and that c wants there.
func (c Condition) Find(terms []Term, at Code) (Term, bool) {
	for _, t := range terms {
		if c.Wants(t, at) && slices.Contains(t.appendCodes(nil), at) {
			return t, true
		}
	}
	return Term{}, false
}
