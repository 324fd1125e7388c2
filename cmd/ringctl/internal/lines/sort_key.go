package lines

import (
	"fmt"
	"math/big"
	"strings"
)

// orderedDigitsMax is the most digits that a number in a sort key may have before its point, and after it.
const orderedDigitsMax = 999

// OrderedNumber returns a JSON number as a text whose bytes sort as the numbers do. Equal numbers get
// equal texts. No text begins with another, so further parts of a key don't disturb the order.
//
// Applications form the same texts, as docs/bulk.md says, so the form must never change.
func OrderedNumber(number string) (string, error) {
	tooLong := func() error {
		return fmt.Errorf("%.40s has over %d digits, too many for a sort key", number, orderedDigitsMax)
	}
	n, ok := new(big.Rat).SetString(number)
	if !ok {
		return "", tooLong()
	}
	places, _ := n.FloatPrec() // a decimal number is always exact
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(n.FloatString(places), "-"), ".")
	if max(len(whole), places) > orderedDigitsMax {
		return "", tooLong()
	}
	digits := fmt.Sprintf("%03d%s%s", len(whole), whole, fraction)
	if n.Sign() >= 0 {
		return "p" + digits + ".", nil // the point sorts before all digits
	}
	complement := func(digit rune) rune { return '0' + '9' - digit }
	return "n" + strings.Map(complement, digits) + "~", nil // the tilde sorts after all digits
}
