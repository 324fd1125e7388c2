// Package bytesize reads and writes numbers of bytes with units, such as 512MiB.
package bytesize

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// units has the binary units from the largest to the smallest, then the others.
var units = []struct {
	name string
	n    int64
}{
	{"TiB", 1 << 40},
	{"GiB", 1 << 30},
	{"MiB", 1 << 20},
	{"KiB", 1 << 10},
	{"TB", 1e12},
	{"GB", 1e9},
	{"MB", 1e6},
	{"kB", 1e3},
	{"B", 1},
	{"", 1},
}

const binaryUnits = 4

// Format returns n as text, in the largest binary unit that divides it.
func Format(n int64) string {
	for _, u := range units[:binaryUnits] {
		if n != 0 && n%u.n == 0 {
			return strconv.FormatInt(n/u.n, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}

// Parse parses a whole number, with or without a unit. Upper and lower case are the same.
func Parse(text string) (int64, error) {
	digits := strings.TrimRight(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")
	unit := text[len(digits):]
	n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	if err != nil {
		return 0, err
	}
	for _, u := range units {
		if !strings.EqualFold(unit, u.name) {
			continue
		}
		if n > math.MaxInt64/u.n || n < math.MinInt64/u.n {
			return 0, fmt.Errorf("%s is too much", text)
		}
		return n * u.n, nil
	}
	return 0, fmt.Errorf("%q is no unit", unit)
}
