package table

import (
	"encoding/json"
	"regexp"
	"strings"
)

// digitsMax is the number of integer digits that a float64 always represents exactly. Longer
// numbers are usually ids, which many JSON parsers would round.
const digitsMax = 15

var (
	groupedWithPoint = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}([,'’\pZ]\d{3})+(\.\d+)?$`)
	groupedWithComma = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}([.'’\pZ]\d{3})+(,\d+)?$`)
	// ambiguousNumber matches a number such as 1.234, whose separator may mark either decimals or
	// thousands.
	ambiguousNumber = regexp.MustCompile(`^-?[1-9]\d{0,2}[.,]\d{3}$`)
	// amount matches what a person would call a number, such as $1,200.50 or 15 %.
	amount = regexp.MustCompile(`^[-+−(\p{Sc}\pZ]*\d*([.,'’\pZ]\d{3})*[.,]?\d+[-)%\p{Sc}\pZ]*$`)
	// padded matches the sign and the leading zeros of a number, and the digit after them.
	padded = regexp.MustCompile(`^(?:\+|(-))?0*(\d)`)
	// rounded matches a long number that a spreadsheet has rounded to scientific notation, such as
	// 1.23E+15.
	rounded = regexp.MustCompile(`^\d([.,]\d+)?E\+\d{2,3}$`)
)

// numberFormat is a way to write numbers.
type numberFormat struct {
	decimal string
	// grouped matches numbers with thousands separators. It is nil if the format does not allow them.
	grouped *regexp.Regexp
}

// The notations that --decimal chooses.
var (
	withPoint = numberFormat{".", groupedWithPoint}
	withComma = numberFormat{",", groupedWithComma}
)

// decimalMarkOf returns the decimal mark that an amount implies: "," for 0,15 € and for 3.755.251.
// It returns "" if the amount can be read with both marks, or with neither.
func decimalMarkOf(amount string) string {
	digits := strings.TrimFunc(amount, func(r rune) bool { return r < '0' || r > '9' })
	_, point := withPoint.number(digits)
	switch _, comma := withComma.number(digits); {
	case point == comma:
		return ""
	case point:
		return withPoint.decimal
	}
	return withComma.decimal
}

// number converts cell to a JSON number without changing its digits. It reports false if cell is
// not a number in format n.
func (n numberFormat) number(cell string) (number string, ok bool) {
	if n.grouped != nil && n.grouped.MatchString(cell) {
		cell = strings.Map(func(r rune) rune {
			if strings.ContainsRune("+-0123456789"+n.decimal, r) {
				return r
			}
			return -1
		}, cell)
	}
	if n.decimal != "." && strings.Contains(cell, ".") {
		return "", false
	}
	cell = strings.Replace(cell, n.decimal, ".", 1)
	return cell, isNumber(cell)
}

// isPlainest reports whether cell, a number in format n, has no exponent, no thousands separators and no
// needless zero or sign. Different cells for which it holds are different numbers.
func (n numberFormat) isPlainest(cell string) bool {
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(cell, "-"), n.decimal)
	hasOnlyDigits := strings.Trim(whole, "0123456789") == "" && strings.Trim(fraction, "0123456789") == ""
	return hasOnlyDigits && !strings.HasSuffix(fraction, "0") && cell != "-0"
}

// isNumber reports whether text is a number in JSON.
func isNumber(text string) bool {
	if text == "" {
		return false
	}
	startsWithDigit := text[0] >= '0' && text[0] <= '9'
	return (text[0] == '-' || startsWithDigit) && json.Valid([]byte(text))
}

// isLongID reports whether a JSON number is whole, and has more than digitsMax digits.
func isLongID(number string) bool {
	return len(strings.TrimPrefix(number, "-")) > digitsMax && !strings.ContainsAny(number, ".eE")
}
