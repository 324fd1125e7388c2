package term

import "github.com/ringd/ringd/replica"

// Condition selects the terms (indexed values) that a secondary index query matches. The zero value
// matches all terms.
type Condition struct {
	// Only one of these ranges applies. A numeric condition matches the encoded numbers in c.numbers.
	// Any other condition matches the strings in c.texts.
	numbers, texts replica.KeyRange
	// spelling is the query's text in an equality test for a number, and otherwise empty. Indexed
	// strings must equal it exactly. So a query for 34 matches the numbers 34 and 34.0 and the string
	// "34", but not the string "34.0".
	spelling string
}

// Equal matches the given text. If the text reads as a number, Equal also matches numbers of the same value.
func Equal(text string) Condition {
	if n, ok := numberCode(text); ok {
		return Condition{numbers: replica.PrefixRange(string(n)), spelling: text}
	}
	return Condition{texts: only(text)}
}

// Prefix matches the texts that begin with prefix.
func Prefix(prefix string) Condition { return Condition{texts: replica.PrefixRange(prefix)} }

// Bounds are the lowest and the highest term of a condition. An empty bound leaves that side open.
type Bounds struct {
	From, To string
	// WithoutFrom and WithoutTo make the lower or upper bound exclusive. An exclusive bound must not be
	// empty.
	WithoutFrom, WithoutTo bool
	// AsText forces a string comparison, even if the bounds are valid numbers.
	AsText bool
}

// Condition matches the terms between the bounds. If the bounds read as numbers, it compares by
// value, and matches both numbers and texts that read as numbers. Otherwise it matches texts, in
// the order of their bytes.
func (b Bounds) Condition() Condition {
	low, hasLow := numberCode(b.From)
	high, hasHigh := numberCode(b.To)
	hasTextBound := hasLow != (b.From != "") || hasHigh != (b.To != "")
	hasNumberBound := hasLow || hasHigh
	if b.AsText || hasTextBound || !hasNumberBound {
		return Condition{texts: b.span(only(b.From), only(b.To))}
	}
	codes := b.span(replica.PrefixRange(string(low)), replica.PrefixRange(string(high)))
	return Condition{numbers: codes.Intersect(replica.PrefixRange(kindNumber))}
}

// span returns the key range between the bounds. low and high are the ranges of the terms that
// equal b.From and b.To.
func (b Bounds) span(low, high replica.KeyRange) replica.KeyRange {
	r := replica.KeyRange{From: low.From, To: high.To}
	if b.WithoutFrom {
		r.From = low.To
	}
	if b.WithoutTo {
		r.To = high.From
	}
	if b.To == "" {
		return replica.KeyRange{From: r.From}
	}
	return replica.KeyRange{From: min(r.From, r.To), To: r.To}
}

// AreSwapped reports whether the lower bound is above the upper one.
func (b Bounds) AreSwapped() bool {
	c := Bounds{From: b.From, To: b.To, AsText: b.AsText}.Condition()
	if c.comparesNumbers() {
		return !c.numbers.Contains(c.numbers.From)
	}
	return !c.texts.Contains(c.texts.From)
}

// only returns the key range that contains nothing but text.
func only(text string) replica.KeyRange { return replica.KeyRange{From: text, To: text + "\x00"} }

func (c Condition) comparesNumbers() bool { return c.numbers != replica.KeyRange{} }

// Entries returns the range of index entries that a query has to scan. The range may include entries that don't match.
func (c Condition) Entries() replica.KeyRange {
	switch {
	case c == Condition{}:
		return replica.KeyRange{}
	case c.comparesNumbers():
		return replica.KeyRange{From: SortCode(c.numbers.From).Entry(""), To: SortCode(c.numbers.To).Entry("")}
	}
	names := replica.KeyRange{From: textCode(c.texts.From).Entry("")}
	if len(c.texts.To) > textBytesMax {
		names.To = (textCode(c.texts.To) + "\x00").Entry("")
	} else if c.texts.To != "" {
		names.To = textCode(c.texts.To).Entry("")
	}
	return names
}

// Wants reports whether c matches the term t, which the index lists under the given SortCode. A text
// that reads as a number is listed under two codes. It matches under at most one of them, so a
// query finds it only once.
func (c Condition) Wants(t Term, at SortCode) bool {
	switch {
	case c.comparesNumbers():
		return c.numbers.Contains(string(at)) && (t.IsNumber || c.spelling == "" || t.Text == c.spelling)
	case c == Condition{}:
		return at.isAmongNumbers() == readsAsNumber(t.Text)
	}
	return !at.isAmongNumbers() && c.texts.Contains(t.Text)
}
