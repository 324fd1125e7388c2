package command

import (
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/ringd/ringd/internal/format/resp"
)

// parseRounded parses text as a float, rejecting NaN. On overflow or underflow it returns an
// infinity or 0, with inRange set to false.
func parseRounded(text string) (f float64, inRange, ok bool) {
	f, err := resp.ParseDouble(text)
	if errors.Is(err, strconv.ErrSyntax) || math.IsNaN(f) {
		return 0, false, false
	}
	if exponent := strings.IndexAny(text, "eEpP"); exponent >= 0 {
		text = text[:exponent]
	}
	underflow := f == 0 && strings.ContainsAny(text, "123456789")
	return f, err == nil && !underflow, true
}

func parseDouble(text string) (float64, bool) {
	f, inRange, _ := parseRounded(text)
	return f, inRange
}

// These constants describe the x86 long double, with which Redis computes INCRBYFLOAT and
// HINCRBYFLOAT. Redis prints fewer digits than the type holds, so 0.1 + 0.2 yields exactly 0.3.
const (
	longPrecision   = 64 // bits
	longExponentMax = 16384
	longExponentMin = -16444
	longDecimals    = 17
	longBytesMax    = 5<<10 - 1
)

// longDouble reads a number with extended precision.
func (c *call) longDouble(text string, otherwise Refusal) *big.Float {
	f, inRange, ok := parseRounded(text)
	switch {
	case !ok || len(text) > longBytesMax:
	case inRange && (f == 0 || math.IsInf(f, 0)):
		return big.NewFloat(f)
	default:
		long, _, err := big.ParseFloat(text, 0, longPrecision, big.ToNearestEven)
		if err == nil && long.Sign() != 0 && !overflows(long) && long.MantExp(nil) >= longExponentMin {
			return long
		}
	}
	c.fail(otherwise)
	return new(big.Float)
}

func overflows(f *big.Float) bool { return f.IsInf() || f.MantExp(nil) > longExponentMax }

// addLongDoubles returns a + b, formatted as Redis formats the result of INCRBYFLOAT.
func (c *call) addLongDoubles(a, b *big.Float) string {
	sum := new(big.Float).SetPrec(longPrecision)
	if a.IsInf() || b.IsInf() || overflows(sum.Add(a, b)) {
		c.fail(Refusal("ERR increment would produce NaN or Infinity"))
		return ""
	}
	text := strings.TrimSuffix(strings.TrimRight(sum.Text('f', longDecimals), "0"), ".")
	if text == "-0" {
		return "0"
	}
	return text
}

// addIntegers returns the sum of a stored counter and an increment.
func (c *call) addIntegers(counter string, increment int64, notInteger Refusal) int64 {
	n, ok := resp.ParseInteger(counter)
	c.require(ok, notInteger)
	sum := n + increment
	c.require((sum > n) == (increment > 0), "ERR increment or decrement would overflow")
	return sum
}

// orZero returns the text of a counter, or "0" if the counter was not found.
func orZero[S ~string](counter S, found bool) string {
	if !found {
		return "0"
	}
	return string(counter)
}
