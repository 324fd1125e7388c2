package jsonpatch

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// digitsMax bounds the length and the exponent of a number in arithmetic. Otherwise a short text
// such as 1e999999 would take much time and memory. Every float64 fits.
const digitsMax = 400

var errLongNumber = fmt.Errorf("a number's length or exponent is above %d", digitsMax)

// parseNumber returns the exact value of text, which is valid JSON.
func parseNumber(text string) (*big.Rat, error) {
	if !strings.Contains("-0123456789", text[:1]) {
		return nil, errors.New("the value is not a number")
	}
	if len(text) > digitsMax {
		return nil, errLongNumber
	}
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		exponent, err := strconv.Atoi(text[i+1:])
		if err != nil || exponent < -digitsMax || exponent > digitsMax {
			return nil, errLongNumber
		}
	}
	n, _ := new(big.Rat).SetString(text) // takes every JSON number within these bounds
	return n, nil
}

// sumOf adds by to a JSON number. The sum has no exponent, and only the decimals that it needs.
func sumOf(text string, by *big.Rat) (string, error) {
	n, err := parseNumber(text)
	if err != nil {
		return "", err
	}
	n.Add(n, by)
	decimals, _ := n.FloatPrec()
	sum := n.FloatString(decimals)
	if len(sum) > digitsMax {
		return "", errLongNumber
	}
	return sum, nil
}

// areEqualTexts reports whether two JSON texts have the same value: the order of fields, escapes,
// white space and the spelling of numbers don't count.
func areEqualTexts(a, b string) bool {
	if a == b {
		return true
	}
	x, errX := decode(a)
	y, errY := decode(b)
	return errX == nil && errY == nil && areEqual(x, y)
}

func decode(text string) (value any, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	err = d.Decode(&value)
	return value, err
}

func areEqual(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, b, areEqual)
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, areEqual)
	case json.Number:
		b, ok := b.(json.Number)
		return ok && (a == b || areEqualNumbers(a, b))
	}
	return a == b
}

func areEqualNumbers(a, b json.Number) bool {
	x, errX := parseNumber(string(a))
	y, errY := parseNumber(string(b))
	return errX == nil && errY == nil && x.Cmp(y) == 0
}
